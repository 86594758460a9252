//! Extra tests of which events reset the election timer and which do not.

use std::time::Duration;

use simulator::{Case, Reliability::Reliable, Sim, cases};
use tokio::time::Instant;

use crate::harness::{Config, Settings};

pub(super) const CASES: &[Case] = cases! {
    "2A" Extra "TestVotePutsElectionOff2A" granting_vote_resets_election_timer_2a "Test (2A): granting a vote resets the election timer";
    "2A" Extra "TestRefusedVotes2A" refused_vote_keeps_election_timer_2a "Test (2A): refusing a vote does not reset the election timer";
};

/// A lower bound on election timeouts, because the lab allows at most ten heartbeats per
/// second.
const ELECTION_TIMEOUT_MIN: Duration = Duration::from_millis(100);

/// Goal: granting a vote resets the voter's election timer (Figure 2, *Followers*).
/// Method: one server repeatedly votes for a candidate, which never receives the votes. The third
/// server is cut off. For one minute, the voter must not start an election within 100 ms of a
/// vote.
/// Error: the timer keeps running, so voters compete with the candidate that they have just voted
/// for.
async fn granting_vote_resets_election_timer_2a(sim: Sim) {
    let cfg =
        Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title().without_long_delays();
    let (leader, _) = cfg.wait_for_leader_among(&[0, 1, 2]).await;
    let [candidate, voter] = [1, 2].map(|k| (leader + k) % 3);
    (0..3).for_each(|i| cfg.disconnect(i));
    cfg.set_one_way_link_enabled(candidate, voter, true);
    let end = cfg.endpoint_name(candidate, voter);
    let (start, mut before, mut voted) =
        (Instant::now(), cfg.running_raft(voter).get_state().0, None::<(u64, Instant)>);
    let first_term = before;
    for ms in (0..).step_by(10) {
        if start.elapsed() > Duration::from_secs(60) {
            break;
        }
        // Report lost replies only every 20 ms, because a candidate may retry as soon as a call
        // fails.
        if ms % 20 == 0 {
            // A candidate that has fallen behind must learn the term, or it gets no more votes.
            if cfg.state(candidate).0 < before {
                cfg.net().release(&end);
            }
            cfg.net().lose_held(&end);
            cfg.net().hold_replies(&end);
        }
        cfg.sleep_ms(10).await;
        let [asked, now] = [candidate, voter].map(|i| cfg.running_raft(i).get_state().0);
        if now == before {
            continue;
        }
        if let Some((term, at)) = voted {
            let ago = at.elapsed().as_millis();
            sim.check_rule(now == asked || at.elapsed() >= ELECTION_TIMEOUT_MIN,
                format!(
                    "server {voter} started an election in term {now}, only {ago} ms after server {candidate} asked it for a vote in term {term}"
                ),
            );
        }
        before = now;
        voted = (now == asked).then(|| (now, Instant::now()));
    }
    (0..3).for_each(|i| cfg.net().lose_held(cfg.endpoint_name(candidate, i)));
    cfg.skip_unless(before > first_term, "a candidate that gets no replies begins no term");
    cfg.heal();
    cfg.wait_for_leader_among(&[0, 1, 2]).await;
    cfg.end("");
}

/// Goal: only a vote that is granted resets the election timer (Figure 2, *Followers*).
/// Method: twenty candidates of the first term ask one server for its vote, one every 150 ms. It
/// refuses all but the first, and must start an election before the last one has asked.
/// Error: every RequestVote resets the timer, so candidates that cannot win hold up the others.
async fn refused_vote_keeps_election_timer_2a(sim: Sim) {
    const CANDIDATES: usize = 20;
    let cfg = Config::new(&sim, Settings::new(CANDIDATES + 1, Reliable))
        .begin_with_test_title()
        .without_long_delays();
    let (net, voter) = (cfg.net(), CANDIDATES);
    (0..=voter).for_each(|i| cfg.disconnect(i));
    let ends: Vec<String> = (0..CANDIDATES).map(|i| cfg.endpoint_name(i, voter)).collect();
    for (i, end) in ends.iter().enumerate() {
        net.keep_requests(end, 0);
        cfg.set_one_way_link_enabled(i, voter, true);
    }
    // The restarts keep the voter from starting an election of its own.
    while ends.iter().any(|end| net.kept(end) == 0) {
        cfg.skip_unless(sim.now() <= crate::ELECTION_TIME_LIMIT, "not all servers asked for votes");
        cfg.start_server(voter);
        (0..CANDIDATES).for_each(|i| cfg.set_one_way_link_enabled(i, voter, true));
        cfg.sleep_ms(50).await;
    }
    cfg.skip_unless(
        cfg.state(voter).0 == 0,
        "a voter began its own election as soon as it started",
    );
    // The candidates must not crash, because the solution may not save its term yet.
    (1..CANDIDATES).for_each(|i| cfg.disconnect(i));
    let own = cfg.endpoint_name(voter, 0);
    net.keep_requests(&own, 0);
    cfg.set_one_way_link_enabled(voter, 0, true);
    let _judging = sim.judge_rule();
    for end in &ends {
        net.deliver_kept_all_the_same(end, 1);
        cfg.sleep_ms(150).await;
        cfg.skip_unless(cfg.state(voter).0 > 0, "a candidate that gets no replies begins no term");
        if net.kept(&own) > 0 {
            return cfg.end("");
        }
    }
    sim.fail(format!(
        "server {voter} has started no election for three seconds without a leader, while other \
         candidates of the term in which it had voted kept asking for its vote"
    ));
}
