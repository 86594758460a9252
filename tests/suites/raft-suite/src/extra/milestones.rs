//! The small checks of `make next`, for milestones at which every other test needs later work too.

use std::time::Duration;

use raft::Index;
use simulator::{Case, Sim, cases};
use tokio::time::Instant;

use crate::{
    ServiceTiming,
    config::{Config, ELECTION_TIMEOUT},
    snapshot_2d::MAX_LOG_SIZE,
    waits::ELECTION_TIME_LIMIT,
};

pub(super) const CASES: &[Case] = cases! {
    "2A" Extra "TestAsksForVotes2A" server_asks_for_votes_2a "Test (2A): a server asks for votes";
    "2A" Extra "TestMajorityElects2A" majority_elects_leader_2a "Test (2A): a majority elects a leader";
    "2B" Extra "TestLeaderAccepts2B" only_leader_accepts_commands_2b "Test (2B): only the leader accepts commands";
    "2B" Extra "TestLeaderCommits2B" leader_commits_command_2b "Test (2B): the leader commits a command";
    "2C" Extra "TestTermSurvives2C" term_survives_crash_2c "Test (2C): the term survives a crash";
    "2C" Extra "TestLongConflict2C" long_conflict_is_skipped_2c "Test (2C): the leader skips a long conflict";
    "2D" Extra "TestLogTrimmed2D" snapshot_trims_log_2d "Test (2D): a snapshot trims the log";
    "2D" Extra "TestResumesAfterTrim2D" restart_resumes_after_snapshot_2d "Test (2D): a restarted server resumes after its snapshot";
};

const SERVERS: usize = 3;
const ALL_SERVERS: [usize; SERVERS] = [0, 1, 2];

/// The time that the official tests allow for a command that they do not submit again.
const COMMIT_TIME_LIMIT: Duration = Duration::from_secs(2);
/// The time that the official tests allow for a command that they may submit again.
const CATCH_UP_TIME_LIMIT: Duration = Duration::from_secs(10);

/// Goal: a server that hears from no leader starts an election (Figure 2, *Followers* and
/// *Candidates*).
/// Method: three servers start. Within five seconds, one of them must be in a term above 0, and a
/// request must have reached both others. The replies do not matter.
/// Error: there is no election timer, or `get_state` does not return the current term.
async fn server_asks_for_votes_2a(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begin_with_test_title();
    let has_new_term = |i: usize| cfg.running_raft(i).get_state().0 > 0;
    let has_asked = |i: usize| (1..SERVERS).all(|k| cfg.rpc_count((i + k) % SERVERS) > 0);
    let has_candidate = || (0..SERVERS).any(|i| has_new_term(i) && has_asked(i));
    if !cfg.wait_for_condition_within(ELECTION_TIME_LIMIT, has_candidate).await {
        let instead = match ((0..SERVERS).any(has_new_term), cfg.net().total_count()) {
            (_, 0) => "no server sent a request",
            (false, _) => "`get_state` still returns term 0 on every server",
            (true, _) => "no candidate's requests reached both other servers",
        };
        sim.fail(format!("a server should ask for votes within five seconds, but {instead}"));
    }
    cfg.end("");
}

/// Goal: a candidate becomes the leader with the votes of a majority, and not without them (§5.2).
/// Method: three servers are cut off from each other for two seconds, and none may lead. Then they
/// are connected, and one must lead within five seconds. It need not stay the leader.
/// Error: votes are not granted or not counted, or a vote is not cleared in a new term.
async fn majority_elects_leader_2a(sim: Sim) {
    let cfg =
        Config::make(&sim, SERVERS, true, false).begin_with_test_title().without_long_delays();
    (0..SERVERS).for_each(|i| cfg.disconnect(i));
    let has_leader = || (0..SERVERS).any(|i| cfg.running_raft(i).get_state().1);
    sim.check(
        !cfg.wait_for_condition_within(2 * ELECTION_TIMEOUT, has_leader).await,
        "a server that is cut off has only its own vote, but `get_state` says that it is the leader",
    );
    (0..SERVERS).for_each(|i| cfg.connect(i));
    sim.check(
        cfg.wait_for_condition_within(ELECTION_TIME_LIMIT, has_leader).await,
        "one of three connected servers should win an election within five seconds, but \
         `get_state` never said that any of them is the leader",
    );
    cfg.end("");
}

