//! The checks of the rules of snapshots.

use std::sync::Arc;

use raft_storage::Index;
use simulator::{Case, Lock, Sim, cases};

use super::log::{
    OLD_LEADER_WON, check_candidate_loses, check_requests_reset_timer, connect_conflicting_logs,
    let_logs_diverge, wins_vote,
};
use crate::{
    harness::{
        CATCH_UP_MS, COMMIT_MS, Config, ELECTION_MS, HANG_MS, HEARTBEAT_MS, ROUND_TRIP_MS,
        TIMEOUT_MS, large_command,
    },
    official::part_2d::MAX_LOG_SIZE,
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
    "2D" Extra "TestLostSnapshot2D" lost_snapshot_2d "Test (2D): a snapshot that is lost";
    "2D" Extra "TestSnapshotResetsTimer2D" snapshot_resets_timer_2d "Test (2D): snapshots are a follower's only heartbeats";
    "2D" Extra "TestSnapshotTwice2D" delayed_copy_of_snapshot_2d "Test (2D): a delayed copy of a snapshot";
    "2D" Extra "TestSnapshotOfPrefix2D" snapshot_covers_prefix_2d "Test (2D): a snapshot covers only part of the follower's log";
    "2D" Extra "TestConflictDropped2D" snapshot_replaces_conflicting_log_2d "Test (2D): a snapshot replaces conflicting, uncommitted entries";
    "2D" Extra "TestNewerSnapshotMeanwhile2D" newer_snapshot_before_reply_2d "Test (2D): the leader takes a snapshot before a reply arrives";
    "2D" Alias "TestLateSnapshot2D" delayed_copy_of_snapshot_2d "Test (2D): a delayed copy of a snapshot";
    "2D" Alias "TestLateSnapshotReply2D" newer_snapshot_before_reply_2d "Test (2D): the leader takes a snapshot before a reply arrives";
    "2D" Alias "TestEntriesBehindSnapshot2D" snapshot_covers_prefix_2d "Test (2D): a snapshot covers only part of the follower's log";
    "2D" Alias "TestEntriesBelowSnapshot2D" request_begins_in_snapshot_2d "Test (2D): a request begins inside the follower's snapshot";
    "2D" Alias "TestSnapshotInit2D" restart_resumes_after_snapshot_2d "Test (2D): a restarted server resumes after its snapshot";
    "2D" Alias "TestEmptyLogs2D" voter_with_empty_log_2d "Test (2D): a voter's last entry is in its snapshot";
    "2D" Alias "TestOneBehind2D" lagging_follower_gets_snapshot_2d "Test (2D): a follower needs discarded entries";
    "2D" Alias "TestSnapshotInIsolation2D" snapshot_in_later_term_2d "Test (2D): a snapshot is taken in a later term than its last entry";
    "2D" Alias "TestSnapshotThenLeaderDies2D" lagging_follower_gets_snapshot_2d "Test (2D): a follower needs discarded entries";
    "2D" Alias "TestOnlySnapshotsArrive2D" snapshot_resets_timer_2d "Test (2D): snapshots are a follower's only heartbeats";
    "2D" Alias "TestSnapshotCalls2D" older_snapshot_call_2d "Test (2D): the service passes an older snapshot";
    "2D" Alias "TestSnapshotWhileBusy2D" snapshot_is_delivered_in_order_2d "Test (2D): a snapshot and the next entry wait for the service";
    "2D" Alias "TestAtomicSnapshot2D" snapshot_and_log_are_one_save_2d "Test (2D): a snapshot and its log are one save";
};

/// The number of entries by which a snapshot is ahead of a follower. A server may keep the last few
/// entries that its snapshot covers, so a follower that lacks only those needs no snapshot.
const GAP: Index = 20;

/// The reason for a skip if a follower caught up without a snapshot.
const NO_SNAPSHOT_NEEDED: &str = "the leader still had the entries that its snapshot covers";

