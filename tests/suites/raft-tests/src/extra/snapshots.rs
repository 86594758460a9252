//! Extra tests for snapshots that control individual messages and calls.

use std::time::Duration;

use bytes::Bytes;
use raft_storage::Term;
use simulator::{Case, Sim, cases};
use tokio::time::Instant;

use crate::{
    applier::{ServiceTiming, ServiceTimingByServer},
    config::Config,
    snapshot_stage::{MEDIUM_PAYLOAD_BYTES, large_command},
};

pub(super) const CASES: &[Case] = cases! {
    "2D" Extra "TestOnlySnapshotsArrive2D" snapshot_counts_as_heartbeat_2d "Test (2D): a follower that receives only snapshots";
    "2D" Extra "TestSnapshotCalls2D" invalid_snapshot_calls_are_ignored_2d "Test (2D): calls of snapshot() out of order";
    "2D" Extra "TestSnapshotWhileBusy2D" snapshot_arrives_while_service_is_busy_2d "Test (2D): a snapshot for a service that is busy";
};

/// Goal: a snapshot from the leader that arrives while the service is busy is delivered once the
/// service is free (Figure 13, 8).
/// Method: one server's service takes up to half a second per command. While it is busy, the server
/// is disconnected, misses more entries than the others keep in their logs, and receives their
/// snapshot.
/// Error: a snapshot is delivered only if the service is free when it arrives.
async fn snapshot_arrives_while_service_is_busy_2d(sim: Sim) {
    /// The server whose service is slow.
    const SLOW_SERVICE_SERVER: usize = 2;
    let pace: ServiceTimingByServer = |i| ServiceTiming {
        interval: 2,
        before_message: if i == SLOW_SERVICE_SERVER { 500 } else { 0 },
        ..ServiceTiming::OFFICIAL
    };
    let cfg = Config::make_with_service_timing(&sim, 3, true, pace).begin_with_test_title();
    // With real disks, a new group starts only when all of its servers are reachable.
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.disconnect(SLOW_SERVICE_SERVER);
    cfg.one(cfg.random_command(), 2, true).await;
    cfg.connect(SLOW_SERVICE_SERVER);
    for _ in 0..2 {
        cfg.one(cfg.random_command(), 3, true).await;
        for _ in 0..6 {
            cfg.one(cfg.random_command(), 2, true).await;
        }
        cfg.disconnect(SLOW_SERVICE_SERVER);
        for _ in 0..6 {
            cfg.one(cfg.random_command(), 2, true).await;
        }
        cfg.connect(SLOW_SERVICE_SERVER);
    }
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.end("");
}

/// Goal: a snapshot counts as a heartbeat, because it announces the leader and its term (Figure 13,
/// and *Rules for Servers*).
/// Method: a server restarts after an election that it missed. Only snapshots reach it, as often as
/// the leader sends them.
/// Error: InstallSnapshot does not reset the election timer, or the server does not adopt its term.
async fn snapshot_counts_as_heartbeat_2d(sim: Sim) {
    let cfg = Config::make_with_service_timing(&sim, 3, true, |_| ServiceTiming {
        interval: 2,
        ..ServiceTiming::OFFICIAL
    })
    .begin_with_test_title()
    .without_long_delays();
    cfg.one(large_command(MEDIUM_PAYLOAD_BYTES), 3, true).await;
    let mut heard = 0;
    for behind in 0..3 {
        cfg.one(cfg.random_command(), 3, true).await;
        cfg.crash(behind);
        let others = [(behind + 1) % 3, (behind + 2) % 3];
        let (old, _) = cfg.wait_for_leader_among(&others).await;
        cfg.restart(old);
        let (leader, term) = cfg.wait_for_leader_among(&others).await;
        for _ in 0..4 {
            cfg.one(cfg.random_command(), 2, true).await;
        }
        cfg.start_server(behind);
        let end = cfg.endpoint_name(leader, behind);
        cfg.net().keep_requests_below(&end, MEDIUM_PAYLOAD_BYTES);
        cfg.set_one_way_link_enabled(leader, behind, true);
        heard += check_snapshots_act_as_heartbeats(&cfg, leader, behind, term).await;
        cfg.net().keep_no_requests(&end);
        cfg.connect(behind);
    }
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.skip_if_no_attempt_succeeded(heard);
    cfg.end("");
}

