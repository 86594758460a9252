//! Scenarios that act out and check the lectures' questions about the log. `lab scenario` shows
//! them, and the documentation explains them.
//!
//! A scenario controls the run by crashing and connecting servers, waits for events rather than
//! fixed times, and narrates each step. It fails if the outcome differs from the documented answer.

use std::ops::RangeInclusive;

use raft_storage::{Index, Term, status::Status};
use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Config, Settings, Value};

pub(super) const CASES: &[Case] = cases! {
    "2B" Scenario "ScenarioCommitPrefix" committing_an_entry_commits_earlier_entries "Scenario: committing an entry commits all earlier ones";
    "2C" Scenario "ScenarioCrashAfterCommit" crash_after_commit "Scenario: a leader commits and crashes";
};

/// Returns the status of a running server, or `None` while it is busy. Skips the test if the
/// solution never reports a status.
#[track_caller]
pub(crate) fn status(cfg: &Config, i: usize) -> Option<Status> {
    let status = cfg.running_raft(i).status();
    if status.is_none() {
        cfg.shared.cluster.skip_test_unless_status_is_reported(cfg.sim());
    }
    status
}

/// Submits a command directly to the leader, which must accept it. Returns the command's index and
/// term.
pub(crate) fn submit_to_leader(cfg: &Config, leader: usize, command: u64) -> (Index, Term) {
    match cfg.start_on(leader, command) {
        Some((index, term, true)) => (index, term),
        Some((_, term, false)) => cfg
            .sim()
            .fail(format!("server {leader} is no longer the leader; its current term is {term}")),
        None => cfg.sim().fail(format!("server {leader} is dead")),
    }
}

/// Goal: a committed entry is not lost, whichever server crashes (§5.4.1).
/// Method: an entry reaches three of five servers. The leader commits it and crashes before it can
/// announce the commit. Of the next three servers that can reach each other, only one has the
/// entry, and that server must win.
/// Error: a server votes without checking that the candidate's log is up to date.
async fn crash_after_commit(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(5, Reliable)).begin_with_test_title();
    cfg.one(100, 5, true).await;
    let (leader, term) = cfg.wait_for_leader_among(&[0, 1, 2, 3, 4]).await;
    let [a, b, c, d] = [1, 2, 3, 4].map(|k| (leader + k) % 5);
    [c, d].into_iter().for_each(|i| cfg.disconnect(i));
    sim.narrate(format!(
        "server {leader} leads term {term}; servers {c} and {d} are cut off, so they will miss the next entry"
    ));
    let (index, _) = submit_to_leader(&cfg, leader, 200);
    let commits = |i| status(&cfg, i).is_some_and(|status| status.commit_index >= index);
    cfg.poll_until_some("the leader commits", || commits(leader).then_some(())).await;
    let knowing: Vec<usize> = [a, b].into_iter().filter(|&i| commits(i)).collect();
    cfg.crash(leader);
    sim.narrate(format!(
        "servers {a} and {b} have stored index {index}; the leader commits it and then crashes; \
         other servers that know of the commit: {knowing:?}"
    ));

    cfg.disconnect(b);
    [c, d].into_iter().for_each(|i| cfg.connect(i));
    sim.narrate(format!("servers {a}, {c} and {d} can reach each other; only {a} has the entry"));
    let (next, next_term) = cfg.wait_for_leader_among(&[a, c, d]).await;
    sim.check(
        next == a,
        format!(
            "server {next} leads term {next_term} although it lacks the committed index {index}"
        ),
    );
    sim.narrate(format!(
        "server {a} is elected in term {next_term} with the votes of {c} and {d}, which cannot win \
         because they lack the entry"
    ));
    let latest = cfg.one(300, 3, true).await;
    check_commands_committed(&cfg, index..=index, &[200], 3);
    sim.narrate(format!(
        "the new leader commits index {latest} of its own term, and with it index {index}: nothing is lost"
    ));

    cfg.connect(b);
    cfg.start_server(leader);
    cfg.connect(leader);
    cfg.one(400, 5, true).await;
    check_commands_committed(&cfg, index..=index, &[200], 5);
    sim.narrate(format!(
        "server {leader} is back: all five have applied the same command at index {index}"
    ));
    cfg.end("");
}