/// Passes each of `servers` a snapshot up to `index`, and waits until they have stored it.
async fn store_snapshots(cfg: &Config, servers: &[usize], index: Index) {
    servers.iter().for_each(|&i| cfg.take_snapshot(i, index));
    for &i in servers {
        let snapshot = cfg.snapshot_of(i, index);
        cfg.require(
            cfg.within(COMMIT_MS, &|| cfg.stored_snapshot(i) == snapshot).await,
            format!("Server {i} did not store the snapshot up to entry {index}."),
        );
    }
}

/// Lets `servers`, of which the first leads, commit [`GAP`] entries and replace them with a
/// snapshot. Returns its index.
pub(super) async fn commit_and_trim(cfg: &Config, servers: &[usize]) -> Index {
    let last = cfg.submit_many(servers[0], cfg.applied(servers[0]) + 1, GAP);
    cfg.require_delivery(servers, last, CATCH_UP_MS).await;
    store_snapshots(cfg, servers, last).await;
    last
}

/// Lets all three servers deliver `count` commands, and waits until the leader has all replies, so
/// that no server will need InstallSnapshot. Returns the servers with the leader first.
async fn commit_on_all(cfg: &Config, count: Index) -> [usize; 3] {
    let all = cfg.roles().await;
    let last = cfg.submit_many(all[0], 1, count);
    cfg.require_delivery(&all, last, CATCH_UP_MS).await;
    cfg.sleep_ms(HEARTBEAT_MS).await;
    all
}

/// Lets all servers deliver a command that exceeds the official limit of a Raft state, and [`GAP`]
/// small ones.
async fn commit_long_log(cfg: &Config) -> [usize; 3] {
    let [leader, ..] = cfg.roles().await;
    cfg.submit(leader, large_command(MAX_LOG_SIZE));
    commit_on_all(cfg, GAP).await
}

/// Goal: `snapshot` saves the snapshot and discards the entries that it covers (§7).
/// Method: all three servers deliver a long log and only then take a snapshot, so no server needs
/// InstallSnapshot. Further commands must commit, and each Raft state must be below 2000 bytes.
/// Error: the trimmed log is not saved, or an entry's index is used as its position in the log.
async fn snapshot_trims_log_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all = commit_long_log(&cfg).await;
    cfg.tell("Every server delivered a long log, and was given a snapshot of all of it.");
    all.into_iter().for_each(|i| cfg.take_snapshot(i, GAP + 1));
    for command in 101..=103 {
        cfg.commit_on(&all, command.into()).await;
    }
    let size = cfg.log_size();
    cfg.require_rule(
        size < MAX_LOG_SIZE,
        format!("A saved Raft state still has {size} bytes, and the limit is {MAX_LOG_SIZE}."),
    );
    for i in all {
        let is_stored = !cfg.stored_snapshot(i).is_empty();
        cfg.require_rule(is_stored, format!("The persister of server {i} has no snapshot."));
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
    cfg.tell(format!("Server {server} was given a snapshot of its whole log."));
    cfg.take_snapshot(server, GAP + 1);
    cfg.sleep_ms(HEARTBEAT_MS).await;
    let has_saved = |state| saves.lock().contains(&state);
    cfg.skip_unless(
        has_saved((true, true)),
        "the snapshot and the trimmed log were not both saved",
    );
    cfg.require_rule(!has_saved((false, true)), "It saved the trimmed log without the snapshot.");
    cfg.require_rule(!has_saved((true, false)), "It saved the snapshot with the untrimmed log.");
    cfg.end("");
}

