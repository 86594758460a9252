//! Scenarios that act out and check the lectures' questions about elections. See
//! [`super::log_questions`].

use std::time::Duration;

use labrpc::Latency;
use raft_storage::Term;
use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::time::Instant;

use super::log_questions::{check_commands_committed, status, submit_to_leader};
use crate::harness::{Config, Settings};

pub(super) const CASES: &[Case] = cases! {
    "2B" Scenario "ScenarioTwoLeaders" two_leaders "Scenario: two leaders at the same time";
    "2A" Scenario "ScenarioCutOffCandidate" cut_off_candidate "Scenario: a candidate is cut off";
};

/// The maximum number of elections to try for each case. Most elections produce the wanted case.
const ELECTIONS_MAX: usize = 100;

/// The longest time for which the network delays a reply.
const REPLY_DELAY_MAX: Duration = Duration::from_millis(2300);

/// Goal: two servers may lead at the same time, but never in the same term, and the older leader
/// commits nothing (§5.2).
/// Method: a leader is cut off and keeps accepting commands, while the others elect a new leader
/// and commit their own.
/// Error: a leader commits without a majority, or one election has two winners.
async fn two_leaders(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(5, Reliable)).begin_with_test_title();
    let watch = cfg.watch_election_safety();
    cfg.one(100, 5, true).await;
    let (old, old_term) = cfg.wait_for_leader_among(&[0, 1, 2, 3, 4]).await;
    cfg.disconnect(old);
    sim.narrate(format!("server {old} leads term {old_term}, and is cut off"));
    let others = [1, 2, 3, 4].map(|k| (old + k) % 5);
    let (new, new_term) = cfg.wait_for_leader_among(&others).await;
    sim.check(
        new_term > old_term,
        format!("the new leader {new} has term {new_term}, which should be later than term {old_term} of the old leader {old}"),
    );
    skip_unless_still_leader(&cfg, old, old_term);
    sim.narrate(format!(
        "server {new} is elected in term {new_term}; {old} has not noticed, so there are two leaders, in different terms"
    ));

    let (index, _) = submit_to_leader(&cfg, old, 200);
    cfg.one(300, 4, true).await;
    check_commands_committed(&cfg, index..=index, &[300], 4);
    skip_unless_still_leader(&cfg, old, old_term);
    let commit_index = status(&cfg, old).map_or(0, |status| status.commit_index);
    sim.check(
        commit_index < index,
        format!("server {old} has committed index {commit_index} although it is disconnected"),
    );
    sim.narrate(format!(
        "both leaders accept a command for index {index}; the majority commits the new leader's \
         command, but server {old} commits nothing"
    ));

    cfg.connect(old);
    let steps_down = || cfg.running_raft(old).get_state().ne(&(old_term, true)).then_some(());
    cfg.poll_until_some("the old leader steps down", steps_down).await;
    sim.narrate(format!("the partition heals: {old} learns of term {new_term} and steps down"));
    cfg.one(400, 5, true).await;
    check_commands_committed(&cfg, index..=index, &[300], 5);
    sim.narrate(format!(
        "at index {index}, {old} has replaced its own command with that of the new leader"
    ));
    cfg.end("");
    watch.await.expect("the watching task runs until the test ends");
}

/// Skips the scenario if server `i`, which was cut off while it led `term`, has stepped down. A
/// leader may do so when it no longer hears from a majority (Ongaro's dissertation, 6.2).
#[track_caller]
fn skip_unless_still_leader(cfg: &Config, i: usize, term: Term) {
    let (now, leads) = cfg.running_raft(i).get_state();
    if !leads {
        cfg.sim().skip(
            "this solution's leader steps down when it is cut off, so the rest of the scenario \
             does not apply",
        );
    }
    let message = format!("server {i} leads term {now}, although it was cut off in term {term}");
    cfg.sim().check(now == term, message);
}

/// Goal: a candidate that loses a connection during an election wins with votes from its own term
/// or not at all (§5.2).
/// Method: three servers use a slow network, so that a vote is in flight for some milliseconds. The
/// test watches elections and cuts connections until every case has occurred.
/// Error: the candidate waits for every vote, or counts votes from an older term.
async fn cut_off_candidate(sim: Sim) {
    let net = sim.network_with_latency_on_both_clocks(Latency::Slow);
    let cfg = Config::new_on_network(&sim, net, Settings::new(3, Reliable)).begin_with_test_title();
    let watch = cfg.watch_election_safety();
    repeat_until_case_occurs(&cfg, "a vote is not needed", async |cfg| {
        try_election_losing_unneeded_vote(cfg).await
    })
    .await;
    repeat_until_case_occurs(&cfg, "the candidate loses a vote it needs", async |cfg| {
        try_election_losing_needed_vote(cfg).await
    })
    .await;
    repeat_until_case_occurs(&cfg, "the vote is on its way already", async |cfg| {
        try_election_with_vote_in_flight(cfg).await
    })
    .await;
    repeat_until_case_occurs(&cfg, "the vote comes in a later term", async |cfg| {
        try_election_with_late_vote(cfg).await
    })
    .await;
    cfg.end("");
    watch.await.expect("the watching task runs until the test ends");
}

