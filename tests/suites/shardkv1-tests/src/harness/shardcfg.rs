//! Configurations, as the tests see them. The lab's own `shardcfg.rs` is the course's module, and
//! computes everything that the tests derive from a configuration.

use std::collections::BTreeMap;

use super::solution::adapter;

/// The number of a group of servers.
pub type Gid = u64;

/// The number of shards.
pub const SHARDS: usize = 12;

/// The group that serves all shards in the first configuration.
pub(crate) const FIRST_GID: Gid = 1;

/// Returns the shard that a key belongs to.
pub(crate) fn key_to_shard(key: &str) -> usize {
    adapter().key_to_shard(key)
}

/// An assignment of shards to groups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShardConfig {
    /// The number of this configuration.
    pub num: u64,
    /// The group that serves each shard.
    pub shards: [Gid; SHARDS],
    /// The network names of each group's servers.
    pub groups: BTreeMap<Gid, Vec<String>>,
}

impl ShardConfig {
    /// Returns the next configuration, or `None` if the group is already present.
    pub(crate) fn join(&self, gid: Gid, servers: Vec<String>) -> Option<ShardConfig> {
        adapter().join(self.clone(), gid, servers)
    }

    /// Returns the next configuration, or `None` if the group is not present.
    pub(crate) fn leave(&self, gid: Gid) -> Option<ShardConfig> {
        adapter().leave(self.clone(), gid)
    }

    /// Returns whether a group serves at least one shard.
    pub(crate) fn is_member(&self, gid: Gid) -> bool {
        self.shards.contains(&gid)
    }

    /// Returns the configuration as the course prints it.
    pub(crate) fn to_json(&self) -> String {
        adapter().to_json(self.clone())
    }
}