/// Goal: `snapshot` ignores an index that is not beyond the current snapshot.
/// Method: every server gets a snapshot up to entry 3, the same one again, and one up to entry 2.
/// Error: the log is trimmed at any index, or an older snapshot replaces a newer one.
async fn older_snapshot_call_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all = commit_on_all(&cfg, 4).await;
    store_snapshots(&cfg, &all, 3).await;
    cfg.tell("Every server was given a snapshot up to entry 3 twice, and then one up to entry 2.");
    for index in [3, 2] {
        all.into_iter().for_each(|i| cfg.take_snapshot(i, index));
    }
    cfg.commit_on(&all, 5.into()).await;
    for i in all {
        let is_kept = cfg.stored_snapshot(i) == cfg.snapshot_of(i, 3);
        cfg.require_rule(is_kept, format!("Server {i} does not store the snapshot up to entry 3."));
    }
    cfg.end("");
}

/// Goal: the snapshot's last index and term take the place of its last entry (§7).
/// Method: a server whose whole log is in its snapshot is asked by a candidate that lacks an entry.
/// Error: the last term or the last index of an empty log is taken to be 0.
async fn voter_with_empty_log_2d(sim: Sim) {
    check_vote_with_empty_log(&sim, false).await;
}

/// Lets a candidate ask a voter whose snapshot ends with an entry that the candidate lacks. If
/// `restarts` is set, the voter restarts first.
async fn check_vote_with_empty_log(sim: &Sim, restarts: bool) {
    let cfg = Config::for_script(sim, 3);
    let all @ [leader, voter, behind] = commit_on_all(&cfg, 1).await;
    cfg.disconnect(behind);
    cfg.commit_on(&[leader, voter], 2.into()).await;
    store_snapshots(&cfg, &[voter], 2).await;
    if restarts {
        // The candidate's term gets ahead, because the voter will begin terms of its own.
        cfg.sleep_ms(ELECTION_MS).await;
        cfg.start_server(voter);
    }
    let ending = if restarts { ", and restarted" } else { "" };
    cfg.tell(format!(
        "Server {behind} missed entry 2. Server {voter} took a snapshot up to that entry, which \
         was its last{ending}."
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
    if !cfg.within(TIMEOUT_MS, &|| cfg.state(behind).0 > term).await {
        // With pre-vote, the term rises only through a reply from a server that is in a later one.
        cfg.restart(leader);
        cfg.roles_among([leader, voter]).await;
        cfg.open_link(behind, voter);
        let has_risen = cfg.within(TIMEOUT_MS, &|| cfg.state(behind).0 > term).await;
        cfg.skip_unless(has_risen, "the term of a server that was cut off did not rise");
    }
    store_snapshots(&cfg, &[behind], 1).await;
    cfg.tell(format!(
        "Server {behind} missed entry 2. In term {}, it took a snapshot up to entry 1, which is \
         from term {term}.",
        cfg.state(behind).0
    ));
    check_candidate_loses(&cfg, all).await;
}

/// Goal: a follower skips the entries that its snapshot covers, and stores the rest (§7).
/// Method: a follower delivers some entries and takes a snapshot while its replies are lost. The
/// leader then needs this follower to commit another entry.
/// Error: a request whose previous entry is inside the snapshot is rejected, or causes a panic.
async fn request_begins_in_snapshot_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, follower, other] = cfg.roles().await;
    let end = cfg.endpoint_name(leader, follower);
    cfg.net().hold_replies(&end);
    let last = cfg.submit_many(leader, 1, [1, 2, GAP][sim.variant(3)]);
    cfg.require_delivery(&[leader], last, CATCH_UP_MS).await;
    let has_delivered = cfg.within(COMMIT_MS, &|| cfg.applied(follower) == last).await;
    cfg.skip_unless(has_delivered, "the leader announces a commit only to a follower that replies");
    store_snapshots(&cfg, &[follower], last).await;
    cfg.net().lose_held(&end);
    cfg.disconnect(other);
    cfg.tell(format!(
        "Server {follower} took a snapshot up to entry {last}, but all its replies so far were \
         lost. Leader {leader} then needed it to commit the next entry."
    ));
    cfg.judge_delivery(&[leader, follower], cfg.submit(leader, 101), COMMIT_MS).await;
    cfg.end("");
}

