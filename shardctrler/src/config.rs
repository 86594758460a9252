//! Configurations, which say which group owns which shard.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// The number of shards, which never changes. Shards are numbered from 0.
pub const N_SHARDS: usize = 10;

/// The ID of a group of servers. 0 means no group.
pub type Gid = u64;

/// The gid of a shard that has no owner.
pub const NO_GROUP: Gid = 0;

/// The number of a configuration. The numbers start at 0 and have no gaps.
pub type ConfigNum = u64;

/// An assignment of shards to groups. A configuration never changes. Instead, each change creates a
/// new one with the next number.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Config {
    /// The configuration's number. Configuration 0 has no groups, so none of its shards has an
    /// owner.
    pub num: ConfigNum,
    /// The owner of each shard, or [`NO_GROUP`].
    pub shards: [Gid; N_SHARDS],
    /// The groups and the names of their servers. The map is sorted, so every server iterates over
    /// it in the same order.
    pub groups: BTreeMap<Gid, Vec<String>>,
}

impl Config {
    /// Returns the servers of the group that owns `shard`, if it has an owner.
    pub fn servers_of(&self, shard: usize) -> Option<&[String]> {
        self.groups.get(&self.shards[shard]).map(Vec::as_slice)
    }
}
