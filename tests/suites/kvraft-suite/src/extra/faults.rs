//! Extra tests: partitions and crashes at chosen moments.

use std::time::Duration;

use cluster::views::status;
use simulator::{Case, Sim, Symptom, cases};

use crate::{config::Config, generic::RECOVERY_TIMEOUT};

pub(super) const CASES: &[Case] = cases! {
    "3A" Extra "TestHealedGetStrict3A" get_completes_after_partition_heals_3a "Test: a Get in a minority completes once the partition heals (3A)";
    "3A" Extra "TestStaleLeaderStrict3A" stale_leader_3a "Test: a disconnected leader returns no stale value (3A)";
    "3A" Extra "TestSilentLeaderStrict3A" clerk_abandons_isolated_leader_3a "Test: a clerk gives up on a leader that cannot answer (3A)";
    "3B" Extra "TestLaggingServerStrict3B" lagging_server_3b "Test: a lagging server gets a snapshot (3B)";
    "3B" Extra "TestCrashAfterSnapshotStrict3B" crash_after_snapshot_3b "Test: all servers crash just after a snapshot (3B)";
};

/// Goal: an operation that was stuck in a minority completes once the partition heals, whether it
/// is a Get or a Put.
/// Method: the test takes the steps of `TestOnePartition3A`, but also waits for the Get. The
/// official test checks the Get too early to find any bug.
async fn get_completes_after_partition_heals_3a(sim: Sim) {
    let cfg = Config::make(&sim, 5, false, None);
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    clerk.put("1", "13").await;
    cfg.begin(sim.title());
    let (majority, minority) = cfg.make_partition();
    cfg.partition(&majority, &minority);
    // Until it has been replaced, a leader with a lease may answer.
    cfg.make_client(&majority).put("1", "14").await;
    let mut getter = cfg.make_client(&minority);
    let number = getter.number();
    let mut get = tokio::spawn(async move { getter.get("1").await });
    tokio::time::sleep(Duration::from_secs(1)).await;
    sim.check_with_symptom(
        Symptom::ReadInMinority,
        !get.is_finished(),
        "Get in minority completed",
    );
    cfg.connect_all();
    cfg.connect_client(number, &cfg.all_server_ids());
    let value = tokio::time::timeout(RECOVERY_TIMEOUT, &mut get).await;
    sim.check_with_symptom(Symptom::Waiting, value.is_ok(), "Get did not complete");
    let value = value.map(|value| value.expect("the clerk does not panic"));
    sim.check(
        value.as_deref() == Ok("14"),
        format!(
            "after the partition healed, Get returned {value:?} instead of the stored value 14"
        ),
    );
    cfg.finish();
}

/// Goal: a clerk that can reach all servers does not wait forever for a leader that is cut off from
/// the others. This is only advice, because the course's tests allow such a wait.
/// Method: ten times, the leader that the clerk has just used is cut off, and the partition heals
/// only after the clerk has been served. The official tests heal the partition after a while, so
/// they do not detect a clerk that just waits.
/// Error: neither the clerk nor the handler has a timeout.
async fn clerk_abandons_isolated_leader_3a(sim: Sim) {
    let cfg = Config::make_fast(&sim, 5, false, None).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    for round in 0..10 {
        clerk.put("k", "").await;
        let (majority, minority) = cfg.make_partition();
        cfg.partition(&majority, &minority);
        cfg.make_client(&majority).put("other", "").await;
        let served =
            tokio::time::timeout(RECOVERY_TIMEOUT, clerk.put("k", &round.to_string())).await;
        let message = format!(
            "round {round}: a Put is not done within {RECOVERY_TIMEOUT:?}, although three of the five servers are connected to each other"
        );
        let judging = sim.judge_other_rule("kv-leave-silent-server");
        sim.check_with_symptom(Symptom::Waiting, served.is_ok(), message);
        drop(judging);
        cfg.connect_all();
        clerk.check_value("k", &round.to_string()).await;
    }
    cfg.finish();
}