/// Goal: a leader that backs up reads no entry that its snapshot has replaced (§7).
/// Method: all servers take a snapshot. Later an old leader returns with entries of a term that the
/// new leader's log does not have.
/// Error: the search for the conflicting term runs past the beginning of the log.
async fn back_up_after_snapshot_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let all @ [first, others @ ..] = commit_on_all(&cfg, 3).await;
    store_snapshots(&cfg, &all, 3).await;
    cfg.disconnect(first);
    cfg.roles_among(others).await;
    cfg.connect(first);
    let before = "Every server took a snapshot up to entry 3. ";
    let [_, other, old] = connect_conflicting_logs(&cfg, [2, 2], before).await;
    cfg.skip_unless(cfg.roles_among([old, other]).await[0] == other, OLD_LEADER_WON);
    let _judging = sim.judge_rule();
    cfg.one(301, 2, true).await;
    cfg.end("");
}

/// Lets every server take a snapshot up to entry 3, crash and restart.
async fn restart_all_after_snapshot(sim: &Sim) -> Config {
    let cfg = Config::for_script(sim, 3);
    let all = commit_on_all(&cfg, 3).await;
    store_snapshots(&cfg, &all, 3).await;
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
        cfg.require_rule(
            is_kept,
            format!("After the next election, server {i} stores no snapshot."),
        );
    }
    cfg.end("");
}

/// Goal: a restarted server continues with the first entry after its snapshot (§7).
/// Method: all three servers take the same snapshot, so no server needs InstallSnapshot. Then,
/// twice, they all crash and restart, and must deliver the next command after the earlier ones. On
/// every other seed, a restarted server must instead refuse a candidate that is behind its snapshot.
/// Error: the snapshot's last index and term are not saved, or delivery starts again at index 1.
async fn restart_resumes_after_snapshot_2d(sim: Sim) {
    if sim.variant(2) == 0 {
        return check_vote_with_empty_log(&sim, true).await;
    }
    let cfg = restart_all_after_snapshot(&sim).await;
    for i in cfg.roles().await {
        cfg.require(!cfg.stored_snapshot(i).is_empty(), format!("Server {i} lost its snapshot."));
    }
    let _judging = sim.judge_rule().with_safety_violations();
    cfg.one(101, 3, true).await;
    cfg.tell("Every server restarted from its snapshot, delivered a command, and restarted again.");
    cfg.crash_and_restart_all().await;
    cfg.one(102, 3, true).await;
    cfg.end("");
}

/// Lets a follower miss entries that the others then discard, and connects it again. Returns that
/// follower.
async fn connect_behind_snapshot(cfg: &Config) -> usize {
    let [leader, other, behind] = cfg.roles().await;
    cfg.disconnect(behind);
    commit_and_trim(cfg, &[leader, other]).await;
    // No request with those entries may be left, or the follower would need no snapshot.
    cfg.sleep_ms(2 * HEARTBEAT_MS).await;
    cfg.connect(behind);
    cfg.tell(format!(
        "Server {behind} missed entries 1 to {GAP}, which the others replaced with a snapshot. \
         Then it was connected again."
    ));
    behind
}

/// Waits until `follower` has delivered the snapshot up to [`GAP`].
async fn require_snapshot(cfg: &Config, follower: usize) {
    cfg.require(
        cfg.within(CATCH_UP_MS, &|| cfg.applied(follower) == GAP).await,
        "It did not deliver the snapshot within ten seconds.",
    );
    cfg.skip_unless(cfg.installed(follower) == GAP, NO_SNAPSHOT_NEEDED);
}