/// A lower bound on election timeouts, because the lab allows at most ten heartbeats per
/// second.
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(100);

/// Checks for 1.5 s that `behind` is in the leader's term whenever it has just received a snapshot.
/// Returns how many requests `behind` has received.
async fn check_snapshots_act_as_heartbeats(
    cfg: &Config,
    leader: usize,
    behind: usize,
    term: Term,
) -> usize {
    let (start, mut heard_at, mut heard) = (Instant::now(), None::<Instant>, 0);
    while start.elapsed() < Duration::from_millis(1500) {
        if start.elapsed().as_millis().is_multiple_of(10) {
            cfg.start_on(leader, cfg.random_command());
        }
        cfg.sleep_ms(1).await;
        let count = cfg.rpc_count(behind);
        if count > heard {
            (heard, heard_at) = (count, Some(Instant::now()));
        }
        let known = cfg.running_raft(behind).get_state().0;
        // If the lagging server has received nothing for a while, it may start an election, and the
        // check no longer applies.
        let Some(at) = heard_at.filter(|at| at.elapsed() < ELECTION_TIMEOUT_MIN) else {
            if known > term {
                break;
            }
            continue;
        };
        let ago = at.elapsed().as_millis();
        let message = format!(
            "server {behind} is in term {known}, {ago} ms after it was sent a snapshot by the leader of term {term}; it should be in the leader's term"
        );
        // Allow a few milliseconds for handling the request.
        cfg.sim().check(known == term || (known < term && ago < 5), message);
    }
    usize::try_from(heard).expect("not so many")
}

/// Goal: `snapshot()` accepts only a newer snapshot. A call changes nothing if its index is at or
/// below the last snapshot, or if the server has been killed.
/// Method: the test makes such calls and inspects the storage after each. Then every server
/// crashes, restarts and continues.
/// Error: the log is trimmed at any index that is given, or an older snapshot replaces a newer one.
async fn invalid_snapshot_calls_are_ignored_2d(sim: Sim) {
    let cfg = Config::make_with_service_timing(&sim, 3, true, |_| ServiceTiming {
        interval: 1000,
        ..ServiceTiming::OFFICIAL
    })
    .begin_with_test_title();
    for _ in 0..4 {
        let mut last = 0;
        for _ in 0..9 {
            last = cfg.one(cfg.random_command(), 3, true).await;
        }
        for i in 0..3 {
            let content = |index| cfg.snapshot_of(i, index);
            let raft = cfg.running_raft(i);
            raft.snapshot(last - 3, content(last - 3));
            for (index, what) in
                [(last - 6, "an older snapshot"), (last - 3, "the same snapshot again")]
            {
                raft.snapshot(index, content(index));
                check_stored_snapshot(&cfg, i, &content(last - 3), what).await;
            }
            // With simulated disks, the crash may lose a save that is not durable yet.
            cfg.shared.cluster.persister(i).expect("the server is running").flushed().await;
            cfg.crash(i);
            raft.snapshot(last - 1, content(last - 1));
            check_stored_snapshot(&cfg, i, &content(last - 3), "a snapshot for a killed server")
                .await;
            cfg.restart(i);
        }
        let next = cfg.one(cfg.random_command(), 3, true).await;
        sim.check(next > last, format!("a new command was committed at index {next}, but its index should be greater than {last}, which was committed earlier"));
    }
    cfg.end("");
}

/// Checks that the stored snapshot soon equals `expected`, the snapshot of the last valid call.
async fn check_stored_snapshot(cfg: &Config, i: usize, expected: &Bytes, after: &str) {
    // The save need not be complete when the call returns, and a disk may be busy.
    for _ in 0..10 {
        cfg.sleep_ms(20).await;
        if cfg.stored_snapshot(i) == *expected {
            break;
        }
    }
    let stored = cfg.stored_snapshot(i);
    let (bytes, wanted) = (stored.len(), expected.len());
    let message = format!(
        "after snapshot() was called with {after}, server {i} has the wrong stored snapshot \
         ({bytes} bytes); it should have kept the snapshot from the last valid call ({wanted} bytes)"
    );
    cfg.sim().check(stored == *expected, message);
}
