//! An extra test for times in which nothing happens.

use simulator::{Case, Sim, cases};

use crate::config::Config;

pub(super) const CASES: &[Case] = cases! {
    "2A" Extra "TestQuietLeader2A" quiet_leader_2a "Test (2A): a leader stays while all is well";
};

/// Goal: a leader stays as long as nothing fails; the official test only warns of it. Method: an elected leader, a reliable network, and nothing to do:
/// for ten seconds everybody is in its term. Error: heartbeats without entries do not count; a vote binds against the leader of its term.
async fn quiet_leader_2a(sim: Sim) {
    let servers = 5;
    let cfg = Config::make(&sim, servers, true, false).begun();
    let all: Vec<usize> = (0..servers).collect();
    cfg.require_leader(&all).await;
    // Two may have stood for election at first: the later one has won by now, and been heard of.
    cfg.sleep_ms(2000).await;
    let (leader, term) = cfg.require_leader(&all).await;
    for tenth in 1..=100 {
        cfg.sleep_ms(100).await;
        for i in 0..servers {
            let (now, leads) = cfg.alive(i).get_state();
            let message = format!(
                "server {leader} led term {term}, nothing has failed, and {tenth}00 ms later server {i} is in term {now}, leader: {leads}"
            );
            sim.check((now, leads) == (term, i == leader), message);
        }
    }
    cfg.end("");
}
