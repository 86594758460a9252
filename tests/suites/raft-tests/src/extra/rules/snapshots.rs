//! The checks of the rules of snapshots.

use std::sync::Arc;

use raft_storage::Index;
use simulator::{Case, Lock, Sim, cases};

use super::log::{check_candidate_loses, check_conflict_is_replaced};
use crate::{
    config::Config,
    script::{CATCH_UP_MS, COMMIT_MS, HEARTBEAT_MS, POLL_MS, ROUND_TRIP_MS, TIMEOUT_MS},
    snapshot_2d::MAX_LOG_SIZE,
    snapshot_stage::{LARGE_PAYLOAD_BYTES, large_command},
};

pub(crate) const CASES: &[Case] = cases! {
    "2D" Extra "TestLogTrimmed2D" snapshot_trims_log_2d "Test (2D): a snapshot trims the log";
    "2D" Extra "TestSavedTogether2D" snapshot_and_log_are_one_save_2d "Test (2D): a snapshot and its log are one save";
    "2D" Extra "TestOlderSnapshotCall2D" older_snapshot_call_2d "Test (2D): the service passes an older snapshot";
    "2D" Extra "TestVoterWithEmptyLog2D" voter_with_empty_log_2d "Test (2D): a voter's last entry is in its snapshot";
    "2D" Extra "TestTrimmedInLaterTerm2D" snapshot_in_later_term_2d "Test (2D): a snapshot is taken in a later term than its last entry";
    "2D" Extra "TestRequestInSnapshot2D" request_begins_in_snapshot_2d "Test (2D): a request begins inside the follower's snapshot";
    "2D" Extra "TestBackUpAfterTrim2D" back_up_after_snapshot_2d "Test (2D): a leader with a trimmed log backs up";
    "2D" Extra "TestSnapshotKept2D" later_saves_keep_snapshot_2d "Test (2D): saves after a restart keep the snapshot";
    "2D" Extra "TestResumesAfterTrim2D" restart_resumes_after_snapshot_2d "Test (2D): a restarted server resumes after its snapshot";
    "2D" Extra "TestSnapshotSent2D" lagging_follower_gets_snapshot_2d "Test (2D): a follower needs discarded entries";
    "2D" Extra "TestInstalledIsSaved2D" installed_snapshot_is_saved_2d "Test (2D): a follower crashes after a snapshot";
    "2D" Extra "TestGoesOnAfterInstall2D" entries_follow_snapshot_2d "Test (2D): entries follow an installed snapshot";
    "2D" Extra "TestSnapshotInOrder2D" snapshot_is_delivered_in_order_2d "Test (2D): a snapshot and the next entry wait for the service";
    "2D" Extra "TestSnapshotResetsTimer2D" snapshot_resets_timer_2d "Test (2D): snapshots are a follower's only heartbeats";
    "2D" Extra "TestSnapshotTwice2D" delayed_copy_of_snapshot_2d "Test (2D): a delayed copy of a snapshot";
    "2D" Extra "TestSnapshotOfPrefix2D" snapshot_covers_prefix_2d "Test (2D): a snapshot covers only part of the follower's log";
    "2D" Extra "TestNewerSnapshotMeanwhile2D" newer_snapshot_before_reply_2d "Test (2D): the leader takes a snapshot before a reply arrives";
};

/// Lets all three servers deliver `count` commands, and waits until the leader has all replies, so
/// that no server will need InstallSnapshot. Returns the servers with the leader first.
async fn commit_on_all(cfg: &Config, count: Index) -> [usize; 3] {
    let all = cfg.roles().await;
    let mut last = 0;
    for command in 1..=count {
        last = cfg.submit(all[0], command);
    }
    cfg.require_delivery(&all, last, CATCH_UP_MS).await;
    cfg.sleep_ms(HEARTBEAT_MS).await;
    all
}

/// Lets all servers deliver ten commands that together exceed the official limit of a Raft state.
async fn commit_long_log(cfg: &Config) -> [usize; 3] {
    let [leader, ..] = cfg.roles().await;
    for _ in 1..10 {
        cfg.submit(leader, large_command(MAX_LOG_SIZE / 8));
    }
    commit_on_all(cfg, 1).await
}