/// Goal: a follower that needs a discarded entry gets the leader's snapshot (§7).
/// Method: a follower misses some entries, which the others replace with a snapshot. On every other
/// seed they then restart. On every fourth, the follower lacks only the snapshot's last entry.
/// Error: there is no InstallSnapshot, the follower does not deliver it, or a restarted leader has
/// not read its snapshot.
async fn lagging_follower_gets_snapshot_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    if sim.variant(4) == 0 {
        return check_follower_one_behind(&cfg).await;
    }
    let follower = connect_behind_snapshot(&cfg).await;
    if sim.variant(2) == 1 {
        [1, 2].into_iter().for_each(|k| cfg.restart(follower + k));
        cfg.tell(format!(
            "Server {follower} missed entries 1 to {GAP}, which the others replaced with a \
             snapshot. They restarted, and it was connected again."
        ));
    }
    let _judging = sim.judge_rule().with_safety_violations();
    require_snapshot(&cfg, follower).await;
    cfg.end("");
}

/// Ends a test whose rule is broken unless a follower gets the last entry of the others' snapshot.
async fn check_follower_one_behind(cfg: &Config) {
    let [leader, other, behind] = commit_on_all(cfg, 1).await;
    cfg.disconnect(behind);
    cfg.commit_on(&[leader, other], 2.into()).await;
    store_snapshots(cfg, &[leader, other], 2).await;
    cfg.connect(behind);
    cfg.tell(format!("Server {behind} missed only entry 2, with which the others' snapshot ends."));
    cfg.judge_delivery(&[behind], 2, CATCH_UP_MS).await;
    cfg.end("");
}

/// Goal: a follower saves the leader's snapshot before it replies (Figure 13).
/// Method: a follower crashes just after it has delivered the leader's snapshot.
/// Error: the handler of InstallSnapshot saves only the Raft state, or nothing.
async fn installed_snapshot_is_saved_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let follower = connect_behind_snapshot(&cfg).await;
    require_snapshot(&cfg, follower).await;
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.crash(follower);
    cfg.tell(format!("Server {follower} delivered the leader's snapshot, and crashed."));
    cfg.require_rule(!cfg.stored_snapshot(follower).is_empty(), "Its persister has no snapshot.");
    cfg.end("");
}

/// Goal: after a snapshot, both sides continue with the entry that follows it (§7).
/// Method: a follower catches up by a snapshot, and must then deliver the next command.
/// Error: the leader does not advance `next_index`, or the follower does not raise its commit index.
async fn entries_follow_snapshot_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let follower = connect_behind_snapshot(&cfg).await;
    require_snapshot(&cfg, follower).await;
    cfg.tell(format!("Server {follower} delivered the leader's snapshot up to entry {GAP}."));
    let _judging = sim.judge_rule().with_safety_violations();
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
    let last = commit_and_trim(&cfg, &[leader, other]).await;
    let next = cfg.commit_on(&[leader, other], 102.into()).await;
    cfg.connect(busy);
    cfg.tell(format!(
        "While its service was busy, server {busy} needed the leader's snapshot up to entry \
         {last}, and entry {next}. Then the service was free again."
    ));
    cfg.within(TIMEOUT_MS, &|| !cfg.stored_snapshot(busy).is_empty()).await;
    cfg.sleep_ms(2 * HEARTBEAT_MS).await;
    cfg.set_busy_service(None);
    let judging = sim.judge_rule().with_safety_violations();
    let has_delivered = cfg.within(CATCH_UP_MS, &|| cfg.applied(busy) == next).await;
    drop(judging);
    cfg.require(has_delivered, format!("It did not deliver entry {next} within ten seconds."));
    cfg.skip_unless(cfg.installed(busy) == last, NO_SNAPSHOT_NEEDED);
    cfg.end("");
}

/// Lets a follower start only after the others have taken a snapshot up to [`GAP`]. Returns the
/// leader, the third server, that follower, and the leader's endpoint to it, which is its only link.
pub(super) async fn start_behind_snapshot(cfg: &Config) -> ([usize; 3], String) {
    let follower = 2;
    cfg.crash(follower);
    let [leader, other] = cfg.roles_among([0, 1]).await;
    commit_and_trim(cfg, &[leader, other]).await;
    cfg.sleep_ms(HEARTBEAT_MS).await;
    cfg.start_server(follower);
    ([leader, other, follower], cfg.open_link(leader, follower))
}

