//! Extra tests for snapshot requests and replies that arrive after the group has moved on.

use simulator::{Case, Sim, cases};

use crate::{
    applier::ServiceTiming,
    config::Config,
    snapshot_stage::{LARGE_PAYLOAD_BYTES, large_command},
};

pub(super) const CASES: &[Case] = cases! {
    "2D" Extra "TestLateSnapshot2D" late_snapshot_2d "Test (2D): a snapshot that arrives late";
    "2D" Extra "TestLateSnapshotReply2D" late_snapshot_reply_2d "Test (2D): a late reply to an earlier snapshot";
    "2D" Extra "TestEntriesBehindSnapshot2D" entries_after_snapshot_are_kept_2d "Test (2D): entries after a received snapshot are kept";
    "2D" Extra "TestEntriesBelowSnapshot2D" appended_entries_overlap_snapshot_2d "Test (2D): AppendEntries overlaps the follower's snapshot";
};

/// A snapshot interval so large that the service never takes a snapshot by itself.
const UNREACHABLE_SNAPSHOT_INTERVAL: u64 = 1 << 40;

/// Goal: a late snapshot removes nothing. It is older than its receiver's state, and later entries
/// that the receiver has acknowledged may be committed (§7, Figure 13).
/// Method: one follower receives all entries, but its replies are delayed, so the leader sends a
/// snapshot, which is held back. The follower acknowledges more entries. Then the old snapshot
/// arrives, the leader is cut off, and in some rounds the follower crashes. All committed entries
/// must survive. Finally the snapshot arrives again in the term of another leader, which must not
/// step down.
/// Error: every snapshot is installed, or a snapshot from an earlier leader makes the current
/// leader step down.
async fn late_snapshot_2d(sim: Sim) {
    let pace = |i| ServiceTiming {
        interval: if i == 0 { 5 } else { UNREACHABLE_SNAPSHOT_INTERVAL },
        ..ServiceTiming::OFFICIAL
    };
    let cfg = Config::make_with_service_timing(&sim, 3, true, pace)
        .begin_with_test_title()
        .without_long_delays();
    cfg.one(large_command(LARGE_PAYLOAD_BYTES), 3, true).await;
    let mut played = 0;
    for round in 0..6 {
        cfg.force_elections_until_leader(0).await;
        let (follower, other) = if round % 2 == 0 { (1, 2) } else { (2, 1) };
        played += usize::from(
            try_delivering_snapshot_late(&cfg, follower, other, round % 3).await.is_some(),
        );
        cfg.heal();
        cfg.one(cfg.random_command(), 3, true).await;
    }
    cfg.skip_if_no_attempt_succeeded(played);
    cfg.end("");
}

/// Makes one attempt at the steps of `late_snapshot_2d`. Returns `None` if the situation that the
/// test needs did not arise.
async fn try_delivering_snapshot_late(
    cfg: &Config,
    follower: usize,
    other: usize,
    variant: usize,
) -> Option<()> {
    let (leader, net) = (0, cfg.net());
    let end = cfg.endpoint_name(leader, follower);
    net.keep_requests_from(&end, LARGE_PAYLOAD_BYTES);
    net.hold_replies(&end);
    let some = cfg.submit_command_batch(leader, 12)?;
    cfg.wait(some.last()?.0, 2, None).await;
    let is_kept = cfg.wait_briefly_for_condition(|| net.kept(&end) > 1).await;
    // The leader learns that the follower has every entry, and the group runs normally for a while.
    net.release(&end);
    net.keep_no_requests(&end);
    if !is_kept {
        return None;
    }
    let base = cfg.one(cfg.random_command(), 3, true).await;
    if variant == 1 {
        cfg.running_raft(follower).snapshot(base, cfg.snapshot_of(follower, base));
    }
    cfg.disconnect(other);
    let mut committed = Vec::new();
    for _ in 0..3 {
        let value = cfg.random_command();
        committed.push((cfg.one(value.clone(), 2, true).await, value));
    }
    let stored = cfg.stored_snapshot(follower).len();
    let judging =
        cfg.sim().judge_other_rule("old-snapshot-ignored").with_warning("InstallSnapshot 5 and 8");
    net.deliver_kept_all_the_same(&end, 1);
    cfg.sleep_ms(20).await;
    let message = format!("server {follower} replaced its stored snapshot with an older one");
    cfg.sim().check(cfg.stored_snapshot(follower).len() >= stored, message);
    drop(judging);
    cfg.disconnect(leader);
    if variant == 2 {
        cfg.restart(follower);
    }
    cfg.connect(other);
    cfg.one(cfg.random_command(), 2, true).await;
    cfg.check_committed_commands_survive(&committed, 3, "two servers");
    // No message from an old leader may make the leader of a newer term step down.
    let before = cfg.running_raft(follower).get_state();
    net.deliver_kept_all_the_same(&end, usize::MAX);
    cfg.sleep_ms(20).await;
    let after = cfg.running_raft(follower).get_state();
    let message = format!(
        "a snapshot from an earlier leader changed (term, is_leader) of server {follower} from {before:?} to {after:?}"
    );
    cfg.sim().check(!before.1 || before == after, message);
    Some(())
}

