//! One owner: in each configuration, a shard is served only by the group to which that
//! configuration assigns it.
//!
//! This is checked from `shardkv`'s events, which report each applied request with the group's
//! configuration at that time.

use super::{Violation, tables::Table, violation};
use crate::EventKind;

const RULE: &str = "One owner per shard and configuration (Lab 4B)";

#[derive(Default)]
pub(super) struct OneOwnerPerShardCheck {
    /// The group that has served each shard in each configuration.
    owners: Table<(u64, u64), u64>,
}

impl OneOwnerPerShardCheck {
    pub(super) fn observe(&mut self, what: &EventKind<'_>) -> Option<Violation> {
        let EventKind::Serves { gid, num, shard, owner } = *what else { return None };
        if gid != owner {
            return violation!(
                "group {gid} serves shard {shard}, which configuration {num} assigns to group {owner}"
            );
        }
        let first = *self.owners.entry((num, shard)).or_insert(gid);
        if first == gid {
            return None;
        }
        violation!("groups {first} and {gid} have both served shard {shard} in configuration {num}")
    }
}