/// Goal: `snapshot` saves the snapshot and discards the entries that it covers (§7).
/// Method: all three servers deliver ten commands and only then take a snapshot, so no server needs
/// InstallSnapshot. Further commands must commit, and each Raft state must be below 2000 bytes.
/// Error: the trimmed log is not saved, or an entry's index is used as its position in the log.
async fn snapshot_trims_log_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all = commit_long_log(&cfg).await;
    cfg.tell("Every server delivered ten commands, and was given a snapshot of them.");
    all.into_iter().for_each(|i| cfg.take_snapshot(i, 10));
    for command in 11..=13 {
        cfg.commit_on(&all, command.into()).await;
    }
    let size = cfg.log_size();
    cfg.require(
        size < MAX_LOG_SIZE,
        format!("A saved Raft state still has {size} bytes, and the limit is {MAX_LOG_SIZE}."),
    );
    for i in all {
        let is_stored = !cfg.stored_snapshot(i).is_empty();
        cfg.require(is_stored, format!("The persister of server {i} has no snapshot."));
    }
    cfg.end("");
}

/// Goal: a crash between two saves loses nothing (§7).
/// Method: the test watches every save of a server that takes its first snapshot. The saved log must
/// be short exactly if a snapshot is stored.
/// Error: `snapshot` saves the trimmed log and the snapshot in two steps.
async fn snapshot_and_log_are_one_save_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [server, ..] = commit_long_log(&cfg).await;
    let saves = Arc::new(Lock::new(Vec::new()));
    let (persister, recorded) = (cfg.shared.cluster.persister(server), saves.clone());
    persister.expect("the server is running").watch(move |stored| {
        recorded.lock().push((stored.snapshot_size() > 0, stored.raft_state_size() < MAX_LOG_SIZE));
    });
    cfg.tell(format!("Server {server} was given a snapshot of ten commands."));
    cfg.take_snapshot(server, 10);
    cfg.sleep_ms(HEARTBEAT_MS).await;
    let has_saved = |state| saves.lock().contains(&state);
    cfg.require(!has_saved((false, true)), "It saved the trimmed log without the snapshot.");
    cfg.require(!has_saved((true, false)), "It saved the snapshot with the untrimmed log.");
    cfg.end("");
}

/// Goal: `snapshot` ignores an index that is not beyond the current snapshot.
/// Method: every server gets a snapshot up to entry 3, the same one again, and one up to entry 2.
/// Error: the log is trimmed at any index, or an older snapshot replaces a newer one.
async fn older_snapshot_call_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all = commit_on_all(&cfg, 4).await;
    cfg.tell("Every server was given a snapshot up to entry 3 twice, and then one up to entry 2.");
    for index in [3, 3, 2] {
        all.into_iter().for_each(|i| cfg.take_snapshot(i, index));
    }
    cfg.commit_on(&all, 5.into()).await;
    for i in all {
        let is_kept = cfg.stored_snapshot(i) == cfg.snapshot_of(i, 3);
        cfg.require(is_kept, format!("Server {i} does not store the snapshot up to entry 3."));
    }
    cfg.end("");
}

/// Goal: the snapshot's last index and term take the place of its last entry (§7).
/// Method: a server whose whole log is in its snapshot is asked by a candidate that lacks an entry.
/// Error: the last term or the last index of an empty log is taken to be 0.
async fn voter_with_empty_log_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all @ [leader, voter, behind] = commit_on_all(&cfg, 1).await;
    cfg.disconnect(behind);
    cfg.commit_on(&[leader, voter], 2.into()).await;
    cfg.take_snapshot(voter, 2);
    cfg.tell(format!(
        "Server {behind} missed entry 2. Server {voter} took a snapshot up to that entry, which \
         was its last."
    ));
    check_candidate_loses(&cfg, all).await;
}

/// Goal: a snapshot has the term of its last entry (§7).
/// Method: a server that lacks an entry takes a snapshot after its term has risen, and asks for votes.
/// Error: the snapshot gets the current term, which makes the log look more up to date.
async fn snapshot_in_later_term_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all @ [leader, voter, behind] = commit_on_all(&cfg, 1).await;
    let (term, _) = cfg.state(leader);
    cfg.disconnect(behind);
    cfg.commit_on(&[leader, voter], 2.into()).await;
    cfg.within(TIMEOUT_MS, &|| cfg.state(behind).0 > term).await;
    cfg.take_snapshot(behind, 1);
    cfg.tell(format!(
        "Server {behind} missed entry 2. In term {}, it took a snapshot up to entry 1, which is \
         from term {term}.",
        cfg.state(behind).0
    ));
    check_candidate_loses(&cfg, all).await;
}

