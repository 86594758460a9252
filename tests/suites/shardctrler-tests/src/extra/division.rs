//! Extra tests of rebalancing: shards must be divided evenly, with as few moves as possible.

use rand::{RngExt, rngs::SmallRng, seq::IteratorRandom};
use simulator::{Case, Reliability::Reliable, Sim, cases};

use super::{check_balanced_with_fewest_moves, moved_shards};
use crate::{
    common::{Config as ShardConfig, Gid, N_SHARDS, NO_GROUP},
    harness::{
        Client, Config, Groups, Settings, check_groups_and_balance, group_with_gid_prefixed_servers,
    },
};

pub(super) const CASES: &[Case] = cases! {
    "4A" Extra "TestMinimalTransfersStrict4A" minimal_transfers_4a "Test: minimal transfers, checked on the groups that own shards (4A)";
    "4A" Extra "TestFewestMovesStrict4A" fewest_moves_4a "Test: random changes move as few shards as possible (4A)";
    "4A" Extra "TestLastGroupLeavesStrict4A" last_group_leaves_4a "Test: no shard stays with a group that is gone (4A)";
};

/// Goal: joins and leaves move no shard needlessly, as the official checks of minimal transfers are
/// meant to show.
/// Method: the test follows the official steps, but checks the ten groups that own the shards.
/// There are as many of them as there are shards, so no shard needs to move.
/// Error: the shards that remain after an even split go to a single group, or always to the lowest
/// gids.
async fn minimal_transfers_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    let before = ck
        .join((0..10).flat_map(|i| group_with_gid_prefixed_servers(100 + 10 * i, &["a"])).collect())
        .await;
    check_balanced_with_fewest_moves(&sim, &ShardConfig::default(), &before);
    for gid in 11..=15 {
        ck.join(group_with_gid_prefixed_servers(gid, &["a", "b"])).await;
    }
    check_nothing_moved(&sim, &before, &ck.query_newest_config().await, "Join()s");
    for gid in 11..=15 {
        ck.leave(&[gid]).await;
    }
    check_nothing_moved(&sim, &before, &ck.query_newest_config().await, "Leave()s");
    ck.join((11..=15).flat_map(|gid| group_with_gid_prefixed_servers(gid, &["a", "b"])).collect())
        .await;
    check_nothing_moved(&sim, &before, &ck.query_newest_config().await, "Join() of five");
    ck.leave(&[11, 12, 13, 14, 15]).await;
    check_nothing_moved(&sim, &before, &ck.query_newest_config().await, "Leave() of five");
    cfg.check_has_changed(&before);
    cfg.finish_test();
}

#[track_caller]
fn check_nothing_moved(sim: &Sim, before: &ShardConfig, after: &ShardConfig, what: &str) {
    let moved = moved_shards(before, after);
    let seen = format!(
        "non-minimal transfer after {what}: shards {moved:?} moved\n  from {before:?}\n  to   {after:?}"
    );
    sim.check_rule(moved.is_empty(), seen);
}

/// Goal: after any Moves, every Join and Leave balances the shards and moves exactly as many as
/// necessary.
/// Method: the test makes a hundred random changes among twenty groups, and compares the number of
/// moved shards with the minimum.
/// Error: Move rebalances, or the last group keeps its shards after it leaves.
async fn fewest_moves_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    let mut rng = sim.rng("changes");
    let mut before = ck.query_newest_config().await;
    for _ in 0..100 {
        let after = make_random_change(&mut ck, &mut rng, &before).await;
        if after.groups == before.groups {
            let moved = moved_shards(&before, &after);
            sim.check(
                moved.len() <= 1,
                format!(
                    "a Move may move only one shard, but it moved {moved:?}\n  from {before:?}\n  to   {after:?}"
                ),
            );
        } else {
            check_balanced_with_fewest_moves(&sim, &before, &after);
        }
        before = after;
    }
    cfg.check_config_history(before.num).await;
    cfg.check_has_changed(&before);
    cfg.finish_test();
}

/// Adds or removes one to three groups, or moves a shard.
pub async fn make_random_change(
    ck: &mut Client,
    rng: &mut SmallRng,
    before: &ShardConfig,
) -> ShardConfig {
    let absent = (1..=20).filter(|gid| !before.groups.contains_key(gid));
    let present = before.groups.keys().copied();
    match rng.random_range(0..6) {
        0 | 1 if !before.groups.is_empty() => {
            let count = rng.random_range(1..=3);
            ck.leave(&present.sample(rng, count)).await
        }
        2 if !before.groups.is_empty() => {
            let gid = present.choose(rng).expect("at least one group is present");
            ck.move_shard(rng.random_range(0..N_SHARDS), gid).await
        }
        _ if before.groups.len() < 20 => {
            let count = rng.random_range(1..=3);
            let joining = absent.sample(rng, count).into_iter();
            ck.join(
                joining
                    .flat_map(|gid| group_with_gid_prefixed_servers(gid, &["a", "b", "c"]))
                    .collect(),
            )
            .await
        }
        _ => ck.leave(&present.collect::<Vec<_>>()).await,
    }
}

/// Goal: when no group is left, all shards are unassigned, and the next group to join gets them
/// all.
/// Method: the last two groups leave, first one by one and then together.
async fn last_group_leaves_4a(sim: Sim) {
    let cfg = Config::new(&sim, Settings::new(3, Reliable)).begin_with_test_title();
    let mut ck = cfg.make_client(&cfg.all_server_ids());
    for steps in [&[&[1][..], &[2]][..], &[&[1, 2]]] {
        let both: Groups =
            (1..=2).flat_map(|gid| group_with_gid_prefixed_servers(gid, &["a"])).collect();
        ck.join(both).await;
        for &gids in steps {
            let gids: &[Gid] = gids;
            ck.leave(gids).await;
        }
        let empty = ck.query_newest_config().await;
        check_groups_and_balance(&sim, &[], &empty);
        sim.check_rule(
            empty.shards == [NO_GROUP; N_SHARDS],
            format!("all groups have left, but shards are still assigned: {:?}", empty.shards),
        );
        let alone = ck.join(group_with_gid_prefixed_servers(3, &["a"])).await;
        check_groups_and_balance(&sim, &[3], &alone);
        ck.leave(&[3]).await;
    }
    cfg.check_config_history(ck.query_newest_config().await.num).await;
    cfg.finish_test();
}
