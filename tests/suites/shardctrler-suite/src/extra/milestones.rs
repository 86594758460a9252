//! Small extra tests for the milestones of `make next`. Each needs only the work of its own
//! milestone and the earlier ones.

use clients::expect_completion;
use shardctrler::{Config as ShardConfig, Gid, N_SHARDS};
use simulator::{Case, Sim, cases};

use crate::{
    checks::check_groups_and_balance,
    client::{group, group_with_gid_prefixed_servers},
    config::Config,
};

pub(super) const CASES: &[Case] = cases! {
    "4A" Extra "TestFirstJoin4A" first_join_4a "Test: the first Join creates configuration 1 (4A)";
    "4A" Extra "TestBalance4A" balance_4a "Test: Join and Leave spread the shards evenly (4A)";
};

/// Goal: the first Join creates configuration 1, which gives the group all shards, and leaves
/// configuration 0 unchanged.
/// Method: one group joins, and another clerk queries the newest configuration and both numbers.
async fn first_join_4a(sim: Sim) {
    let cfg = Config::make(&sim, 3, false).begin_with_test_title();
    let groups = group(7, &["a", "b", "c"]);
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    expect_completion(&sim, "the first Join", ck.join(groups.clone())).await;
    let first = ShardConfig { num: 1, shards: [7; N_SHARDS], groups };
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    let check = |query: &str, got: ShardConfig, wanted: &ShardConfig| {
        sim.check(
            got == *wanted,
            format!(
                "after the Join of group 7, {query} should return {wanted:?}, but it returned \
                 {got:?}"
            ),
        );
    };
    let newest = expect_completion(&sim, "a Query", ck.query_newest_config()).await;
    check("Query(NEWEST)", newest, &first);
    for wanted in [ShardConfig::default(), first] {
        let got = expect_completion(&sim, "a Query", ck.query(wanted.num)).await;
        check(&format!("Query({})", wanted.num), got, &wanted);
    }
    cfg.finish_test();
}

/// Goal: after every Join and Leave, each shard belongs to a group, and the groups' numbers of
/// shards differ by at most one.
/// Method: twelve groups join one by one, which is more than there are shards. Then they leave.
/// Error: the shards that remain after an even split all go to one group, or stay unassigned.
async fn balance_4a(sim: Sim) {
    let cfg = Config::make(&sim, 3, false).begin_with_test_title();
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    let gids: Vec<Gid> = (1..=12).collect();
    for (index, &gid) in gids.iter().enumerate() {
        let join = ck.join(group_with_gid_prefixed_servers(gid, &["a"]));
        let config = expect_completion(&sim, &format!("the Join of group {gid}"), join).await;
        check_groups_and_balance(&sim, &gids[..=index], &config);
    }
    for (index, &gid) in gids.iter().enumerate() {
        let leaving = [gid];
        let leave = ck.leave(&leaving);
        let config = expect_completion(&sim, &format!("the Leave of group {gid}"), leave).await;
        check_groups_and_balance(&sim, &gids[index + 1..], &config);
    }
    cfg.finish_test();
}