/// Goal: a follower skips the entries that its snapshot covers, and stores the rest (§7).
/// Method: a follower delivers two entries and takes a snapshot while its replies are lost. The
/// leader then needs this follower to commit a third entry.
/// Error: a request whose previous entry is inside the snapshot is rejected, or causes a panic.
async fn request_begins_in_snapshot_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, follower, other] = cfg.roles().await;
    let end = cfg.endpoint_name(leader, follower);
    cfg.net().hold_replies(&end);
    cfg.submit(leader, 101);
    cfg.commit_on(&[leader], 102.into()).await;
    // Some leaders announce a commit only after a reply, and never send such a request.
    if !cfg.within(HEARTBEAT_MS, &|| cfg.applied(follower) == 2).await {
        cfg.net().lose_held(&end);
    }
    cfg.require_delivery(&[follower], 2, COMMIT_MS).await;
    cfg.take_snapshot(follower, 2);
    cfg.net().lose_held(&end);
    cfg.disconnect(other);
    cfg.tell(format!(
        "Server {follower} took a snapshot up to entry 2, but its replies about entries 1 and 2 \
         were lost. Leader {leader} then needed it to commit entry 3."
    ));
    cfg.commit_on(&[leader, follower], 103.into()).await;
    cfg.end("");
}

/// Goal: a leader that backs up reads no entry that its snapshot has replaced (§7).
/// Method: all servers take a snapshot. Later an old leader returns with entries of a term that the
/// new leader's log does not have.
/// Error: the search for the conflicting term runs past the beginning of the log.
async fn back_up_after_snapshot_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all @ [first, others @ ..] = commit_on_all(&cfg, 3).await;
    all.into_iter().for_each(|i| cfg.take_snapshot(i, 3));
    cfg.disconnect(first);
    cfg.roles_among(others).await;
    cfg.connect(first);
    check_conflict_is_replaced(&cfg, "Every server took a snapshot up to entry 3. ").await;
}

/// Lets every server take a snapshot up to entry 3, crash and restart.
async fn restart_all_after_snapshot(sim: &Sim) -> Config {
    let cfg = Config::for_script(sim, 3);
    let all = commit_on_all(&cfg, 3).await;
    all.into_iter().for_each(|i| cfg.take_snapshot(i, 3));
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.tell("Every server took a snapshot up to entry 3, crashed and restarted.");
    cfg.crash_and_restart_all().await;
    cfg
}

/// Goal: the saves of a restarted server keep its snapshot.
/// Method: all servers restart from a snapshot, and save the term of the next election.
/// Error: every save passes a copy of the snapshot, which `make` does not read.
async fn later_saves_keep_snapshot_2d(sim: Sim) {
    let cfg = restart_all_after_snapshot(&sim).await;
    for i in cfg.roles().await {
        let is_kept = !cfg.stored_snapshot(i).is_empty();
        cfg.require(is_kept, format!("After the next election, server {i} stores no snapshot."));
    }
    cfg.end("");
}

/// Goal: a restarted server continues with the first entry after its snapshot (§7).
/// Method: all three servers take the same snapshot, so no server needs InstallSnapshot. Then,
/// twice, they all crash and restart, and must deliver the next command after the earlier ones.
/// Error: the snapshot's last index and term are not saved, or delivery starts again at index 1.
async fn restart_resumes_after_snapshot_2d(sim: Sim) {
    let cfg = restart_all_after_snapshot(&sim).await;
    cfg.one(101, 3, true).await;
    cfg.tell("Every server restarted from its snapshot, delivered a command, and restarted again.");
    cfg.crash_and_restart_all().await;
    cfg.one(102, 3, true).await;
    cfg.end("");
}

/// Lets a follower miss two entries that the others then discard, and waits until it has caught up.
/// Returns that follower.
async fn catch_up_by_snapshot(cfg: &Config) -> usize {
    let [leader, other, behind] = cfg.roles().await;
    cfg.disconnect(behind);
    cfg.submit(leader, 101);
    cfg.commit_on(&[leader, other], 102.into()).await;
    [leader, other].into_iter().for_each(|i| cfg.take_snapshot(i, 2));
    // No request with the two entries may be left, or the follower would need no snapshot.
    cfg.sleep_ms(2 * HEARTBEAT_MS).await;
    cfg.connect(behind);
    cfg.tell(format!(
        "Server {behind} missed entries 1 and 2, which the others replaced with a snapshot. Then \
         it was connected again."
    ));
    cfg.require(
        cfg.within(CATCH_UP_MS, &|| cfg.applied(behind) == 2).await,
        "It did not deliver the snapshot within ten seconds.",
    );
    behind
}

