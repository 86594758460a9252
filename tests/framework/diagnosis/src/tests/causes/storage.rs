//! Logs and snapshots that are too large.

use super::*;

families![long_logs, large_snapshots, kept_shards];

fn long_logs() -> Runs {
    let written = || {
        let mut run = lab_3_run();
        run.start("0").start("1").start("2").add_completed_write("0", "Append", "second");
        run.add_completed_write("0", "Append", "third").clone()
    };
    let with_snapshots = |followers_state| {
        let mut run = written();
        run.add_snapshot("0", 3, &encode_state("firstsecondthird", true));
        run.add_snapshot("2", 3, &encode_state(followers_state, true)).fail(Symptom::LogTooLarge)
    };
    let mut rejecting = lab_4b_run();
    rejecting.add_snapshot(GROUP_100_LEADER, 2, &encode_state("first", true)).begin_call("Get", "");
    for _ in 0..8 {
        rejecting.add_committed_attempt(GROUP_100_LEADER, Some("WrongGroup"));
    }
    vec![
        ("no_snapshots", written().fail(Symptom::LogTooLarge)),
        // Server 2 has only a copy of the leader's snapshot.
        ("only_leader_snapshots", with_snapshots("firstsecondthird")),
        (NO_CAUSE, with_snapshots("firstsecond")),
        ("no_snapshot_after_rejections", rejecting.fail(Symptom::LogTooLarge)),
    ]
}

fn large_snapshots() -> Runs {
    let run = |first_size| {
        let mut run = lab_3_run();
        run.add_snapshot("0", 1, &vec![0; first_size]).add_completed_write("0", "Put", "other");
        run.add_snapshot("0", 2, &[0; 600]).fail(Symptom::SnapshotTooLarge)
    };
    vec![("snapshot_grows", run(20)), (NO_CAUSE, run(590))]
}

/// The follower keeps the shard at entry 4, and the leader lacks it at another entry.
fn kept_shards() -> Runs {
    let run = |index| {
        let mut run = moving_run(LEADERS);
        run.start("server-100-1").add_snapshot(GROUP_100_LEADER, index, b"empty");
        run.add_snapshot("server-100-1", 4, &encode_state("first", true)).clone()
    };
    let symptom = Symptom::ShardsNotDeleted;
    vec![
        ("shard_deleted_outside_log", run(4).fail(symptom)),
        (
            "shard_deleted_outside_log",
            run(3).add_snapshot(GROUP_100_LEADER, 5, b"still empty").fail(symptom),
        ),
        (NO_CAUSE, run(5).add_snapshot("server-100-1", 5, b"empty").fail(symptom)),
        ("shard_not_deleted", run(5).fail(symptom)),
        ("shard_not_deleted", run(1).fail(symptom)),
    ]
}