/// Goal: committing an entry commits all entries before it, and an entry of an older term is
/// committed in no other way (§5.3, §5.4.2).
/// Method: three entries reach two of five servers, and all servers crash. A new leader replicates
/// the entries to a third server, and then gets one command of its own.
/// Error: entries of older terms are committed by counting replicas.
async fn committing_an_entry_commits_earlier_entries(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(5, Reliable)).begin_with_test_title();
    let watch = cfg.watch_election_safety();
    cfg.one(100, 5, true).await;
    let (leader, old_term) = cfg.wait_for_leader_among(&[0, 1, 2, 3, 4]).await;
    cfg.skip_unless_state_is_persisted();
    let [follower, third, fourth, fifth] = [1, 2, 3, 4].map(|k| (leader + k) % 5);
    [third, fourth, fifth].into_iter().for_each(|i| cfg.disconnect(i));
    let inherited = submit_three_commands_to_minority(&cfg, leader, follower).await;
    let (first, last) = (*inherited.start(), *inherited.end());
    sim.narrate(format!(
        "indices {first} to {last} of term {old_term} are on servers {leader} and {follower}; all servers crash"
    ));
    (0..5).for_each(|i| cfg.crash(i));

    let awake = [leader, follower, third];
    for i in awake {
        cfg.start_server(i);
        cfg.connect(i);
    }
    let (leader, term) = cfg.wait_for_leader_among(&awake).await;
    sim.check(
        leader != third,
        format!("server {third} leads term {term} although its log is shorter than the others'"),
    );
    let stored = || status(&cfg, third)?.last_index.ge(&last).then_some(());
    cfg.poll_until_some("the third server stores the leader's entries from the older term", stored)
        .await;
    sim.narrate(format!(
        "server {leader} leads term {term}; server {third} has stored indices {first} to {last} too, so three of five servers have them"
    ));
    cfg.sleep_ms(300).await;
    for index in inherited.clone() {
        let (count, _) = cfg.n_committed(index);
        sim.check(
            count == 0,
            format!("index {index} of an older term was committed by counting replicas"),
        );
    }
    let commit_index = status(&cfg, leader).map_or(0, |status| status.commit_index);
    sim.narrate(format!(
        "0.3 s later none of these entries is committed, because they are of an older term; \
         the leader's commit index is {commit_index}"
    ));

    let (own, _) = submit_to_leader(&cfg, leader, 500);
    sim.check(own == last + 1, format!("the new command is at index {own}, not {}", last + 1));
    sim.narrate(format!(
        "server {leader} appends one new command at index {own}, in its own term {term}"
    ));
    cfg.wait(own, 3, None).await;
    check_commands_committed(&cfg, first..=own, &[201, 202, 203, 500], 3);
    sim.narrate(format!("index {own} is committed, and with it indices {first} to {last}"));
    for i in [fourth, fifth] {
        cfg.start_server(i);
        cfg.connect(i);
    }
    cfg.one(600, 5, true).await;
    check_commands_committed(&cfg, first..=own, &[201, 202, 203, 500], 5);
    cfg.end("");
    watch.await.expect("the watching task runs until the test ends");
}

/// Submits three commands that reach only the leader and one follower, too few to commit them.
/// Returns their indices.
async fn submit_three_commands_to_minority(
    cfg: &Config,
    leader: usize,
    follower: usize,
) -> RangeInclusive<Index> {
    let indices = [201, 202, 203].map(|command| submit_to_leader(cfg, leader, command).0);
    let stored = || status(cfg, follower)?.last_index.ge(&indices[2]).then_some(());
    cfg.poll_until_some("the follower stores three entries", stored).await;
    for index in indices {
        let (count, _) = cfg.n_committed(index);
        cfg.sim().check(
            count == 0,
            format!("index {index} is committed although only two of five servers have it"),
        );
    }
    indices[0]..=indices[2]
}

/// Checks that at least `servers` servers have delivered these commands at these indices, and that
/// no server delivered a different command there.
#[track_caller]
pub(crate) fn check_commands_committed(
    cfg: &Config,
    indices: RangeInclusive<Index>,
    commands: &[u64],
    servers: usize,
) {
    for (index, &command) in indices.zip(commands) {
        let (count, value) = cfg.n_committed(index);
        let holds = count >= servers && value == Some(Value::Int(command));
        let there = cfg.lock_delivered_logs().describe_deliveries_at(index);
        cfg.sim().check(
            holds,
            format!("{servers} servers should have delivered {command} at index {index}; {there}"),
        );
    }
}
