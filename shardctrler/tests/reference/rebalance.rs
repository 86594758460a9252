//! Compares `rebalance` with a brute-force optimum on small cases, and checks it over long random
//! histories.

use std::collections::BTreeSet;

use proptest::{collection::btree_set, prelude::*, sample::select};
use shardctrler::{Gid, N_SHARDS, NO_GROUP, rebalance};

/// The group that owns each shard.
type ShardOwners = [Gid; N_SHARDS];

/// Returns the number of shards that each of `groups` owns.
fn shards_per_group(shards: &ShardOwners, groups: &[Gid]) -> Vec<usize> {
    groups.iter().map(|gid| shards.iter().filter(|&owner| owner == gid).count()).collect()
}

/// Returns the number of shards whose owner has changed.
fn count_moved_shards(before: &ShardOwners, after: &ShardOwners) -> usize {
    before.iter().zip(after).filter(|(before, after)| before != after).count()
}

/// Returns the fewest moves that give an even assignment, by trying every choice of the groups that
/// get an extra shard.
///
/// Once the quotas are fixed, each group keeps its shards up to its quota, and all other shards
/// move.
fn fewest_moves_over_all_quotas(before: &ShardOwners, groups: &[Gid]) -> usize {
    if groups.is_empty() {
        return before.iter().filter(|&&gid| gid != NO_GROUP).count();
    }
    let (quota, larger) = (N_SHARDS / groups.len(), (N_SHARDS % groups.len()) as u32);
    let counts = shards_per_group(before, groups);
    let kept = |choice: u32| -> usize {
        let quota = |position: usize| quota + (choice >> position & 1) as usize;
        counts.iter().enumerate().map(|(position, &count)| count.min(quota(position))).sum()
    };
    let choices = (0..1_u32 << groups.len()).filter(|choice| choice.count_ones() == larger);
    N_SHARDS - choices.map(kept).max().expect("there is a choice")
}

/// Rebalances, and checks that the result is even, uses only `groups`, and takes `fewest` moves.
fn rebalance_and_check(before: &ShardOwners, groups: &[Gid], fewest: usize) -> ShardOwners {
    let mut after = *before;
    rebalance(&mut after, groups);
    if groups.is_empty() {
        assert_eq!(after, [NO_GROUP; N_SHARDS]);
    } else {
        let counts = shards_per_group(&after, groups);
        assert_eq!(counts.iter().sum::<usize>(), N_SHARDS, "{before:?} to {groups:?}: {after:?}");
        let (most, least) = (counts.iter().max(), counts.iter().min());
        assert!(
            most <= least.map(|least| least + 1).as_ref(),
            "{before:?} to {groups:?}: {after:?}"
        );
    }
    assert_eq!(count_moved_shards(before, &after), fewest, "{before:?} to {groups:?}: {after:?}");
    let mut again = after;
    rebalance(&mut again, groups);
    assert_eq!(again, after, "an even assignment must not change");
    after
}

/// Returns the fewest moves that give an even assignment, by listing every assignment of shards to
/// groups. It is used to check `fewest_moves_over_all_quotas`.
fn fewest_moves_over_all_assignments(before: &ShardOwners, groups: &[Gid]) -> usize {
    let base = groups.len();
    let mut fewest = N_SHARDS;
    for mut code in 0..base.pow(N_SHARDS as u32) {
        let mut after = [NO_GROUP; N_SHARDS];
        for owner in &mut after {
            *owner = groups[code % base];
            code /= base;
        }
        let counts = shards_per_group(&after, groups);
        if counts.iter().max() <= counts.iter().min().map(|least| least + 1).as_ref() {
            fewest = fewest.min(count_moved_shards(before, &after));
        }
    }
    fewest
}

#[test]
fn both_searches_for_the_fewest_moves_give_the_same_result() {
    let before = [
        [NO_GROUP; N_SHARDS],
        [1; N_SHARDS],
        [1, 1, 1, 1, 1, 1, 1, 2, 9, 0],
        [3, 3, 3, 3, 2, 2, 2, 2, 2, 2],
    ];
    for before in &before {
        for groups in [&[1][..], &[1, 2], &[2, 3], &[1, 2, 3]] {
            let fewest = fewest_moves_over_all_assignments(before, groups);
            assert_eq!(
                fewest_moves_over_all_quotas(before, groups),
                fewest,
                "{before:?} to {groups:?}"
            );
        }
    }
}