/// Goal: the leader gives each command the next index of its log, and a follower refuses commands.
/// Method: the test calls `start` on the followers, and three times on the leader. The commands
/// need not be replicated.
/// Error: the first index is not 1, or `start` does not check the server's role.
async fn only_leader_accepts_commands_2b(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begin_with_test_title();
    let leader = cfg.check_one_leader().await;
    for follower in (0..SERVERS).filter(|&i| !cfg.running_raft(i).get_state().1) {
        sim.check(
            !matches!(cfg.start_on(follower, 100), Some((_, _, true))),
            format!("server {follower} is not the leader, but its `start` accepted a command"),
        );
    }
    let (term, _) = cfg.running_raft(leader).get_state();
    for index in 1..=3 {
        let expected = (index, term, true);
        let found = cfg.start_on(leader, 100 + index).expect("the leader is alive");
        sim.check(
            found == expected,
            format!(
                "server {leader} leads term {term}, so `start` should return {expected:?} for \
                 command number {index}, but it returned {found:?}"
            ),
        );
    }
    cfg.end("");
}

/// Goal: the leader delivers a command once a majority has stored it, and no sooner (§5.3).
/// Method: a command must be delivered within two seconds, and one server's delivery is enough.
/// Then the leader is cut off and gets another command, which no server may deliver.
/// Error: the replies do not advance the commit index, or nothing sends on the apply channel.
async fn leader_commits_command_2b(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begin_with_test_title();
    cfg.check_one_leader().await;
    // If two servers started the first election, the later one may still replace the first leader.
    tokio::time::sleep(2 * ELECTION_TIMEOUT).await;
    let leader = cfg.check_one_leader().await;
    let is_delivered = |index| cfg.n_committed(index).0 > 0;
    cfg.start_on(leader, 101);
    sim.check(
        cfg.wait_for_condition_within(COMMIT_TIME_LIMIT, || is_delivered(1)).await,
        format!(
            "leader {leader} was given a command and should deliver it at index 1 within two \
             seconds, but no server has sent that index on its apply channel"
        ),
    );
    cfg.disconnect(leader);
    cfg.start_on(leader, 102);
    // A quarter of a second is too short for the others to elect a leader, which is later work.
    sim.check(
        !cfg.wait_for_condition_within(ELECTION_TIMEOUT / 4, || is_delivered(2)).await,
        format!("leader {leader} is cut off and is the only server with index 2, but delivered it"),
    );
    cfg.end("");
}

/// Goal: a restarted server continues in the term that it was in (Figure 2, *Persistent state*).
/// Method: after an election, each server is cut off, crashes and restarts. The log is empty.
/// Error: the term is not saved when it changes, or `make` does not read it.
async fn term_survives_crash_2c(sim: Sim) {
    let cfg = Config::make(&sim, SERVERS, true, false).begin_with_test_title();
    cfg.check_one_leader().await;
    let terms = ALL_SERVERS.map(|i| cfg.running_raft(i).get_state().0);
    // A server need not save a term until it sends a message in that term.
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    (0..SERVERS).for_each(|i| cfg.start_server(i));
    // Let a server read its storage in a task. No election timer expires as soon as this.
    cfg.sleep_ms(20).await;
    for (i, term) in terms.into_iter().enumerate() {
        let (found, _) = cfg.running_raft(i).get_state();
        sim.check(
            found >= term,
            format!(
                "server {i} was in term {term} before it crashed, but restarted in term {found}"
            ),
        );
    }
    cfg.end("");
}

