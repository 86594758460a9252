//! Extra tests of the effect of each request.

use simulator::{Case, Reliability::Reliable, Sim, cases};

use super::check_balanced_with_fewest_moves;
use crate::{
    common::{Config as ShardConfig, NEWEST},
    harness::{Config, Settings, check_same_config, check_servers, group},
};

pub(super) const CASES: &[Case] = cases! {
    "4A" Extra "TestNumbersStrict4A" config_numbers_4a "Test: each change creates one configuration, and each can be queried (4A)";
    "4A" Extra "TestReusedGidStrict4A" reused_gid_4a "Test: a gid is used again (4A)";
};

/// Goal: every Join, Leave and Move creates exactly one configuration, even a Move to the current
/// owner. A Query returns the old configuration for an old number, and the newest for a number that
/// is too large. A Move changes one shard, and the next Join rebalances them all.
/// Method: the test makes each kind of change, and then queries every number.
async fn config_numbers_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    let mut all = vec![ShardConfig::default()];
    all.push(ck.join(group(1, &["x"])).await);
    all.push(ck.join(group(2, &["a"])).await);
    for shard in 0..4 {
        all.push(ck.move_shard(shard, 1).await);
    }
    all.push(ck.move_shard(0, 1).await);
    let before = ck.query_newest_config().await;
    sim.check(
        before.shards[..4] == [1; 4],
        format!("shards 0 to 3 were moved to group 1, but the configuration is {before:?}"),
    );
    all.push(ck.join(group(3, &["d"])).await);
    check_balanced_with_fewest_moves(&sim, &before, &ck.query_newest_config().await);
    all.push(ck.leave(&[1]).await);
    for (num, wanted) in (0..).zip(&all) {
        sim.check_rule(
            wanted.num == num,
            format!("change {num} made configuration {}", wanted.num),
        );
        check_same_config(&sim, wanted, &ck.query(num).await);
    }
    let newest = &all[all.len() - 1];
    for too_large in [newest.num + 1, newest.num + 1000, NEWEST - 1, NEWEST] {
        let answer = ck.query(too_large).await;
        let _judging = sim.judge_other_rule("ctrler-query-by-number");
        let (got, wanted) = (answer.num, newest.num);
        sim.check(
            got == wanted,
            format!("Query({too_large}) returned configuration {got}, not the newest, {wanted}"),
        );
        check_same_config(&sim, newest, &answer);
    }
    cfg.check_config_history(newest.num).await;
    cfg.finish_test();
}

/// Goal: a group that has left may rejoin with other servers, and the old configurations still list
/// its old servers.
/// Method: one group joins and leaves three times.
async fn reused_gid_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    let incarnations = [["a", "b"], ["c", "d"], ["b", "a"]];
    let mut joined = Vec::new();
    for servers in &incarnations {
        joined.push(ck.join(group(7, servers)).await.num);
        ck.leave(&[7]).await;
    }
    for (num, servers) in joined.iter().zip(&incarnations) {
        let config = ck.query(*num).await;
        check_servers(&sim, &config, 7, servers);
        sim.check_rule(
            config.shards == [7; crate::common::N_SHARDS],
            format!("every shard should belong to group 7, which was the only group: {config:?}"),
        );
    }
    cfg.check_config_history(ck.query_newest_config().await.num).await;
    cfg.finish_test();
}
