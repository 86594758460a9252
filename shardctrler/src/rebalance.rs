//! Assigns shards to groups as evenly as possible, while moving as few shards as possible.
//!
//! This code is part of the replicated state machine, so every server must compute the same result.

use std::{cmp::Reverse, collections::BTreeMap};

use crate::config::{Gid, N_SHARDS, NO_GROUP};

// lab: 4A
/// Assigns the shards to `groups` so that the shard counts of any two groups differ by at most one,
/// and as few shards as possible move. If there are no groups, no shard has an owner.
///
/// The shards may be spread unevenly before, and some may belong to no group or to one that has
/// left. The result must depend only on the arguments.
pub fn rebalance(shards: &mut [Gid; N_SHARDS], groups: &[Gid]) {
    // Once the quotas are fixed, a shard moves only if its owner has left or is over its quota.
    let mut missing = quotas(shards, groups);
    let mut homeless = Vec::new();
    for (shard, gid) in shards.iter().enumerate() {
        match missing.get_mut(gid) {
            Some(room) if *room > 0 => *room -= 1,
            _ => homeless.push(shard),
        }
    }
    let mut destinations =
        missing.into_iter().flat_map(|(gid, room)| std::iter::repeat_n(gid, room));
    for shard in homeless {
        shards[shard] = destinations.next().unwrap_or(NO_GROUP);
    }
}

// lab: 4A, helper
/// Returns the number of shards that each group should own. With *m* groups, each gets ⌊10/m⌋
/// shards, and 10 mod *m* of them get one more. The larger quotas go to the groups that currently
/// own the most shards, because they would otherwise have to give one more away.
fn quotas(shards: &[Gid; N_SHARDS], groups: &[Gid]) -> BTreeMap<Gid, usize> {
    let mut largest_first: Vec<Gid> = groups.to_vec();
    let count = |gid: Gid| shards.iter().filter(|&&owner| owner == gid).count();
    largest_first.sort_by_key(|&gid| (Reverse(count(gid)), gid));
    let due = |place: usize| N_SHARDS / groups.len() + usize::from(place < N_SHARDS % groups.len());
    largest_first.into_iter().enumerate().map(|(place, gid)| (gid, due(place))).collect()
}

#[cfg(test)]
mod tests;