/// Goal: a reply to InstallSnapshot acknowledges only the snapshot that was sent (§7).
/// Method: the reply of a lagging follower is held until the leader has a newer snapshot. Then the
/// other follower is cut off, so that the leader needs the lagging one.
/// Error: the leader assumes that the follower has the newer snapshot, and never sends the entries
/// between the two snapshots.
async fn late_snapshot_reply_2d(sim: Sim) {
    let cfg = Config::make_with_service_timing(&sim, 3, true, |_| ServiceTiming {
        interval: 5,
        ..ServiceTiming::OFFICIAL
    })
    .begin_with_test_title()
    .without_long_delays();
    let mut played = 0;
    for _ in 0..5 {
        cfg.one(cfg.random_command(), 3, true).await;
        let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let follower = (leader + 1) % 3;
        cfg.disconnect(follower);
        for _ in 0..12 {
            cfg.one(cfg.random_command(), 2, true).await;
        }
        cfg.connect(follower);
        let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        if leader != follower {
            played += usize::from(try_delivering_snapshot_reply_late(&cfg, leader, follower).await);
        }
        cfg.heal();
    }
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.skip_if_no_attempt_succeeded(played);
    cfg.end("");
}

/// Makes one attempt at the steps of `late_snapshot_reply_2d`. Returns whether the follower
/// received a snapshot while the network held back its replies.
async fn try_delivering_snapshot_reply_late(cfg: &Config, leader: usize, follower: usize) -> bool {
    let (end, other) = (cfg.endpoint_name(leader, follower), 3 - leader - follower);
    // While the network holds back its replies, the follower is sent entries that it already has,
    // and snapshots that it does not need.
    cfg.net().hold_replies(&end);
    let snapshots = || cfg.stored_snapshot(follower).len();
    let before = snapshots();
    let has_come = cfg.wait_briefly_for_condition(|| snapshots() > before).await;
    // The leader's log grows, but the follower receives nothing.
    cfg.net().keep_requests(&end, 0);
    for _ in 0..12 {
        if cfg.submit_command_batch(leader, 1).is_none() {
            break;
        }
        cfg.sleep_ms(10).await;
    }
    cfg.net().release(&end);
    cfg.sleep_ms(5).await;
    cfg.disconnect(other);
    cfg.net().keep_no_requests(&end);
    cfg.one(cfg.random_command(), 2, true).await;
    has_come
}

/// Goal: if a snapshot matches an entry in the middle of the log, the later entries are kept,
/// because they may have been acknowledged (Figure 13, 6).
/// Method: of five servers, the leader L and the followers A and B commit up to index k, and L
/// takes a snapshot there. F and A have all entries up to n > k, but F's replies are delayed, so L
/// sends it the snapshot, which is held back. When F's reply arrives, L commits n. Then F receives
/// the snapshot, L and A are cut off, and B and F continue with G, which was cut off before. Entry
/// n must survive.
/// Error: the whole log is discarded when a snapshot arrives.
async fn entries_after_snapshot_are_kept_2d(sim: Sim) {
    let cfg = Config::make_with_service_timing(&sim, 5, true, |_| ServiceTiming {
        interval: UNREACHABLE_SNAPSHOT_INTERVAL,
        ..ServiceTiming::OFFICIAL
    })
    .begin_with_test_title()
    .without_long_delays();
    let mut played = 0;
    for _ in 0..8 {
        cfg.one(cfg.random_command(), 5, true).await;
        // Wait until the leader has announced its last commit to all followers.
        cfg.sleep_ms(150).await;
        let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2, 3, 4]).await;
        played += usize::from(attempt_entries_after_snapshot_test(&cfg, leader).await.is_some());
        for i in 1..5 {
            cfg.net().release(cfg.endpoint_name(leader, (leader + i) % 5));
            cfg.net().keep_no_requests(cfg.endpoint_name(leader, (leader + i) % 5));
        }
        cfg.heal();
    }
    cfg.one(cfg.random_command(), 5, true).await;
    cfg.skip_if_no_attempt_succeeded(played);
    cfg.end("");
}

