//! The unit tests of the milestones, for `rebalance`.

use super::rebalance;
use crate::{Gid, N_SHARDS, NO_GROUP};

/// The owners before a change, the groups after it, and the fewest shards that must move.
type Case = ([Gid; N_SHARDS], &'static [Gid], usize);

/// Cases in which one group joins or leaves a balanced assignment.
const JOINS_AND_LEAVES: &[Case] = &[
    ([NO_GROUP; N_SHARDS], &[1], 10),
    ([7; N_SHARDS], &[7, 20], 5),
    ([2, 2, 2, 2, 2, 3, 3, 3, 3, 3], &[1, 2, 3], 3),
    ([1, 2, 1, 2, 1, 2, 1, 2, 1, 2], &[1, 2, 3], 3),
    ([1, 1, 1, 2, 2, 2, 3, 3, 3, 3], &[1, 2, 3, 4], 2),
    ([1, 1, 1, 2, 2, 2, 3, 3, 3, 3], &[1, 3], 3),
    ([1, 1, 2, 2, 3, 3, 3, 4, 4, 4], &[2, 3, 4], 2),
    ([1, 1, 2, 2, 3, 3, 4, 4, 5, 5], &[1, 2, 3, 4, 5, 6], 1),
    ([1, 2, 3, 4, 5, 5, 6, 6, 7, 7], &[1, 2, 3, 4, 5, 6, 7, 8], 1),
    ([2, 3, 4, 5, 6, 7, 8, 9, 10, 11], &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11], 0),
    ([2, 3, 4, 5, 6, 7, 8, 9, 10, 11], &[1, 2, 3, 4, 6, 7, 8, 9, 10, 11], 1),
];

fn rebalanced(mut shards: [Gid; N_SHARDS], groups: &[Gid]) -> [Gid; N_SHARDS] {
    println!("input: the owners are {shards:?}, and the groups are {groups:?}");
    rebalance(&mut shards, groups);
    shards
}

fn check_balance(&(before, groups, _): &Case) {
    let after = rebalanced(before, groups);
    let is_owned = after.iter().all(|gid| groups.contains(gid));
    assert!(is_owned, "the owners\nexpected: only gids from {groups:?}\nactual: {after:?}");
    let share = |gid| after.iter().filter(|&owner| owner == gid).count();
    let is_even = groups.iter().all(|a| groups.iter().all(|b| share(a) <= share(b) + 1));
    assert!(is_even, "the owners\nexpected: shares that differ by at most one\nactual: {after:?}");
}

fn check_moves(&(before, groups, fewest): &Case) {
    let after = rebalanced(before, groups);
    let moved = before.iter().zip(after).filter(|&(&old, new)| old != new).count();
    assert!(
        moved == fewest,
        "the shards that move\nexpected: {fewest}\nactual: {moved}, in {after:?}"
    );
}

// milestone: 4A join-and-leave-balance-the-shards: rebalance
/// The groups share all shards, and their shard counts differ by at most one.
#[test]
fn the_shares_are_even() {
    JOINS_AND_LEAVES.iter().for_each(check_balance);
}

// milestone: 4A join-and-leave-balance-the-shards: rebalance
/// If there are no groups, no shard has an owner.
#[test]
fn without_groups_no_shard_has_an_owner() {
    assert_eq!(rebalanced([1; N_SHARDS], &[]), [NO_GROUP; N_SHARDS], "the owners");
}

// milestone: 4A join-and-leave-balance-the-shards: rebalance
/// Every server computes the same assignment from the same arguments.
#[test]
fn the_result_depends_only_on_the_arguments() {
    for &(before, groups, _) in JOINS_AND_LEAVES {
        let first = rebalanced(before, groups);
        for _ in 0..8 {
            assert_eq!(rebalanced(before, groups), first, "the owners after an identical call");
        }
    }
}

// milestone: 4A as-few-shards-as-possible-move: rebalance
/// As few shards as possible change their owner.
#[test]
fn the_fewest_shards_move() {
    JOINS_AND_LEAVES.iter().for_each(check_moves);
}

// milestone: 4A each-change-creates-one-configuration: rebalance
/// Shards that Moves have left uneven are balanced again, and as few as possible move.
#[test]
fn an_uneven_assignment_is_balanced() {
    let cases: [Case; 3] = [
        ([2; N_SHARDS], &[1, 2, 3], 6),
        ([1, 2, 2, 3, 3, 3, 3, 3, 3, 3], &[1, 2, 3, 4], 4),
        ([1, 2, 3, 3, 3, 3, 3, 3, 3, 3], &[2, 3], 4),
    ];
    cases.iter().for_each(check_balance);
    cases.iter().for_each(check_moves);
}
