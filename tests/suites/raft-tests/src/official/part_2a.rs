//! Part 2A: leader election.
//!
//! Ports the tests of this part from `src/raft/test_test.go` of Spring 2022.

use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Config, ELECTION_TIMEOUT, Settings};

pub(super) const CASES: &[Case] = cases! {
    "2A" Official "TestInitialElection2A" initial_election_2a "Test (2A): initial election";
    "2A" Official "TestReElection2A" re_election_2a "Test (2A): election after network failure";
    "2A" Official "TestManyElections2A" many_elections_2a "Test (2A): multiple elections";
};

/// Goal: a leader is elected and keeps its role as long as nothing fails.
/// Method: the test checks twice, two election timeouts apart.
pub(crate) async fn initial_election_2a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    // Is a leader elected?
    cfg.check_one_leader().await;
    // Followers may learn of the election a little later.
    cfg.sleep_ms(50).await;
    let term1 = cfg.check_terms();
    sim.check(term1 >= 1, format!("term is {term1}, but should be at least 1"));
    // Do leader and term stay the same?
    tokio::time::sleep(2 * ELECTION_TIMEOUT).await;
    let term2 = cfg.check_terms();
    let warning = "warning: term changed even though there were no failures";
    // There should still be a leader.
    cfg.check_one_leader().await;
    cfg.end(if term1 == term2 { "" } else { warning });
}

/// Goal: a disconnected leader is replaced, and no leader is elected without a quorum.
/// Method: the test disconnects and reconnects leaders.
pub(crate) async fn re_election_2a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let leader1 = cfg.check_one_leader().await;
    // If the leader disconnects, a new one should be elected.
    cfg.disconnect(leader1);
    cfg.check_one_leader().await;
    // If the old leader rejoins, that should not disturb the new one.
    cfg.connect(leader1);
    let leader2 = cfg.check_one_leader().await;
    // Without a quorum, no new leader should be elected.
    cfg.disconnect(leader2);
    cfg.disconnect(leader2 + 1);
    tokio::time::sleep(2 * ELECTION_TIMEOUT).await;
    cfg.check_no_leader();
    // If a quorum arises, it should elect a leader.
    cfg.connect(leader2 + 1);
    cfg.check_one_leader().await;
    // The return of the last node should not prevent a leader from existing.
    cfg.connect(leader2);
    cfg.check_one_leader().await;
    cfg.end("");
}

/// Goal: elections succeed while up to three of seven servers come and go.
/// Method: each of nine rounds disconnects three random servers, which may coincide.
pub(crate) async fn many_elections_2a(sim: Sim) {
    let servers = 7;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    let _judging = sim.judge_rule();
    cfg.check_one_leader().await;
    for _ in 1..10 {
        let away: Vec<_> = (0..3).map(|_| cfg.random_below(servers as u64) as usize).collect();
        away.iter().for_each(|&i| cfg.disconnect(i));
        // Either the leader is still alive, or the remaining four should elect a new one.
        cfg.check_one_leader().await;
        away.iter().for_each(|&i| cfg.connect(i));
    }
    cfg.check_one_leader().await;
    cfg.end("");
}