/// Repeats `play` until an election produces the wanted case.
async fn repeat_until_case_occurs(cfg: &Config, what: &str, play: impl AsyncFn(&Config) -> bool) {
    for _ in 0..ELECTIONS_MAX {
        let seen = play(cfg).await;
        cfg.skip_unless_state_is_persisted();
        cfg.net().long_reordering(false);
        (0..3).for_each(|i| cfg.connect(i));
        cfg.one(cfg.random_command(), 3, true).await;
        if seen {
            return;
        }
    }
    cfg.sim().skip(format!("the case \"{what}\" did not occur in {ELECTIONS_MAX} elections"));
}

/// Restarts all servers. The candidate loses its connection to one voter, and wins with the other's
/// vote. Returns whether this happened. It may not happen if the votes are split, or are all cast
/// before the test looks.
async fn try_election_losing_unneeded_vote(cfg: &Config) -> bool {
    for i in 0..3 {
        cfg.start_server(i);
        cfg.connect(i);
    }
    let begins = || (0..3).find_map(|i| status(cfg, i).filter(|status| status.role != "follower"));
    let first = cfg.poll_until_some("an election begins", begins).await;
    let (candidate, term) = (first.server, first.term);
    let lost = [1, 2]
        .map(|k| (candidate + k) % 3)
        .into_iter()
        .find(|&i| voted_for(cfg, i) != Some(candidate));
    let Some(lost) = lost.filter(|_| first.role == "candidate") else { return false };
    set_link_enabled(cfg, candidate, lost, false);
    cfg.sim().narrate(format!(
        "server {candidate} asks for votes in term {term}; its connection to {lost} closes"
    ));
    let (leader, later) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    set_link_enabled(cfg, candidate, lost, true);
    let wins = (leader, later) == (candidate, term);
    let how = if wins {
        "the lost vote is not needed: with two votes of three,"
    } else {
        "the votes are split: later,"
    };
    cfg.sim().narrate(format!("{how} server {leader} leads term {later}"));
    wins
}

/// Enables or disables the link between two servers, in both directions.
fn set_link_enabled(cfg: &Config, one: usize, other: usize, enabled: bool) {
    cfg.set_one_way_link_enabled(one, other, enabled);
    cfg.set_one_way_link_enabled(other, one, enabled);
}

/// Cuts off the leader, and then the candidate before the one vote that it needs is cast. Returns
/// whether this happened.
async fn try_election_losing_needed_vote(cfg: &Config) -> bool {
    let Some((candidate, voter, term)) = cut_off_leader_and_await_candidate(cfg).await else {
        return false;
    };
    let given = voted_for(cfg, voter) == Some(candidate);
    cfg.disconnect(candidate);
    if given
        || status(cfg, candidate)
            .is_none_or(|status| (status.role, status.term) != ("candidate", term))
    {
        return false;
    }
    cfg.sim().narrate(format!(
        "server {candidate} asks for votes in term {term}, and is cut off before {voter} votes"
    ));
    check_leads_no_later_term(cfg, candidate, 0, Duration::from_millis(1500)).await;
    if !cfg.wait_for_election_after_term(candidate, term).await {
        cfg.sim().skip("this solution uses pre-vote, so the rest of the scenario does not apply");
    }
    let later = cfg.running_raft(candidate).get_state().0;
    cfg.sim().narrate(format!(
        "the lost vote was needed: the candidate does not win, and has reached term {later} without contacting any server"
    ));
    true
}

