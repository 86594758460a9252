//! `TestBasic`, which changes one group at a time. Its six sections share one cluster.
//!
//! Ports this test from `src/shardctrler/test_test.go` of Spring 2022.

use simulator::{Case, Reliability::Reliable, Sim, cases};

use crate::{
    common::{Config as ShardConfig, Gid, N_SHARDS},
    harness::{
        Client, Config, Settings, check_groups_1_to_10_gained_no_shards, check_groups_and_balance,
        check_same_config, check_servers, group, group_with_gid_prefixed_servers,
    },
};

pub(super) const CASES: &[Case] = cases! {
    "4A" Official "TestBasic" basic "Test: Basic leave/join";
};

/// The number of concurrent clerks, which is also the number of groups that remain afterwards.
const CLERK_COUNT: u64 = 10;

/// Goal: configurations change correctly when one group joins or leaves at a time.
/// Method: the test has six sections, each with its own goal.
async fn basic(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable));
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    let seen = check_joins_and_leaves(&cfg, &mut ck).await;
    check_historical_queries(&cfg, &mut ck, &seen).await;
    check_shard_moves(&cfg, &mut ck).await;
    let groups = concurrent_leave_join(&cfg).await;
    check_groups_and_balance(&sim, &groups, &ck.query_newest_config().await);
    cfg.end_section();
    let joined = check_minimal_transfers_after_joins(&cfg, &mut ck).await;
    check_minimal_transfers_after_leaves(&cfg, &mut ck, &joined).await;
    cfg.cleanup();
}

/// Goal: shards are assigned to the existing groups, and a Query sees every completed change.
/// Method: two groups join, and both leave. Returns the configurations seen.
async fn check_joins_and_leaves(cfg: &Config, ck: &mut Client) -> [ShardConfig; 6] {
    cfg.begin(cfg.sim().title());
    // `seen[3]` is never set, as in the original test. It keeps the number 0, so the later
    // comparison with Query(0) verifies configuration 0.
    let mut seen: [ShardConfig; 6] = Default::default();
    seen[0] = ck.query_newest_config().await;
    check_groups_and_balance(cfg.sim(), &[], &ck.query_newest_config().await);
    ck.join(group(1, &["x", "y", "z"])).await;
    check_groups_and_balance(cfg.sim(), &[1], &ck.query_newest_config().await);
    seen[1] = ck.query_newest_config().await;
    ck.join(group(2, &["a", "b", "c"])).await;
    check_groups_and_balance(cfg.sim(), &[1, 2], &ck.query_newest_config().await);
    seen[2] = ck.query_newest_config().await;
    let config = ck.query_newest_config().await;
    check_servers(cfg.sim(), &config, 1, &["x", "y", "z"]);
    check_servers(cfg.sim(), &config, 2, &["a", "b", "c"]);
    ck.leave(&[1]).await;
    check_groups_and_balance(cfg.sim(), &[2], &ck.query_newest_config().await);
    seen[4] = ck.query_newest_config().await;
    ck.leave(&[2]).await;
    seen[5] = ck.query_newest_config().await;
    cfg.end_section();
    seen
}

/// Goal: every server keeps old configurations unchanged, even across a crash.
/// Method: each server in turn is down while the old configurations are queried.
async fn check_historical_queries(cfg: &Config, ck: &mut Client, seen: &[ShardConfig]) {
    cfg.begin("Test: Historical queries");
    for s in cfg.all_server_ids() {
        cfg.shutdown_server(s);
        for config in seen {
            check_same_config(cfg.sim(), &ck.query(config.num).await, config);
        }
        cfg.start_server(s);
        cfg.connect_all();
    }
    cfg.end_section();
}

/// Goal: Move assigns a shard to a group and creates a configuration, and nothing undoes it before
/// the next Join or Leave.
/// Method: five shards are moved to each of two groups.
async fn check_shard_moves(cfg: &Config, ck: &mut Client) {
    /// The two groups to which the shards are moved.
    const TARGET_GIDS: [Gid; 2] = [503, 504];
    cfg.begin("Test: Move");
    ck.join(group(TARGET_GIDS[0], &["3a", "3b", "3c"])).await;
    ck.join(group(TARGET_GIDS[1], &["4a", "4b", "4c"])).await;
    let target = |shard| TARGET_GIDS[usize::from(shard >= N_SHARDS / 2)];
    for shard in 0..N_SHARDS {
        let before = ck.query_newest_config().await;
        ck.move_shard(shard, target(shard)).await;
        if before.shards[shard] != target(shard) {
            let num = ck.query_newest_config().await.num;
            cfg.sim().check(num > before.num, "Move should increase Config.Num");
        }
    }
    let config = ck.query_newest_config().await;
    for (shard, &gid) in config.shards.iter().enumerate() {
        let wanted = target(shard);
        cfg.sim().check(
            gid == wanted,
            format!(
                "expected shard {shard} on gid {wanted} actually {gid}\n\
                 shard {shard} was moved to group {wanted}, but the configuration assigns it \
                 to group {gid}"
            ),
        );
    }
    ck.leave(&[TARGET_GIDS[0]]).await;
    ck.leave(&[TARGET_GIDS[1]]).await;
    cfg.end_section();
}

/// Goal: concurrent changes are neither lost nor applied twice.
/// Method: each of ten clerks adds two groups and removes one. Returns the remaining groups.
async fn concurrent_leave_join(cfg: &Config) -> Vec<Gid> {
    cfg.begin("Test: Concurrent leave/join");
    let groups: Vec<Gid> = (0..CLERK_COUNT).map(|i| 100 + 10 * i).collect();
    let clerks = groups.iter().map(|&gid| {
        let cfg = cfg.clone();
        tokio::spawn(async move {
            cfg.sim().yield_randomly().await;
            let mut ck = cfg.make_client(&cfg.all_server_ids());
            ck.join(group(gid + 1000, &[&format!("s{gid}a")])).await;
            ck.join(group(gid, &[&format!("s{gid}b")])).await;
            ck.leave(&[gid + 1000]).await;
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
    cfg.begin("Test: Minimal transfers after joins");
    let before = ck.query_newest_config().await;
    for gid in 11..=15 {
        // The third name repeats the second, as in the course's test.
        ck.join(group_with_gid_prefixed_servers(gid, &["a", "b", "b"])).await;
    }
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
    cfg.begin("Test: Minimal transfers after leaves");
    for gid in 11..=15 {
        ck.leave(&[gid]).await;
    }
    let after = ck.query_newest_config().await;
    // The original test swaps the two configurations here, so it checks that a group that had a
    // shard before the Leaves still has it.
    check_groups_1_to_10_gained_no_shards(
        cfg.sim(),
        &after,
        before,
        "non-minimal transfer after Leave()s",
    );
    cfg.end_section();
}
