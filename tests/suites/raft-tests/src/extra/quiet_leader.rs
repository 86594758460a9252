//! An extra test of an idle group.

use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::harness::{Config, Settings};

pub(super) const CASES: &[Case] = cases! {
    "2A" Extra "TestQuietLeader2A" idle_leader_keeps_its_role_2a "Test (2A): the leader keeps its role while nothing fails";
};

/// Goal: a leader keeps its role as long as nothing fails. The official test only warns about this.
/// Method: after an election, the group is idle on a reliable network. Every server must stay in
/// the leader's term for ten seconds.
/// Error: heartbeats without entries do not reset the election timer, or a server that voted for
/// another candidate rejects the leader of that term.
async fn idle_leader_keeps_its_role_2a(sim: Sim) {
    let servers = 5;
    let cfg = Config::new(&sim, Settings::new(servers, Reliable)).begin_with_test_title();
    let all: Vec<usize> = (0..servers).collect();
    cfg.wait_for_leader_among(&all).await;
    // Two servers may have started an election at first. After this pause the later one has won,
    // and all servers know it.
    cfg.sleep_ms(2000).await;
    let (leader, term) = cfg.wait_for_leader_among(&all).await;
    for tenth in 1..=100 {
        cfg.sleep_ms(100).await;
        for i in 0..servers {
            let (now, leads) = cfg.running_raft(i).get_state();
            let message = format!(
                "server {leader} led term {term} and nothing has failed, but {tenth}00 ms later server {i} is in term {now} (is_leader = {leads})"
            );
            sim.check_rule(now <= term, &message);
            sim.check((now, leads) == (term, i == leader), message);
        }
    }
    cfg.end("");
}
