//! Extra tests for bugs that the official tests seem to cover but miss. They are not part of the
//! course.

mod division;
mod faults;
mod history;
mod preempted;
mod random_faults;
mod requests;
mod rules;

use std::cmp::Reverse;

use simulator::{Case, Sim};

pub use self::division::make_random_change;

use crate::{
    common::{Config as ShardConfig, Gid, N_SHARDS, NO_GROUP},
    harness::check_groups_and_balance,
};

pub(super) fn cases() -> Vec<Case> {
    [
        rules::configurations::CASES,
        division::CASES,
        requests::CASES,
        history::CASES,
        faults::CASES,
        preempted::CASES,
        random_faults::CASES,
    ]
    .concat()
}

/// Checks that `after` divides the shards evenly among its groups, and that no even division could
/// be reached from `before` with fewer moves.
#[track_caller]
pub fn check_balanced_with_fewest_moves(sim: &Sim, before: &ShardConfig, after: &ShardConfig) {
    let groups: Vec<Gid> = after.groups.keys().copied().collect();
    check_groups_and_balance(sim, &groups, after);
    let (moved, fewest) = (moved_shards(before, after).len(), fewest_moves(before, &groups));
    let seen =
        format!("{moved} shards moved where {fewest} suffice\n  from {before:?}\n  to   {after:?}");
    let _judging = sim.judge_other_rule("ctrler-fewest-moves");
    sim.check(moved == fewest, seen);
}

/// Returns the shards whose owner has changed.
fn moved_shards(before: &ShardConfig, after: &ShardConfig) -> Vec<usize> {
    (0..N_SHARDS).filter(|&shard| before.shards[shard] != after.shards[shard]).collect()
}

/// Returns how many shards must move to divide them evenly among `groups`: those that none of the
/// groups owns, plus each group's surplus over its share. The groups with the most shards get the
/// larger shares.
fn fewest_moves(before: &ShardConfig, groups: &[Gid]) -> usize {
    if groups.is_empty() {
        return before.shards.iter().filter(|&&gid| gid != NO_GROUP).count();
    }
    let count = |gid: &Gid| before.shards.iter().filter(|&owner| owner == gid).count();
    let mut counts: Vec<usize> = groups.iter().map(count).collect();
    counts.sort_unstable_by_key(|&count| Reverse(count));
    // Deal the shards out one by one, so that the first groups get the remainder.
    let due = |place: usize| (place..N_SHARDS).step_by(groups.len()).count();
    let surplus: usize =
        counts.iter().enumerate().map(|(place, &count)| count.saturating_sub(due(place))).sum();
    N_SHARDS - counts.iter().sum::<usize>() + surplus
}
