//! Writes that are lost or applied twice when groups move a shard by themselves.

use super::*;
use crate::contents::encoded_number;

families![duplicates_after_moves, losses_at_the_old_owner, losses_at_the_new_owner];

const OLD: &str = GROUP_100_LEADER;
const NEW: &str = GROUP_101_LEADER;

fn duplicates_after_moves() -> Runs {
    let moved = |shard: &[u8]| {
        let mut run = lab_4b_run();
        run.begin_call("Append", "second").add_committed_attempt(OLD, None);
        run.add_configuration(2, 101, LEADERS).transfer_shard(shard).clone()
    };
    let retry = |run: &mut TraceBuilder, owner| {
        run.add_committed_attempt(owner, Some("Ok"))
            .complete_call("")
            .end_with_wrong_read(owner, "firstsecondsecond")
    };
    let shard = encode_state("firstsecond", false);
    let mut returned = moved(&shard);
    returned
        .add_configuration(3, 100, LEADERS)
        .add_message(NEW, OLD, &shard)
        .send_entry(OLD, &shard, true);
    // The old owner may have lost its session table when it restarted.
    let mut restarted = lab_4b_run();
    restarted.begin_call("Append", "second").add_committed_attempt(OLD, None);
    restarted.add_snapshot(OLD, 3, &shard).start(OLD);
    restarted.add_configuration(2, 101, LEADERS).transfer_shard(&shard);
    vec![
        (NO_CAUSE, retry(&mut moved(b"compressed keys and values"), NEW)),
        ("sessions_not_merged", retry(&mut restarted, NEW)),
        ("sessions_not_merged", retry(&mut moved(&shard), NEW)),
        ("sessions_not_merged", retry(&mut returned, OLD)),
        ("sessions_not_merged", retry(&mut moved(&encode_state("firstsecond", true)), NEW)),
    ]
}

fn losses_at_the_old_owner() -> Runs {
    let shard = encode_state("first", true);
    let append = |run: &mut TraceBuilder| run.add_completed_write(OLD, "Append", "second").clone();
    // The group may have logged configuration 3 in a form that the diagnosis does not recognize.
    let mut regained = moving_run(LEADERS);
    regained.add_configuration(3, 100, &[]).add_event(configuration_received_event(0, OLD, 3));
    let mut rejected = lab_4b_run();
    rejected.begin_call("Append", "second").add_committed_attempt(OLD, Some("WrongGroup"));
    rejected.add_committed_attempt(OLD, Some("Ok")).complete_call("");
    // No message shows yet that the configuration and the Get are committed.
    let mut unannounced = moving_run(&[NEW]);
    let configuration: Vec<u8> =
        [2].into_iter().chain([101; 10]).flat_map(encoded_number).collect();
    let call = unannounced.begin_call("Get", "").send_current_request(OLD);
    for (index, bytes) in [(3, configuration), (4, unannounced.current_entry_bytes())] {
        unannounced.add_payload(
            "entry",
            OLD,
            &bytes,
            json!({"index": index, "term": 1, "prev_term": 1}),
        );
    }
    unannounced.add_heartbeat(OLD).add_reply(call, Some("Ok")).complete_call("");
    vec![
        (
            "write_at_former_owner",
            append(&mut moving_run(LEADERS))
                .transfer_shard(&shard)
                .end_with_wrong_read(NEW, "first"),
        ),
        (NO_CAUSE, append(&mut regained).end_with_wrong_read(OLD, "first")),
        (
            "write_after_handover",
            append(moving_run(&[NEW]).transfer_shard(&shard)).end_with_wrong_read(NEW, "first"),
        ),
        ("rejection_recorded", rejected.end_with_wrong_read(OLD, "first")),
        ("read_at_former_owner", unannounced.fail(Symptom::WrongResult)),
    ]
}

fn losses_at_the_new_owner() -> Runs {
    let shard = encode_state("first", true);
    let empty = |run: &mut TraceBuilder| run.end_with_wrong_read(NEW, "");
    let overwrite = |run: &mut TraceBuilder| {
        run.add_completed_write(NEW, "Append", "second")
            .transfer_shard(&shard)
            .end_with_wrong_read(NEW, "first")
    };
    let advanced = || moving_run(LEADERS).add_configuration(3, 101, LEADERS).clone();
    let mut before_empty_shard = empty_lab_4b_run();
    before_empty_shard.add_configuration(2, 101, LEADERS).add_completed_write(NEW, "Put", "first");
    let rejected = |server| {
        let mut run = moving_run(LEADERS);
        run.begin_call("Append", "second").add_committed_attempt(server, Some("WrongGroup"));
        run
    };
    let retry = |run: &mut TraceBuilder| {
        run.add_committed_attempt(NEW, Some("Ok")).complete_call("").clone()
    };
    // The retry is acknowledged before the install, so no session table need be at fault.
    let mut early = retry(&mut rejected(OLD));
    early.add_snapshot(NEW, 3, b"no keys").transfer_shard(&shard).add_snapshot(NEW, 4, &shard);
    vec![
        ("served_without_data", empty(&mut moving_run(LEADERS))),
        (NO_CAUSE, empty(moving_run(LEADERS).transfer_shard(&shard))),
        ("served_before_install", empty(moving_run(LEADERS).add_message(OLD, NEW, &shard))),
        ("served_before_install", overwrite(&mut moving_run(LEADERS))),
        ("served_before_install", empty(before_empty_shard.transfer_shard(b"no keys"))),
        ("shard_installed_twice", overwrite(moving_run(LEADERS).transfer_shard(&shard))),
        ("configuration_before_shard", empty(&mut advanced())),
        ("configuration_before_shard", empty(advanced().add_message(OLD, NEW, &shard))),
        ("configuration_skipped", empty(moving_run(&[OLD]).add_configuration(3, 101, LEADERS))),
        ("handover_before_configuration", empty(moving_run(&[NEW]).transfer_shard(b"no keys yet"))),
        (
            "awaited_shards_not_in_snapshot",
            empty(moving_run(LEADERS).add_snapshot(NEW, 2, b"state").start(NEW)),
        ),
        ("served_before_install", early.end_with_wrong_read(NEW, "first")),
        (
            "rejection_recorded",
            retry(rejected(NEW).transfer_shard(&shard)).end_with_wrong_read(NEW, "first"),
        ),
    ]
}