/// Makes one attempt at the steps of `entries_after_snapshot_are_kept_2d`. Returns `None` if the
/// situation that the test needs did not arise.
async fn attempt_entries_after_snapshot_test(cfg: &Config, leader: usize) -> Option<()> {
    let [a, b, f, g] = [1, 2, 3, 4].map(|k| (leader + k) % 5);
    let [to_a, to_b, to_f] = [a, b, f].map(|i| cfg.endpoint_name(leader, i));
    let net = cfg.net();
    cfg.disconnect(g);
    [&to_a, &to_b, &to_f].into_iter().for_each(|end| net.hold_replies(end));
    let first = cfg.submit_command_batch(leader, 2)?;
    cfg.sleep_ms(5).await;
    // B has received those two entries, and receives nothing more.
    net.keep_requests(&to_b, 0);
    let more = cfg.submit_command_batch(leader, 3)?;
    let (middle, last) = (first.last()?.0, more.last()?.0);
    // Leave time for heartbeats or other requests to bring the remaining entries to A and F. No
    // server starts an election this soon.
    cfg.sleep_ms(130).await;
    // From here on F receives nothing, so it does not learn of any commit.
    net.keep_requests(&to_f, 0);
    net.release(&to_b);
    net.release(&to_a);
    if !cfg.wait_briefly_for_condition(|| cfg.n_committed(middle).0 > 0).await {
        return None;
    }
    cfg.running_raft(leader).snapshot(middle, cfg.snapshot_of(leader, middle));
    let kept = net.kept(&to_f);
    cfg.wait_briefly_for_condition(|| net.kept(&to_f) > kept).await;
    net.release(&to_f);
    if !cfg.wait_briefly_for_condition(|| cfg.n_committed(last).0 > 0).await {
        return None;
    }
    // If a snapshot was sent, it is the last of the requests that the network has held back.
    net.deliver_kept_all_the_same(&to_f, usize::MAX);
    cfg.sleep_ms(20).await;
    [leader, a].into_iter().for_each(|i| cfg.disconnect(i));
    cfg.connect(g);
    cfg.one(cfg.random_command(), 3, true).await;
    // The four servers are L, which committed the entries, and the three that are still connected.
    cfg.check_committed_commands_survive(&more, 4, "the leader");
    Some(())
}

/// Goal: a follower handles entries that begin before the end of its snapshot, whether they end
/// inside the snapshot or after it. It skips those that the snapshot covers and stores the rest
/// (§7; Figure 2, AppendEntries 2 to 4).
/// Method: a follower applies entries and takes a snapshot while all its replies are lost, so the
/// leader resends everything from before the snapshot, along with new entries. The leader needs
/// this follower to commit them, and is then cut off.
/// Error: such a request is refused, so that leader and follower never find a matching entry, or it
/// is accepted but not stored.
async fn appended_entries_overlap_snapshot_2d(sim: Sim) {
    let cfg = Config::make_with_service_timing(&sim, 3, true, |_| ServiceTiming {
        interval: UNREACHABLE_SNAPSHOT_INTERVAL,
        ..ServiceTiming::OFFICIAL
    })
    .begin_with_test_title()
    .without_long_delays();
    let mut played = 0;
    for round in 0..8 {
        cfg.one(cfg.random_command(), 3, true).await;
        let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
        let [follower, other] = [1, 2].map(|k| (leader + k) % 3);
        let scene = try_appending_entries_that_overlap_snapshot(
            &cfg,
            leader,
            follower,
            other,
            round % 2 == 1,
        )
        .await;
        played += usize::from(scene.is_some());
        cfg.heal();
    }
    cfg.one(cfg.random_command(), 3, true).await;
    cfg.skip_if_no_attempt_succeeded(played);
    cfg.end("");
}

/// Makes one attempt at the steps of `appended_entries_overlap_snapshot_2d`. Returns `None` if the
/// situation that the test needs did not arise.
async fn try_appending_entries_that_overlap_snapshot(
    cfg: &Config,
    leader: usize,
    follower: usize,
    other: usize,
    restarts: bool,
) -> Option<()> {
    let (end, net) = (cfg.endpoint_name(leader, follower), cfg.net());
    net.hold_replies(&end);
    let some = cfg.submit_command_batch(leader, 8)?;
    let (middle, last) = (some[4].0, some.last()?.0);
    let is_there = cfg.wait_briefly_for_condition(|| cfg.n_committed(last).0 == 3).await;
    if is_there {
        cfg.running_raft(follower).snapshot(middle, cfg.snapshot_of(follower, middle));
    }
    if restarts {
        cfg.restart(follower);
    }
    cfg.disconnect(other);
    let more = cfg.submit_command_batch(leader, 4)?;
    net.lose_held(&end);
    let after = more.last()?.0;
    if !cfg.wait_briefly_for_condition(|| cfg.n_committed(after).0 == 2).await {
        // A server has started an election. The commands may be lost, but the group must still
        // work.
        cfg.one(cfg.random_command(), 2, true).await;
        return None;
    }
    cfg.disconnect(leader);
    cfg.connect(other);
    cfg.one(cfg.random_command(), 2, true).await;
    cfg.check_committed_commands_survive(&more, 3, "leader and follower");
    is_there.then_some(())
}