/// Goal: a follower that needs a discarded entry gets the leader's snapshot (§7).
/// Method: a follower misses two entries, which the others replace with a snapshot.
/// Error: there is no InstallSnapshot, or the follower does not deliver it.
async fn lagging_follower_gets_snapshot_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    catch_up_by_snapshot(&cfg).await;
    cfg.end("");
}

/// Goal: a follower saves the leader's snapshot before it replies (Figure 13).
/// Method: a follower crashes just after it has delivered the leader's snapshot.
/// Error: the handler of InstallSnapshot saves only the Raft state, or nothing.
async fn installed_snapshot_is_saved_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let follower = catch_up_by_snapshot(&cfg).await;
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.crash(follower);
    cfg.tell(format!("Server {follower} delivered the leader's snapshot, and crashed."));
    cfg.require(!cfg.stored_snapshot(follower).is_empty(), "Its persister has no snapshot.");
    cfg.end("");
}

/// Goal: after a snapshot, both sides continue with the entry that follows it (§7).
/// Method: a follower catches up by a snapshot, and must then deliver the next command.
/// Error: the leader does not advance `next_index`, or the follower does not raise its commit index.
async fn entries_follow_snapshot_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let follower = catch_up_by_snapshot(&cfg).await;
    cfg.tell(format!("Server {follower} delivered the leader's snapshot up to entry 2."));
    cfg.one(103, 3, true).await;
    cfg.end("");
}

/// Goal: a snapshot is delivered before the entries that follow it (Figure 13, 8).
/// Method: a follower's service is busy while the follower gets a snapshot and the next entry.
/// Error: a task of its own delivers the snapshot, and the next command overtakes it.
async fn snapshot_is_delivered_in_order_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, other, busy] = cfg.roles().await;
    cfg.set_busy_service(Some(busy));
    cfg.commit_on(&[leader, other], 101.into()).await;
    cfg.wait_for_request_to(busy).await;
    cfg.disconnect(busy);
    cfg.submit(leader, 102);
    cfg.submit(leader, 103);
    cfg.commit_on(&[leader, other], 104.into()).await;
    [leader, other].into_iter().for_each(|i| cfg.take_snapshot(i, 3));
    cfg.connect(busy);
    cfg.tell(format!(
        "While its service was busy, server {busy} needed the leader's snapshot up to entry 3, \
         and entry 4. Then the service was free again."
    ));
    cfg.within(TIMEOUT_MS, &|| !cfg.stored_snapshot(busy).is_empty()).await;
    cfg.sleep_ms(2 * HEARTBEAT_MS).await;
    cfg.set_busy_service(None);
    cfg.require_delivery(&[busy], 4, CATCH_UP_MS).await;
    cfg.end("");
}

/// Lets a follower restart after the others have replaced entry 1 with a large snapshot, and holds
/// back its replies. Returns the leader, the third server, that follower, and the endpoint to it.
async fn restart_behind_snapshot(cfg: &Config) -> ([usize; 3], String) {
    let all @ [leader, other, follower] = cfg.roles().await;
    cfg.crash(follower);
    cfg.commit_on(&[leader, other], large_command(LARGE_PAYLOAD_BYTES)).await;
    [leader, other].into_iter().for_each(|i| cfg.take_snapshot(i, 1));
    cfg.start_server(follower);
    let end = cfg.open_link(leader, follower);
    cfg.net().hold_replies(&end);
    (all, end)
}

/// Goal: a snapshot from the leader resets the election timer (Figure 2, *Followers*).
/// Method: only snapshots reach a follower, as often as the leader sends them without a reply.
/// Error: only the handler of AppendEntries resets the timer.
async fn snapshot_resets_timer_2d(sim: Sim) {
    /// No election timeout is this short, because a heartbeat comes only every 100 ms.
    const QUIET_MS_MIN: u64 = 120;
    let cfg = Config::for_script(&sim, 3);
    let ([leader, _, follower], end) = restart_behind_snapshot(&cfg).await;
    cfg.net().keep_requests_below(&end, LARGE_PAYLOAD_BYTES);
    cfg.tell(format!("Only the snapshots of leader {leader} reached server {follower}."));
    let (mut received, mut quiet_ms) = (0, QUIET_MS_MIN);
    for _ in 0..TIMEOUT_MS / POLL_MS {
        cfg.sleep_ms(POLL_MS).await;
        quiet_ms += POLL_MS;
        if cfg.state(follower).0 > cfg.state(leader).0 {
            cfg.require(
                quiet_ms >= QUIET_MS_MIN,
                format!("It started an election only about {quiet_ms} ms after one of them."),
            );
            break;
        }
        if cfg.rpc_count(follower) > received {
            (received, quiet_ms) = (cfg.rpc_count(follower), 0);
        }
    }
    cfg.end("");
}