/// Goal: a leader that is cut off from the others does not answer a Get from its local state.
/// Method: twenty times, the leader is cut off, the other side writes, and a Get is sent to the old
/// leader's side right away.
/// Error: a Get does not go through the log, or its handler mistakes another client's entry at the
/// same index for its own.
async fn stale_leader_3a(sim: Sim) {
    let cfg = Config::make(&sim, 5, false, None).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    for round in 0..20 {
        let (old, new) = (format!("old {round}"), format!("new {round}"));
        clerk.put("k", &old).await;
        let (majority, minority) = cfg.make_partition();
        cfg.partition(&majority, &minority);
        cfg.make_client(&majority).put("k", &new).await;
        let mut getter = cfg.make_client(&minority);
        let number = getter.number();
        let get = tokio::spawn(async move { getter.get("k").await });
        tokio::time::sleep(Duration::from_millis(200)).await;
        let is_from_minority = get.is_finished();
        cfg.connect_all();
        cfg.connect_client(number, &cfg.all_server_ids());
        let value = get.await.expect("the clerk does not panic");
        let is_stale = is_from_minority && value == old;
        let _judging = is_stale.then(|| sim.judge_other_rule("kv-get-through-log"));
        sim.check_with_symptom(
            Symptom::WrongResult,
            value == new,
            format!("round {round}: Get returned {value:?} after {new:?} was written"),
        );
    }
    cfg.finish();
}

/// Goal: the log is trimmed even though a server lags, and that server catches up through a
/// snapshot, as `TestSnapshotRPC3B` is meant to show.
/// Method: the entries are so large that an untrimmed log cannot pass, and the test inspects the
/// lagging server directly.
async fn lagging_server_3b(sim: Sim) {
    let cfg = Config::make(&sim, 3, false, Some(1000)).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    clerk.put("a", "A").await;
    cfg.partition(&[0, 1], &[2]);
    let mut majority = cfg.make_client(&[0, 1]);
    let large = "x".repeat(300);
    for i in 0..50 {
        majority.put(&(i % 5).to_string(), &large).await;
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    cfg.check_log_and_snapshot_sizes();
    let behind = cfg.raft_status(2).last_index;
    let trimmed = cfg.raft_status(0).first_index.min(cfg.raft_status(1).first_index);
    sim.check(
        trimmed > behind + 1,
        format!("the logs were not trimmed past the lagging server: one log still begins at index {trimmed}, but the log of server 2 ends at {behind}"),
    );
    cfg.partition(&[0, 2], &[1]);
    let mut lagging = cfg.make_client(&[0, 2]);
    lagging.put("c", "C").await;
    for (key, value) in [("a", "A"), ("c", "C"), ("4", large.as_str())] {
        lagging.check_value(key, value).await;
    }
    let first = cfg.raft_status(2).first_index;
    sim.check(
        first > behind + 1,
        format!("server 2 caught up from index {behind} without a snapshot: its log begins at index {first}"),
    );
    cfg.check_log_and_snapshot_sizes();
    cfg.finish();
}

/// Goal: the trimmed log and the snapshot are saved atomically. If they are saved separately, a
/// crash in between loses the trimmed entries.
/// Method: twenty times, all servers crash a few milliseconds after the leader trims its log. Every
/// written value must survive.
async fn crash_after_snapshot_3b(sim: Sim) {
    const KEY_COUNT: usize = 5;
    let cfg = Config::make_fast(&sim, 3, false, Some(1000)).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    cfg.skip_unless_status_is_reported();
    for round in 0..20 {
        let mut written: [Option<String>; KEY_COUNT] = [const { None }; KEY_COUNT];
        clerk.put("round", &round.to_string()).await;
        let leader = cfg.server(cfg.leader().unwrap_or(0));
        let first_index = || status(leader.raft()).map(|status| status.first_index);
        let untrimmed = first_index();
        for i in 0.. {
            let value = format!("{round} {i} {}", "x".repeat(200));
            clerk.put(&(i % KEY_COUNT).to_string(), &value).await;
            written[i % KEY_COUNT] = Some(value);
            // A busy server reports no status, so check again after the next put.
            if first_index() > untrimmed {
                break;
            }
        }
        cfg.all_server_ids().into_iter().for_each(|i| cfg.shutdown_server(i));
        cfg.all_server_ids().into_iter().for_each(|i| cfg.start_server(i));
        cfg.connect_all();
        for (key, value) in written.iter().enumerate() {
            if let Some(value) = value {
                clerk.check_value(&key.to_string(), value).await;
            }
        }
    }
    cfg.finish();
}
