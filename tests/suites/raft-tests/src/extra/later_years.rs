//! Tests that the course has added since 2022. They are official in 2026. In 2022 they run
//! only by name, because the tests of the rules cover them.

use simulator::{Case, Sim, cases};

use crate::config::{Config, ELECTION_TIMEOUT};

pub(super) const CASES: &[Case] = cases! {
    "2B" Alias "TestFollowerFailure2B" follower_failure_2b "Test (2B): test progressive failure of followers";
    "2B" Alias "TestLeaderFailure2B" leader_failure_2b "Test (2B): test failure of leaders";
};

/// Goal: a leader commits with one follower, and commits nothing without any.
/// Method: the followers are disconnected one after the other.
pub(crate) async fn follower_failure_2b(sim: Sim) {
    let servers = 3;
    let cfg = Config::make(&sim, servers, true, false).begin_with_test_title();
    cfg.one(101, servers, false).await;
    let leader = cfg.check_one_leader().await;
    cfg.disconnect(leader + 1);
    cfg.one(102, servers - 1, false).await;
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    cfg.one(103, servers - 1, false).await;
    let leader = cfg.check_one_leader().await;
    [1, 2].into_iter().for_each(|k| cfg.disconnect(leader + k));
    let (index, term, accepted) = cfg.start_on(leader, 104).expect("the leader is alive");
    sim.check(
        accepted,
        format!(
            "leader rejected Start()\nserver {leader} was the leader, but reports that it is not the leader of its current term {term}"
        ),
    );
    sim.check(index == 4, format!("expected index 4, got {index}"));
    check_index_is_not_committed(&cfg, index).await;
    cfg.end("");
}

/// Goal: two servers continue without their leader, and a single server commits nothing.
/// Method: two successive leaders are disconnected.
pub(crate) async fn leader_failure_2b(sim: Sim) {
    let servers = 3;
    let cfg = Config::make(&sim, servers, true, false).begin_with_test_title();
    cfg.one(101, servers, false).await;
    cfg.disconnect(cfg.check_one_leader().await);
    cfg.one(102, servers - 1, false).await;
    tokio::time::sleep(ELECTION_TIMEOUT).await;
    cfg.one(103, servers - 1, false).await;
    cfg.disconnect(cfg.check_one_leader().await);
    for server in 0..servers {
        cfg.start_on(server, 104);
    }
    check_index_is_not_committed(&cfg, 4).await;
    cfg.end("");
}

async fn check_index_is_not_committed(cfg: &Config, index: u64) {
    tokio::time::sleep(2 * ELECTION_TIMEOUT).await;
    let (count, _) = cfg.n_committed(index);
    let details = cfg.lock_delivered_logs().describe_deliveries_at(index);
    cfg.sim().check(
        count == 0,
        format!(
            "{count} committed but no majority\n{details}\n\
             a majority of the servers is disconnected, so no server may deliver index \
             {index}"
        ),
    );
}
