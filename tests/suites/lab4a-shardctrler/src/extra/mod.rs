//! Extra tests: what the official ones seem to check, but let through. They are ours, not the course's.

mod division;
mod faults;
mod history;
mod preempted;
mod random_faults;
mod requests;

use std::cmp::Reverse;

use shardctrler::{Config as ShardConfig, Gid, N_SHARDS};
use simulator::{Case, Sim, cases};

#[cfg(feature = "inside")]
pub(super) use self::division::random_change;

#[cfg(feature = "inside")]
use super::inside::{lagging_server_4a, refusals_4a};
use super::{checks::check, interface::NO_GROUP};

pub(super) fn cases() -> Vec<Case> {
    [
        division::CASES,
        requests::CASES,
        OF_THE_REFERENCE,
        history::CASES,
        faults::CASES,
        preempted::CASES,
        random_faults::CASES,
    ]
    .concat()
}

/// Tests of what the course does not ask for.
const OF_THE_REFERENCE: &[Case] = cases! {
    "4A" Extra "TestRefusalsStrict4A" refusals_4a "Test: bad arguments change nothing (4A)";
    "4A" Extra "TestLaggingServerStrict4A" lagging_server_4a "Test: a lagging server gets all configurations in a snapshot (4A)";
};

#[cfg(not(feature = "inside"))]
use self::{skipped as lagging_server_4a, skipped as refusals_4a};

/// What takes the place of each.
#[cfg(not(feature = "inside"))]
async fn skipped(sim: Sim) {
    sim.skip("the course does not ask for this, and here is another solution than the reference");
}

/// `after` divides the shards evenly among its groups, and no division that does could be reached from `before` by moving fewer.
#[track_caller]
pub(super) fn check_division(sim: &Sim, before: &ShardConfig, after: &ShardConfig) {
    let groups: Vec<Gid> = after.groups.keys().copied().collect();
    check(sim, &groups, after);
    let (moved, fewest) = (moved(before, after).len(), fewest_moves(before, &groups));
    let seen = format!("{moved} shards moved where {fewest} suffice\n  from {before:?}\n  to   {after:?}");
    sim.check(moved == fewest, seen);
}

/// The shards that have changed hands.
fn moved(before: &ShardConfig, after: &ShardConfig) -> Vec<usize> {
    (0..N_SHARDS).filter(|&shard| before.shards[shard] != after.shards[shard]).collect()
}

/// How many shards must move until `groups` have them evenly: those that nobody of them has, and what each has above its due.
/// The groups with most shards are the ones that may keep one more.
fn fewest_moves(before: &ShardConfig, groups: &[Gid]) -> usize {
    if groups.is_empty() {
        return before.shards.iter().filter(|&&gid| gid != NO_GROUP).count();
    }
    let count = |gid: &Gid| before.shards.iter().filter(|&owner| owner == gid).count();
    let mut counts: Vec<usize> = groups.iter().map(count).collect();
    counts.sort_unstable_by_key(|&count| Reverse(count));
    // Dealt out one by one, the first ones get the odd shards.
    let due = |place: usize| (place..N_SHARDS).step_by(groups.len()).count();
    let surplus: usize =
        counts.iter().enumerate().map(|(place, &count)| count.saturating_sub(due(place))).sum();
    N_SHARDS - counts.iter().sum::<usize>() + surplus
}