/// Goal: a reply to InstallSnapshot acknowledges only the snapshot that was sent (§7).
/// Method: a follower's reply is delayed until the leader has a newer snapshot.
/// Error: the leader assumes that the follower has the newer snapshot, and never sends it.
async fn newer_snapshot_before_reply_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let ([leader, other, follower], end) = restart_behind_snapshot(&cfg).await;
    cfg.within(HEARTBEAT_MS, &|| cfg.applied(follower) > 0).await;
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.crash(follower);
    cfg.commit_on(&[leader, other], 102.into()).await;
    cfg.take_snapshot(leader, 2);
    cfg.net().release(&end);
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.restart(follower);
    cfg.tell(format!(
        "Server {follower} needed the snapshot up to entry 1. Its replies were delayed until \
         leader {leader} had taken a snapshot up to entry 2. It then restarted."
    ));
    cfg.require_delivery(&[follower], 2, CATCH_UP_MS).await;
    cfg.end("");
}

/// Goal: a snapshot of entries that the follower has already committed changes nothing (§7).
/// Method: the leader's first snapshot is delayed until the follower has installed a second copy and
/// has helped to commit the next entry. That entry must survive the leader.
/// Error: every snapshot is installed.
async fn delayed_copy_of_snapshot_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let (([leader, other, follower], end), net) = (restart_behind_snapshot(&cfg).await, cfg.net());
    net.release(&end);
    net.keep_requests_from(&end, LARGE_PAYLOAD_BYTES);
    cfg.within(HEARTBEAT_MS, &|| net.kept(&end) > 0).await;
    net.keep_no_requests(&end);
    // The restart resets the follower's election timer.
    cfg.restart(follower);
    cfg.require_delivery(&[follower], 1, CATCH_UP_MS).await;
    cfg.skip_if_no_attempt_succeeded(net.kept(&end));
    cfg.disconnect(other);
    cfg.commit_on(&[leader, follower], 102.into()).await;
    cfg.tell(format!(
        "A copy of the snapshot up to entry 1 reached server {follower} after it had delivered \
         entry 2, the command 102. Leader {leader}, which has the only other copy, was cut off."
    ));
    replace_leader_after_late_request(&cfg, &end, [leader, other]).await;
}

/// Goal: a follower keeps the entries that follow a snapshot which matches its log (Figure 13, 6).
/// Method: a follower's replies to two entries are delayed, so the leader sends a snapshot of the
/// first. It arrives after those replies have committed the second, which must survive the leader.
/// Error: the whole log is discarded when a snapshot arrives.
async fn snapshot_covers_prefix_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, follower, other] = cfg.roles().await;
    let ([end, to_other], net) =
        ([follower, other].map(|i| cfg.endpoint_name(leader, i)), cfg.net());
    [&end, &to_other].into_iter().for_each(|end| net.hold_replies(end));
    cfg.submit(leader, 101);
    cfg.wait_for_request_to(other).await;
    cfg.disconnect(other);
    cfg.submit(leader, 102);
    cfg.wait_for_request_to(follower).await;
    // The follower must not learn of any commit, or it could ignore the snapshot.
    cfg.set_one_way_link_enabled(leader, follower, false);
    net.release(&to_other);
    // A leader that gives up its calls early commits nothing here, so this race cannot harm it.
    if cfg.within(ROUND_TRIP_MS, &|| cfg.applied(leader) > 0).await {
        cfg.take_snapshot(leader, 1);
        net.keep_requests(cfg.open_link(leader, follower), 0);
        cfg.within(HEARTBEAT_MS, &|| net.kept(&end) > 0).await;
    }
    net.release(&end);
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    if cfg.applied(leader) == 2 {
        cfg.tell(format!(
            "Leader {leader} took a snapshot up to entry 1. Its next request to server {follower} \
             was delayed until these two had committed entry 2, the command 102. Then the leader \
             was cut off."
        ));
    }
    replace_leader_after_late_request(&cfg, &end, [leader, other]).await;
}

/// Delivers the oldest kept request of `end`, and lets its receiver go on with `other` instead of
/// `leader`. The run fails if they deliver another command in the place of a committed one.
async fn replace_leader_after_late_request(cfg: &Config, end: &str, [leader, other]: [usize; 2]) {
    cfg.disconnect(leader);
    cfg.net().deliver_kept_all_the_same(end, 1);
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.connect(other);
    cfg.one(103, 2, true).await;
    cfg.end("");
}
