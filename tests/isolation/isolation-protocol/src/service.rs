//! The lab-specific parts of messages.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// An operation for a clerk of Lab 3 or 4B. The output is a string, which is empty except for a
/// Get.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum KvOperation {
    /// Reads the value of a key.
    Get(String),
    /// Replaces the value of a key.
    Put(String, String),
    /// Appends to the value of a key.
    Append(String, String),
}

/// An operation for a clerk of Lab 4A. The output is a [`CtrlerOutput`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum CtrlerOperation {
    /// Reads the configuration with this number.
    Query(u64),
    /// Adds groups.
    Join(BTreeMap<u64, Vec<String>>),
    /// Removes groups.
    Leave(Vec<u64>),
    /// Assigns a shard to a group.
    Move(u64, u64),
}

/// The result of a controller operation. `Ok(None)` means that the solution's method returns no
/// configuration, and `Err` holds the reason why a change was refused.
pub type CtrlerOutput = Result<Option<Configuration>, String>;

/// `Config` of the crate `shardctrler`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Configuration {
    /// The configuration's number.
    pub num: u64,
    /// The owner of each shard.
    pub shards: Vec<u64>,
    /// The names of the servers of each group.
    pub groups: BTreeMap<u64, Vec<String>>,
}

/// The arguments of a Lab 4B server other than its endpoints. The endpoints are passed in a
/// separate list, which has those of the server's own group first, and then those of the
/// controller. Lab 5 of Spring 2026 has the same arguments.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ShardKvArgs {
    /// The labs' `maxraftstate`: the size of Raft's state at which to take a snapshot.
    pub raft_state_bytes_max: Option<u64>,
    /// The ID of the server's group.
    pub gid: u64,
}