/// Cuts off the leader, and then the candidate while the one vote that it needs is in flight. The
/// candidate becomes leader, but no other server learns of it. Returns whether this happened.
async fn try_election_with_vote_in_flight(cfg: &Config) -> bool {
    let Some((candidate, voter, term)) = cut_off_leader_and_await_candidate(cfg).await else {
        return false;
    };
    let over = || {
        status(cfg, candidate).filter(|status| (status.role, status.term) != ("candidate", term))
    };
    let given = || (voted_for(cfg, voter) == Some(candidate) || over().is_some()).then_some(());
    cfg.poll_until_some("the vote is given or the election is over", given).await;
    let was_over = over().is_some();
    cfg.disconnect(candidate);
    if was_over {
        return false;
    }
    cfg.sim().narrate(format!(
        "{voter} votes for {candidate} in term {term}; {candidate} is cut off before the vote arrives"
    ));
    let leads =
        || status(cfg, candidate).filter(|status| status.role == "leader" || status.term > term);
    let then = cfg.poll_until_some("the vote arrives", leads).await;
    cfg.sim().check(
        then.term == term,
        format!("the vote for term {term} has not arrived; the candidate's status is: {then}"),
    );
    cfg.sim()
        .narrate(format!("the vote was already on its way, so it counts: {candidate} leads term {term} although it is cut off"));
    let (index, _) = submit_to_leader(cfg, candidate, 200);
    let rest = [1, 2].map(|k| (candidate + k) % 3);
    rest.into_iter().for_each(|i| cfg.connect(i));
    let (other, later) = cfg.wait_for_leader_among(&rest).await;
    cfg.sim().check(
        later > term,
        format!("the new leader {other} has term {later}, which should be later than term {term} of the isolated leader {candidate}"),
    );
    cfg.one(300, 2, true).await;
    check_commands_committed(cfg, index..=index, &[300], 2);
    check_leads_no_later_term(cfg, candidate, term, Duration::from_millis(500)).await;
    cfg.sim().narrate(format!(
        "server {other} is elected in term {later} and commits index {index}: the isolated server \
         {candidate} did no harm"
    ));
    true
}

/// Like `try_election_with_vote_in_flight`, except that the vote arrives after the candidate has
/// started another term, in which it does not count. Returns whether this happened.
async fn try_election_with_late_vote(cfg: &Config) -> bool {
    cfg.net().long_reordering(true);
    let election = cut_off_leader_and_await_candidate(cfg).await;
    let Some((candidate, voter, term)) = election else { return false };
    let over = || {
        status(cfg, candidate)
            .is_some_and(|status| (status.role, status.term) != ("candidate", term))
    };
    let given = || (voted_for(cfg, voter) == Some(candidate) || over()).then_some(());
    cfg.poll_until_some("the vote is given or the election is over", given).await;
    let was_over = over();
    cfg.disconnect(candidate);
    cfg.net().long_reordering(false);
    if was_over {
        return false;
    }
    let decided =
        || status(cfg, candidate).filter(|status| status.role == "leader" || status.term > term);
    let then = cfg.poll_until_some("the vote arrives, or another term begins", decided).await;
    if then.term == term {
        return false;
    }
    cfg.sim().narrate(format!(
        "{voter} votes for {candidate} in term {term}; the vote is delayed, and term {} begins",
        then.term
    ));
    check_leads_no_later_term(cfg, candidate, term, REPLY_DELAY_MAX).await;
    cfg.sim().narrate(format!(
        "the vote comes too late: it counts only in term {term}, and {candidate} does not lead"
    ));
    true
}

/// Cuts off the leader, and waits until one of the other two servers requests votes. Returns the
/// candidate, the voter and the term, or `None` if the election ended before it was observed.
async fn cut_off_leader_and_await_candidate(cfg: &Config) -> Option<(usize, usize, Term)> {
    let (leader, old_term) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    cfg.disconnect(leader);
    let two = [1, 2].map(|k| (leader + k) % 3);
    let begins =
        || two.into_iter().filter_map(|i| status(cfg, i)).find(|status| status.term > old_term);
    cfg.poll_until_some("an election begins", begins).await;
    let (candidate, term) = candidate_among(cfg, &two)?;
    let voter = if candidate == two[0] { two[1] } else { two[0] };
    Some((candidate, voter, term))
}

/// Returns a server that is currently a candidate, and its term.
fn candidate_among(cfg: &Config, servers: &[usize]) -> Option<(usize, Term)> {
    let asks =
        servers.iter().filter_map(|&i| status(cfg, i)).find(|status| status.role == "candidate");
    asks.map(|status| (status.server, status.term))
}

/// Returns the server that server `i` has voted for, or `None` if it has not voted or is too busy
/// to report its status.
fn voted_for(cfg: &Config, i: usize) -> Option<usize> {
    status(cfg, i)?.voted_for
}

/// Checks for the duration `length` that server `i` leads no term after `term`.
async fn check_leads_no_later_term(cfg: &Config, i: usize, term: Term, length: Duration) {
    let start = Instant::now();
    while start.elapsed() < length {
        let (now, leads) = cfg.running_raft(i).get_state();
        let message = format!(
            "server {i} leads term {now}, although it is cut off and has only its own vote"
        );
        cfg.sim().check(!leads || now <= term, message);
        cfg.sleep_ms(1).await;
    }
}