/// Like [`start_behind_snapshot`], but waits until the follower has stored the snapshot. The reply
/// to the request that had this effect is held back, and so are all later replies.
async fn hold_reply_to_snapshot(cfg: &Config) -> ([usize; 3], String) {
    let (all @ [.., follower], end) = start_behind_snapshot(cfg).await;
    let is_stored = || !cfg.stored_snapshot(follower).is_empty();
    cfg.net().hold_replies(&end);
    for _ in 0..ELECTION_MS / ROUND_TRIP_MS {
        let before = cfg.rpc_count(follower);
        if cfg.within(ROUND_TRIP_MS, &is_stored).await {
            return (all, end);
        }
        // The leader may need replies first, for example to a heartbeat or to earlier chunks.
        if cfg.rpc_count(follower) == before {
            cfg.net().release(&end);
            cfg.net().hold_replies(&end);
        }
    }
    cfg.sim().skip("a follower that started late stored no snapshot within five seconds")
}

/// Goal: the same leader resends a snapshot that was lost (§5.1: servers retry).
/// Method: a server starts late and needs a snapshot. The requests before its start are lost, and
/// so is one of the next three. It cannot ask for votes, so the leader stays the same. On every
/// fourth seed, the calls before its start hang for ten seconds.
/// Error: a call that times out counts as a success, or the leader sets a "snapshot in flight" flag
/// that only a reply clears. Elections hide these bugs, because a new leader starts afresh.
async fn lost_snapshot_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let ([leader, _, follower], end) = start_behind_snapshot(&cfg).await;
    let state = cfg.state(leader);
    let calls_hang = sim.variant(4) == 3;
    if calls_hang {
        cfg.crash(follower);
        cfg.net().hold_requests(&end);
        cfg.sleep_ms(HANG_MS).await;
        cfg.net().lose_held(&end);
        cfg.start_server(follower);
        cfg.open_link(leader, follower);
    }
    let fault = if calls_hang { "hung for ten seconds and were lost" } else { "were lost" };
    cfg.net().keep_requests(&end, sim.variant(4) as u64);
    cfg.within(COMMIT_MS, &|| cfg.net().kept(&end) > 0).await;
    cfg.net().keep_no_requests(&end);
    cfg.tell(format!(
        "Server {follower} needed the snapshot of leader {leader}, whose requests to it {fault} \
         at first, but not later."
    ));
    let is_deposed = || cfg.state(leader) != state;
    let has_ended = cfg.within(CATCH_UP_MS, &|| cfg.applied(follower) == GAP || is_deposed()).await;
    cfg.require_rule(has_ended, "It did not deliver the snapshot within ten seconds.");
    cfg.skip_unless(!is_deposed(), "the leader changed before it could repeat the snapshot");
    cfg.skip_unless(cfg.installed(follower) == GAP, NO_SNAPSHOT_NEEDED);
    cfg.end("");
}

/// Goal: a snapshot from the leader resets the election timer (Figure 2, *Followers*).
/// Method: a follower's replies to a snapshot are lost, so that the leader keeps sending it.
/// Error: only the handler of AppendEntries resets the timer, or adopts a newer term.
async fn snapshot_resets_timer_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let ([leader, _, follower], _) = hold_reply_to_snapshot(&cfg).await;
    cfg.tell(format!(
        "Server {follower} stored the snapshot of leader {leader}, but its replies were lost."
    ));
    let [term, own] = [leader, follower].map(|i| cfg.state(i).0);
    cfg.require_rule(own >= term, format!("It is in term {own}, but the leader's is {term}."));
    check_requests_reset_timer(&cfg, [leader, follower]).await;
}