/// Starts from every distribution of the ten shards among four groups and "no owner", ignoring the
/// order of the shards. Rebalances each distribution for every subset of six groups: those four and
/// two new ones.
#[test]
fn rebalancing_moves_the_fewest_shards_in_all_small_cases() {
    let mut cases = 0;
    for unowned in 0..=N_SHARDS {
        for of_1 in 0..=N_SHARDS - unowned {
            for of_2 in 0..=N_SHARDS - unowned - of_1 {
                for of_3 in 0..=N_SHARDS - unowned - of_1 - of_2 {
                    cases +=
                        check_all_subsets(&assignment_with_counts([unowned, of_1, of_2, of_3]));
                }
            }
        }
    }
    assert_eq!(cases, 1001 * 64);
}

/// Assigns `counts[gid]` shards to each gid from 0 (no owner) to 3, and the rest to group 4.
fn assignment_with_counts(counts: [usize; 4]) -> ShardOwners {
    let mut shards = [4; N_SHARDS];
    let owners = (0..).zip(counts).flat_map(|(gid, count)| std::iter::repeat_n(gid, count));
    shards.iter_mut().zip(owners).for_each(|(shard, gid)| *shard = gid);
    shards
}

/// Checks the rebalancing of `before` for every subset of groups 1 to 6, and returns the number of
/// subsets.
fn check_all_subsets(before: &ShardOwners) -> usize {
    for chosen in 0..64 {
        let groups: Vec<Gid> = (1..=6).filter(|gid| chosen >> (gid - 1) & 1 == 1).collect();
        rebalance_and_check(before, &groups, fewest_moves_over_all_quotas(before, &groups));
    }
    64
}

/// One change of the set of groups, or a Move.
#[derive(Clone, Debug)]
enum ConfigChange {
    Join(BTreeSet<Gid>),
    Leave(BTreeSet<Gid>),
    Move(usize, Gid),
}

fn random_change() -> impl Strategy<Value = ConfigChange> {
    let gids = || btree_set(1..=20_u64, 1..4);
    prop_oneof![
        3 => gids().prop_map(ConfigChange::Join),
        3 => gids().prop_map(ConfigChange::Leave),
        1 => (0..N_SHARDS, 1..=20_u64).prop_map(|(shard, gid)| ConfigChange::Move(shard, gid)),
    ]
}

/// Returns the fewest moves by formula: the larger quotas go to the groups that own the most
/// shards.
fn fewest_moves(before: &ShardOwners, groups: &[Gid]) -> usize {
    if groups.is_empty() {
        return before.iter().filter(|&&gid| gid != NO_GROUP).count();
    }
    let mut counts = shards_per_group(before, groups);
    counts.sort_unstable_by(|a, b| b.cmp(a));
    let quota =
        |position: usize| N_SHARDS / groups.len() + usize::from(position < N_SHARDS % groups.len());
    N_SHARDS
        - counts
            .iter()
            .enumerate()
            .map(|(position, &count)| count.min(quota(position)))
            .sum::<usize>()
}

/// Applies a history to an empty controller, checks every step, and returns the final assignment.
fn apply_changes_and_check(changes: &[ConfigChange]) -> ShardOwners {
    let (mut groups, mut shards) = (BTreeSet::new(), [NO_GROUP; N_SHARDS]);
    for change in changes {
        match change {
            ConfigChange::Join(gids) => groups.extend(gids),
            ConfigChange::Leave(gids) => groups.retain(|gid| !gids.contains(gid)),
            ConfigChange::Move(shard, gid) => {
                if groups.contains(gid) {
                    shards[*shard] = *gid;
                }
                continue;
            }
        }
        let groups: Vec<Gid> = groups.iter().copied().collect();
        shards = rebalance_and_check(&shards, &groups, fewest_moves(&shards, &groups));
    }
    shards
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(10_000) })]

    /// Checks ten thousand random histories, each with up to twenty changes.
    #[test]
    fn every_rebalance_spreads_the_shards_evenly_with_the_fewest_moves(changes in proptest::collection::vec(random_change(), 1..=20)) {
        prop_assert_eq!(apply_changes_and_check(&changes), apply_changes_and_check(&changes));
    }

    /// The order in which the groups are listed must not affect the result.
    #[test]
    fn the_order_of_the_groups_does_not_matter(
        before in proptest::array::uniform10(0..=6_u64),
        groups in Just((1..=6).collect::<Vec<Gid>>()).prop_shuffle(),
        count in select(vec![1_usize, 2, 3, 4, 5, 6]),
    ) {
        let mut sorted = groups[..count].to_vec();
        sorted.sort_unstable();
        let (mut one, mut other) = (before, before);
        rebalance(&mut one, &groups[..count]);
        rebalance(&mut other, &sorted);
        prop_assert_eq!(one, other);
    }
}
