//! `TestMulti`, which changes several groups at a time. Its five sections share one cluster.
//!
//! Ports this test from `src/shardctrler/test_test.go` of Spring 2022.

use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::{
    common::{Config as ShardConfig, Gid},
    harness::{
        Client, Config, Groups, Settings, check_groups_1_to_10_gained_no_shards,
        check_groups_and_balance, check_same_config, check_servers, group,
        group_with_gid_prefixed_servers,
    },
};

pub(super) const CASES: &[Case] = cases! {
    "4A" Official "TestMulti" multi "Test: Multi-group join/leave";
};

/// The number of concurrent clerks, which is also the number of groups that remain afterwards.
const CLERK_COUNT: u64 = 10;

/// Goal: configurations change correctly when several groups join or leave at once.
/// Method: the test has five sections, each with its own goal.
async fn multi(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable));
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    check_joins_and_leaves(&cfg, &mut ck).await;
    let groups = concurrent_leave_join(&cfg).await;
    check_groups_and_balance(&sim, &groups, &ck.query_newest_config().await);
    cfg.end_section();
    let joined = check_minimal_transfers_after_joins(&cfg, &mut ck).await;
    check_minimal_transfers_after_leaves(&cfg, &mut ck, &joined).await;
    same_config_on_servers(&cfg, &mut ck).await;
    cfg.cleanup();
}

/// Goal: several groups can join or leave in one change.
/// Method: two groups join, and then a third. Two leave, and then the last.
async fn check_joins_and_leaves(cfg: &Config, ck: &mut Client) {
    cfg.begin(cfg.sim().title());
    ck.query_newest_config().await;
    check_groups_and_balance(cfg.sim(), &[], &ck.query_newest_config().await);
    ck.join(merge_groups([group(1, &["x", "y", "z"]), group(2, &["a", "b", "c"])])).await;
    check_groups_and_balance(cfg.sim(), &[1, 2], &ck.query_newest_config().await);
    ck.query_newest_config().await;
    ck.join(group(3, &["j", "k", "l"])).await;
    check_groups_and_balance(cfg.sim(), &[1, 2, 3], &ck.query_newest_config().await);
    ck.query_newest_config().await;
    let config = ck.query_newest_config().await;
    check_servers(cfg.sim(), &config, 1, &["x", "y", "z"]);
    check_servers(cfg.sim(), &config, 2, &["a", "b", "c"]);
    check_servers(cfg.sim(), &config, 3, &["j", "k", "l"]);
    ck.leave(&[1, 3]).await;
    check_groups_and_balance(cfg.sim(), &[2], &ck.query_newest_config().await);
    ck.query_newest_config().await;
    check_servers(cfg.sim(), &ck.query_newest_config().await, 2, &["a", "b", "c"]);
    ck.leave(&[2]).await;
    cfg.end_section();
}

/// Goal: concurrent changes of several groups, with up to thirty groups at once, are neither lost
/// nor applied twice.
/// Method: each of ten clerks adds three groups and removes two. Returns the remaining groups.
async fn concurrent_leave_join(cfg: &Config) -> Vec<Gid> {
    cfg.begin("Test: Concurrent multi leave/join");
    let groups: Vec<Gid> = (0..CLERK_COUNT).map(|i| 1000 + i).collect();
    let clerks = groups.iter().map(|&gid| {
        let cfg = cfg.clone();
        tokio::spawn(async move {
            cfg.sim().yield_randomly().await;
            let mut ck = cfg.make_client(&cfg.all_server_ids());
            let three = [(gid, &["a", "b", "c"][..]), (gid + 1000, &["a"]), (gid + 2000, &["a"])];
            ck.join(merge_groups(
                three.map(|(gid, endings)| group_with_gid_prefixed_servers(gid, endings)),
            ))
            .await;
            ck.leave(&[gid + 1000, gid + 2000]).await;
        })
    });
    for clerk in futures::future::join_all(clerks).await {
        clerk.expect("the clerk does not panic");
    }
    groups
}

/// Goal: no shard moves between groups that stay. Method: see
/// `check_groups_1_to_10_gained_no_shards`.
async fn check_minimal_transfers_after_joins(cfg: &Config, ck: &mut Client) -> ShardConfig {
    cfg.begin("Test: Minimal transfers after multijoins");
    let before = ck.query_newest_config().await;
    ck.join(merge_groups((11..=15).map(|gid| group_with_gid_prefixed_servers(gid, &["a", "b"]))))
        .await;
    let after = ck.query_newest_config().await;
    check_groups_1_to_10_gained_no_shards(
        cfg.sim(),
        &before,
        &after,
        "non-minimal transfer after Join()s",
    );
    cfg.end_section();
    after
}

/// Like `check_minimal_transfers_after_joins`, but for groups that leave.
async fn check_minimal_transfers_after_leaves(cfg: &Config, ck: &mut Client, before: &ShardConfig) {
    cfg.begin("Test: Minimal transfers after multileaves");
    ck.leave(&[11, 12, 13, 14, 15]).await;
    let after = ck.query_newest_config().await;
    check_groups_1_to_10_gained_no_shards(
        cfg.sim(),
        &after,
        before,
        "non-minimal transfer after Leave()s",
    );
    cfg.end_section();
}

/// Goal: different servers report the same configuration.
/// Method: the leader is shut down for good, and the next leader is queried.
async fn same_config_on_servers(cfg: &Config, ck: &mut Client) {
    cfg.begin("Test: Check Same config on servers");
    let leader = cfg.leader().unwrap_or_else(|| cfg.sim().fail("Leader not found"));
    let config = ck.query_newest_config().await;
    cfg.shutdown_server(leader);
    // The original test means to wait for a new leader, but it checks only once. It continues if
    // there is no leader, and otherwise sleeps for two seconds and fails. So it requires that no
    // other server claims to lead at the moment the leader is shut down. This test requires the
    // same, without the sleep. The following Query waits for the new leader.
    cfg.sim().check(cfg.leader().is_none(), "Leader not found");
    check_same_config(cfg.sim(), &config, &ck.query_newest_config().await);
    cfg.end_section();
}

/// Merges several groups into the argument of one call.
fn merge_groups(groups: impl IntoIterator<Item = Groups>) -> Groups {
    groups.into_iter().flatten().collect()
}
