//! The types of the course's `common.go`. A solution defines the same types in its own crate, and
//! its adapter converts between the two.

use std::collections::BTreeMap;

/// The number of shards.
pub const N_SHARDS: usize = 10;

/// The ID of a group of servers.
pub type Gid = u64;

/// The gid of a shard that has no owner.
pub const NO_GROUP: Gid = 0;

/// The number of a configuration, starting at 0.
pub type ConfigNum = u64;

/// The course's -1 in a Query, which selects the newest configuration.
pub const NEWEST: ConfigNum = ConfigNum::MAX;

/// An assignment of shards to groups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    /// The configuration's number.
    pub num: ConfigNum,
    /// The owner of each shard.
    pub shards: [Gid; N_SHARDS],
    /// The names of each group's servers.
    pub groups: BTreeMap<Gid, Vec<String>>,
}