/// Goal: a reply to InstallSnapshot acknowledges only the snapshot that was sent (§7).
/// Method: a follower's reply is delayed until the leader has a newer snapshot.
/// Error: the leader assumes that the follower has the newer snapshot, and never sends it.
async fn newer_snapshot_before_reply_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let ([leader, _, follower], end) = hold_reply_to_snapshot(&cfg).await;
    let state = cfg.state(leader);
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.disconnect(follower);
    let last = commit_and_trim(&cfg, &[leader]).await;
    cfg.net().release(&end);
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.connect(follower);
    cfg.tell(format!(
        "Server {follower} stored the snapshot up to entry {GAP}. Its reply was delayed until \
         leader {leader} had taken a snapshot up to entry {last}."
    ));
    cfg.judge_delivery(&[follower], last, CATCH_UP_MS).await;
    cfg.skip_unless(cfg.state(leader) == state, "the leader changed while the reply was delayed");
    cfg.end("");
}

/// Goal: a snapshot of entries that the follower has already delivered does no harm (§7).
/// Method: a snapshot is delayed until the follower has delivered a later entry, which must survive
/// the leader. The follower's own snapshot is older than the delayed one, equal to it, or newer.
/// Error: every snapshot is installed, or every snapshot that is newer than the follower's own.
async fn delayed_copy_of_snapshot_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let (all @ [leader, other, follower], end) = hold_reply_to_snapshot(&cfg).await;
    let (own, late) = [(GAP, 2 * GAP), (GAP, GAP), (GAP + 1, GAP)][sim.variant(3)];
    if late > GAP {
        // The follower gets further entries, but the leader trims them before it knows that.
        cfg.net().release(&end);
        cfg.wait_for_request_to(follower).await;
        cfg.net().hold_replies(&end);
        cfg.submit_many(leader, GAP + 1, GAP);
        cfg.require_delivery(&[leader], late, CATCH_UP_MS).await;
        cfg.wait_for_request_to(follower).await;
        cfg.take_snapshot(leader, late);
    }
    keep_next_request(&cfg, [leader, follower]).await;
    cfg.net().release(&end);
    cfg.sleep_ms(ROUND_TRIP_MS).await;
    cfg.net().keep_no_requests(&end);
    let state = cfg.state(leader);
    cfg.wait_for_request_to(follower).await;
    cfg.skip_unless(cfg.state(leader) == state, "the leader changed while a snapshot was delayed");
    cfg.connect(follower);
    cfg.disconnect(other);
    let last = cfg.commit_on(&[leader, follower], 101.into()).await;
    if own > GAP {
        store_snapshots(&cfg, &[follower], own).await;
    }
    let own = own.max(cfg.installed(follower));
    cfg.tell(format!(
        "A snapshot up to entry {late} reached server {follower} when its own snapshot ended at \
         entry {own}, and it had delivered entry {last}. Leader {leader}, which has the only other \
         copy of that entry, was cut off."
    ));
    replace_leader_after_late_request(&cfg, all, last).await;
}

/// Keeps back the requests of a leader that has a snapshot for `follower`, until there is one.
async fn keep_next_request(cfg: &Config, [leader, follower]: [usize; 2]) {
    let end = cfg.record_requests(leader, follower);
    let is_kept = cfg.within(HEARTBEAT_MS, &|| cfg.net().kept(&end) > 0).await;
    cfg.skip_unless(is_kept, "the leader sent no snapshot while it waited for a reply");
}

