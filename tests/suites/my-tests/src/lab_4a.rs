//! Lab 4A: leaders that crash.

use shardctrler_suite::{
    Config, Settings, check_groups_and_balance, group_with_gid_prefixed_servers,
};
use simulator::{Case, Reliability::Reliable, Sim, cases};

pub(crate) const CASES: &[Case] = cases! {
    "4A" Extra "TestMine4A" mine_4a "Test: every configuration change survives a crash of the leader";
};

/// Goal: an acknowledged change survives the crash of its leader, and the shards stay balanced.
/// Method: the leader crashes after every Join, and the others are queried. Finally the servers are
/// compared.
async fn mine_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut clerk = cfg.make_client(&cfg.all_server_ids());
    let mut groups = Vec::new();
    for gid in 1..=6 {
        let joined = clerk.join(group_with_gid_prefixed_servers(gid, &["a", "b", "c"])).await;
        groups.push(gid);
        let leader = cfg.leader();
        leader.into_iter().for_each(|i| cfg.shutdown_server(i));
        let newest = clerk.query_newest_config().await;
        check_groups_and_balance(&sim, &groups, &newest);
        sim.check(
            newest == joined,
            format!("Join created {joined:?}, but Query returns {newest:?}"),
        );
        leader.into_iter().for_each(|i| cfg.start_server(i));
        cfg.connect_all();
    }
    cfg.check_config_history(6).await;
    cfg.finish_test();
}
