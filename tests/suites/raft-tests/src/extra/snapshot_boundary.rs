//! Extra tests for the boundary between the snapshot and the log, during and after elections.

use simulator::{Case, Sim, cases};

use crate::{
    applier::ServiceTiming,
    config::Config,
    snapshot_stage::{MEDIUM_PAYLOAD_BYTES, large_command},
};

pub(super) const CASES: &[Case] = cases! {
    "2D" Extra "TestEmptyLogs2D" empty_logs_2d "Test (2D): elections with empty logs";
    "2D" Extra "TestOneBehind2D" follower_slightly_behind_snapshot_2d "Test (2D): a follower that lacks the last entry of a snapshot";
    "2D" Extra "TestSnapshotInIsolation2D" disconnected_follower_takes_snapshot_2d "Test (2D): a snapshot taken in a later term";
    "2D" Extra "TestSnapshotThenLeaderDies2D" snapshot_then_leader_dies_2d "Test (2D): the leader dies as soon as its snapshot has arrived";
};

/// Goal: the index and term of a snapshot's last entry take the place of that entry, both in
/// elections and in log matching (§5.4.1, §7).
/// Method: services take a snapshot after every entry. A disconnected leader collects entries of an
/// old term, while the others commit entries of a newer term and are left with empty logs. One of
/// them then forms a majority with the old leader. It must win within five seconds, and the old
/// leader must not win.
/// Error: the last term or last index of an empty log is taken to be 0.
async fn empty_logs_2d(sim: Sim) {
    let cfg = Config::make_with_service_timing(&sim, 3, true, |_| ServiceTiming {
        interval: 1,
        ..ServiceTiming::OFFICIAL
    })
    .begin_with_test_title()
    .without_long_delays();
    for round in 0..8 {
        let restarts = round % 2 == 1;
        let before = cfg.one(cfg.random_command(), 3, true).await;
        let (old, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let [one, other] = [1, 2].map(|k| (old + k) % 3);
        cfg.disconnect(old);
        for _ in 0..10 {
            cfg.start_on(old, cfg.random_command());
        }
        cfg.wait_for_leader_among(&[one, other]).await;
        let values = [cfg.random_command(), cfg.random_command()];
        for value in &values {
            cfg.one(value.clone(), 2, true).await;
        }
        cfg.disconnect(other);
        if restarts {
            cfg.start_server(one);
        }
        cfg.connect(one);
        cfg.connect(old);
        let (elected, term) = cfg.wait_for_leader_among(&[one, old]).await;
        let message = format!(
            "server {elected} leads term {term}, but lacks the entries that were committed after index {before}"
        );
        sim.check(elected == one, message);
        cfg.one(cfg.random_command(), 2, true).await;
        cfg.connect(other);
    }
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.end("");
}

/// Goal: a follower catches up on entries that exist only in snapshots, however few it lacks (§7).
/// Method: a follower is cut off while one, two or three entries are committed, and every snapshot
/// ends with the last of them. When it returns, it must deliver them without the help of a new
/// command.
/// Error: the leader compares the follower's position with the wrong end of its log, and sends an
/// AppendEntries or a snapshot that does not fit.
async fn follower_slightly_behind_snapshot_2d(sim: Sim) {
    let cfg = Config::make_with_service_timing(&sim, 3, true, |_| ServiceTiming {
        interval: 1,
        ..ServiceTiming::OFFICIAL
    })
    .begin_with_test_title()
    .without_long_delays();
    for round in 0..9 {
        cfg.one(cfg.random_command(), 3, true).await;
        let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let follower = (leader + 1) % 3;
        cfg.disconnect(follower);
        let mut last = 0;
        for _ in 0..=round % 3 {
            last = cfg.one(cfg.random_command(), 2, true).await;
        }
        if round >= 6 {
            cfg.start_server(follower);
        }
        cfg.connect(follower);
        cfg.wait(last, 3, None).await;
    }
    cfg.end("");
}

/// Goal: a snapshot's term is the term of its last entry, whenever the snapshot is taken (§7).
/// Method: a follower is cut off, so that its term grows, while the others commit two more entries.
/// Its service then takes a snapshot. The leader is cut off, and the follower forms a majority with
/// the third server. The third server must win, because only it holds the two entries.
/// Error: the snapshot gets the current term, which makes the log look newer than it is.
async fn disconnected_follower_takes_snapshot_2d(sim: Sim) {
    let cfg = Config::make_with_service_timing(&sim, 3, true, |_| ServiceTiming {
        interval: 1 << 40,
        ..ServiceTiming::OFFICIAL
    })
    .begin_with_test_title()
    .without_long_delays();
    for round in 0..6 {
        let last = cfg.one(cfg.random_command(), 3, true).await;
        let (leader, term) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let [alone, other] = [1, 2].map(|k| (leader + k) % 3);
        cfg.disconnect(alone);
        let mut committed = Vec::new();
        for _ in 0..2 {
            let value = cfg.random_command();
            committed.push((cfg.one(value.clone(), 2, true).await, value));
        }
        // If the solution uses pre-vote, the disconnected server's term does not grow, but the
        // following checks must still hold.
        cfg.wait_for_election_after_term(alone, term + 1).await;
        cfg.running_raft(alone).snapshot(last, cfg.snapshot_of(alone, last));
        if round % 2 == 1 {
            cfg.start_server(alone);
        }
        cfg.disconnect(leader);
        cfg.connect(alone);
        cfg.connect(other);
        cfg.wait_for_leader_among(&[alone, other]).await;
        cfg.one(cfg.random_command(), 2, true).await;
        cfg.check_committed_commands_survive(&committed, 3, "two servers");
        cfg.connect(leader);
    }
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.end("");
}

/// Goal: a server that has received only a snapshot holds exactly the snapshot's contents, and
/// continues from there (Figure 13).
/// Method: a server has been down. A leader whose last entries are from an earlier term sends it a
/// snapshot that omits the last two entries, and is cut off as soon as the snapshot arrives. Only
/// one of the two remaining servers has those entries, and it must win.
/// Error: the snapshot is sent with the leader's term instead of its own, or the commit index and
/// the log are inconsistent afterwards.
async fn snapshot_then_leader_dies_2d(sim: Sim) {
    let cfg = Config::make_with_service_timing(&sim, 3, true, |_| ServiceTiming {
        interval: 1 << 40,
        ..ServiceTiming::OFFICIAL
    })
    .begin_with_test_title()
    .without_long_delays();
    cfg.one(large_command(MEDIUM_PAYLOAD_BYTES), 3, true).await;
    let mut played = 0;
    for round in 0..6 {
        cfg.one(cfg.random_command(), 3, true).await;
        let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let scene =
            attempt_leader_crash_after_snapshot(&cfg, (leader + 1) % 3, round % 2 == 1).await;
        played += usize::from(scene.is_some());
        for i in (0..3).filter(|&i| cfg.raft(i).is_some()) {
            (0..3).for_each(|j| cfg.net().keep_no_requests(cfg.endpoint_name(i, j)));
        }
        cfg.heal();
    }
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.skip_if_no_attempt_succeeded(played);
    cfg.end("");
}

/// Makes one attempt at the steps of `snapshot_then_leader_dies_2d`. Returns `None` if the server
/// `away` did not receive a snapshot.
async fn attempt_leader_crash_after_snapshot(
    cfg: &Config,
    away: usize,
    restarts: bool,
) -> Option<()> {
    let others = [1, 2].map(|k| (away + k) % 3);
    cfg.crash(away);
    let middle = cfg.one(cfg.random_command(), 2, true).await;
    let mut committed = Vec::new();
    for _ in 0..2 {
        let value = cfg.random_command();
        committed.push((cfg.one(value.clone(), 2, true).await, value));
    }
    for i in others {
        cfg.running_raft(i).snapshot(middle, cfg.snapshot_of(i, middle));
    }
    // Elect a leader of a later term, which appends no entries of its own.
    let (old, _) = cfg.wait_for_leader_among(&others).await;
    cfg.restart(old);
    let (leader, _) = cfg.wait_for_leader_among(&others).await;
    let third = if leader == others[0] { others[1] } else { others[0] };
    cfg.start_server(away);
    let end = cfg.endpoint_name(leader, away);
    let before = cfg.stored_snapshot(away);
    cfg.connect(away);
    cfg.set_one_way_link_enabled(third, away, false);
    cfg.set_one_way_link_enabled(away, third, false);
    let has_come = cfg.wait_briefly_for_condition(|| {
        let has_come = cfg.stored_snapshot(away) != before;
        if has_come {
            cfg.net().keep_requests(&end, 0);
        }
        has_come
    });
    if !has_come.await {
        return None;
    }
    cfg.disconnect(leader);
    if restarts {
        cfg.start_server(away);
    }
    cfg.connect(away);
    cfg.wait_for_leader_among(&[away, third]).await;
    cfg.one(cfg.random_command(), 2, true).await;
    // Expect only two servers to have delivered the entries, because the old leader has restarted
    // from its own snapshot.
    cfg.check_committed_commands_survive(&committed, 2, "two servers");
    Some(())
}