/// Goal: a follower keeps the entries that follow a snapshot which matches its log (Figure 13, 6).
/// Method: a follower's replies are delayed, so the leader sends a snapshot of all entries but the
/// last. It arrives after those replies have committed the last, which must survive the leader.
/// Error: the whole log is discarded when a snapshot arrives.
async fn snapshot_covers_prefix_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    let [leader, follower, other] = cfg.roles().await;
    let ([end, to_other], net) =
        ([follower, other].map(|i| cfg.endpoint_name(leader, i)), cfg.net());
    [&end, &to_other].into_iter().for_each(|end| net.hold_replies(end));
    cfg.submit_many(leader, 1, GAP);
    // The first request may have only the first entry.
    cfg.wait_for_request_to(other).await;
    cfg.wait_for_request_to(other).await;
    cfg.disconnect(other);
    let last = cfg.submit(leader, 101);
    cfg.wait_for_request_to(follower).await;
    // The follower must not learn of any commit, or it could ignore the snapshot.
    cfg.set_one_way_link_enabled(leader, follower, false);
    net.release(&to_other);
    let unused = "the delayed replies did not commit the leader's entries";
    cfg.skip_unless(cfg.within(ROUND_TRIP_MS, &|| cfg.applied(leader) == GAP).await, unused);
    store_snapshots(&cfg, &[leader], GAP).await;
    keep_next_request(&cfg, [leader, follower]).await;
    net.release(&end);
    cfg.skip_unless(cfg.within(ROUND_TRIP_MS, &|| cfg.applied(leader) == last).await, unused);
    cfg.tell(format!(
        "Leader {leader} took a snapshot up to entry {GAP}. Its next request to server {follower} \
         was delayed until these two had committed entry {last}. Then the leader was cut off."
    ));
    replace_leader_after_late_request(&cfg, [leader, other, follower], last).await;
}

/// Delivers the oldest kept request to `follower`, which then goes on with `other` instead of
/// `leader`. The test's rule is broken if its service goes back, or if the entry `last` is lost.
async fn replace_leader_after_late_request(
    cfg: &Config,
    [leader, other, follower]: [usize; 3],
    last: Index,
) {
    cfg.disconnect(leader);
    let judging = cfg.sim().judge_rule().with_safety_violations();
    cfg.net().deliver_kept_all_the_same(cfg.endpoint_name(leader, follower), 1);
    cfg.sleep_ms(HEARTBEAT_MS).await;
    drop(judging);
    cfg.connect(other);
    cfg.judge_survival_of_entry([follower, other], last).await;
    cfg.end("");
}

/// Goal: a log that conflicts with a snapshot is discarded entirely (Figure 13, 7).
/// Method: an old leader has uncommitted entries beyond the end of the others' snapshot. It gets
/// that snapshot, but no new command. It must then win a vote, because all logs end at the snapshot.
/// Error: the entries after the snapshot are kept, so the log seems to end in an older term.
async fn snapshot_replaces_conflicting_log_2d(sim: Sim) {
    let cfg = Config::for_script(&sim, 3);
    // The same election must succeed without a snapshot, or its failure would prove nothing.
    let all @ [.., candidate] = cfg.roles().await;
    cfg.disconnect(candidate);
    cfg.skip_unless(wins_vote(&cfg, all).await, "a candidate that no request reaches cannot win");
    all.into_iter().for_each(|i| cfg.connect(i));
    let stale = GAP + [1, 5][sim.variant(2)];
    let [new, other, old] = let_logs_diverge(&cfg, stale).await;
    commit_and_trim(&cfg, &[new, other]).await;
    cfg.sleep_ms(2 * HEARTBEAT_MS).await;
    cfg.connect(old);
    cfg.tell(format!(
        "Server {old} had {stale} uncommitted entries of an old term. It needed a snapshot up to \
         entry {GAP}, which is from a later term and ends the other logs."
    ));
    require_snapshot(&cfg, old).await;
    let [leader, ..] = cfg.roles().await;
    let voter = if leader == new { other } else { new };
    cfg.disconnect(old);
    cfg.require_rule(
        leader == old || wins_vote(&cfg, [leader, voter, old]).await,
        format!("It delivered the snapshot, but then server {voter} kept refusing it its vote."),
    );
    cfg.end("");
}