/// Goal: one rejection lets the leader back up over many entries (end of §5.3).
/// Method: a leader that is cut off appends 200 entries, while the others commit 200 different ones
/// and then restart. When it returns, it must deliver the first of their entries within ten seconds
/// and 150 requests.
/// Error: each rejection lowers `next_index` by only one.
async fn long_conflict_is_skipped_2c(sim: Sim) {
    const ENTRIES: usize = 200;
    const REQUESTS_MAX: u64 = 150;
    let cfg =
        Config::make(&sim, SERVERS, true, false).begin_with_test_title().without_long_delays();
    let first_conflict = cfg.one(cfg.random_command(), SERVERS, true).await + 1;
    let (old, _) = cfg.wait_for_leader_among(&ALL_SERVERS).await;
    let others = [1, 2].map(|k| (old + k) % SERVERS);
    cfg.disconnect(old);
    cfg.submit_command_batch(old, ENTRIES);
    let (new, _) = cfg.wait_for_leader_among(&others).await;
    cfg.submit_command_batch(new, ENTRIES);
    cfg.one(cfg.random_command(), 2, true).await;
    // The next leader's `next_index` starts at the end of its log, far from the conflict's start.
    others.into_iter().for_each(|i| cfg.restart(i));
    cfg.one(cfg.random_command(), 2, true).await;
    let (start, before) = (Instant::now(), cfg.rpc_count(old));
    cfg.connect(old);
    while cfg.n_committed(first_conflict).0 < SERVERS {
        let (elapsed, requests) = (start.elapsed(), cfg.rpc_count(old) - before);
        if elapsed > CATCH_UP_TIME_LIMIT || requests > REQUESTS_MAX {
            sim.fail(format!(
                "server {old} has {ENTRIES} conflicting entries of one term, which a few \
                 rejections should skip, but it has not caught up after {requests} requests in \
                 {:.1} s",
                elapsed.as_secs_f64()
            ));
        }
        cfg.sleep_ms(1).await;
    }
    cfg.end("");
}

/// Goal: `snapshot` saves the snapshot and discards the entries that it covers (§7).
/// Method: all three servers deliver 300 commands and only then take a snapshot, so no server needs
/// InstallSnapshot. Further commands must commit, and each Raft state must be below 2000 bytes.
/// Error: the trimmed log is not saved, or an entry's index is used as its position in the log.
async fn snapshot_trims_log_2d(sim: Sim) {
    let (cfg, _) = commit_around_snapshot(&sim).await;
    let size = cfg.log_size();
    sim.check(
        size < MAX_LOG_SIZE,
        format!(
            "after a snapshot of all but the last few entries, the saved Raft state should be below \
             {MAX_LOG_SIZE} bytes, but it has {size}"
        ),
    );
    for i in 0..SERVERS {
        sim.check(
            !cfg.stored_snapshot(i).is_empty(),
            format!("server {i} has trimmed its log, but its persister has no snapshot"),
        );
    }
    cfg.end("");
}

/// Goal: a restarted server continues with the first entry after its snapshot (§7).
/// Method: all three servers take the same snapshot, so no server needs InstallSnapshot. Then,
/// twice, they all crash and restart, and the next command must get a higher index.
/// Error: the snapshot's last index and term are not saved, or delivery starts again at index 1.
async fn restart_resumes_after_snapshot_2d(sim: Sim) {
    let (cfg, mut last) = commit_around_snapshot(&sim).await;
    for _ in 0..2 {
        cfg.crash_and_restart_all().await;
        let index = cfg.one(cfg.random_command(), SERVERS, true).await;
        sim.check(
            index > last,
            format!(
                "index {last} was committed before all servers restarted from their snapshots, so \
                 the next command should get a higher index, but it got {index}"
            ),
        );
        last = index;
    }
    cfg.end("");
}

/// Commits many commands, passes every server a snapshot of them, and commits three more. Returns
/// the harness and the last index.
async fn commit_around_snapshot(sim: &Sim) -> (Config, Index) {
    const ENTRIES: Index = 300;
    let never = |_| ServiceTiming { interval: Index::MAX, ..ServiceTiming::OFFICIAL };
    let cfg = Config::make_with_service_timing(sim, SERVERS, true, never).begin_with_test_title();
    let mut last = 0;
    while last < ENTRIES {
        let (leader, _) = cfg.wait_for_leader_among(&ALL_SERVERS).await;
        cfg.submit_command_batch(leader, 50);
        last = cfg.one(cfg.random_command(), SERVERS, true).await;
    }
    // The leader must have all acknowledgements, or it would want to send entries that are gone.
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    (0..SERVERS).for_each(|i| cfg.running_raft(i).snapshot(last, cfg.snapshot_of(i, last)));
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    for _ in 0..3 {
        last = cfg.one(cfg.random_command(), SERVERS, true).await;
    }
    (cfg, last)
}
