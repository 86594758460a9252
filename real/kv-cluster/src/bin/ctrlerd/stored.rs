//! The types that `ctrlerd` stores in addition to those of Lab 4A. The test of the data format
//! includes this file, so it must not use the program's other modules.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use server_process::registration::{AddressChanges, Application};
use shardctrler::{ConfigNum, Gid};

/// The commands of Lab 4A in their original order, followed by our own. Clerks, and logs in data
/// formats 1 and 2, use the lab's own `Command` type, whose variants are encoded like the first
/// four here.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Command {
    Join {
        servers: BTreeMap<Gid, Vec<String>>,
    },
    Leave {
        gids: Vec<Gid>,
    },
    Move {
        shard: usize,
        gid: Gid,
    },
    Query {
        num: ConfigNum,
    },
    /// Only stored logs contain this command. New ones have `Apply`.
    Register {
        gid: Gid,
        id: u64,
    },
    /// A Join since data format 4. Unlike after an older Join, a group that has no ID yet is known
    /// to have no data.
    JoinNew {
        servers: BTreeMap<Gid, Vec<String>>,
    },
    /// Only stored logs contain this command. New ones have `Apply`.
    Admit {
        gid: Gid,
        id: u64,
        has_data: bool,
        accepts_loss: bool,
    },
    Readdress {
        gid: Gid,
        addresses: Vec<String>,
    },
    Apply(Application),
}

/// What the controller records about the groups besides their IDs.
#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GroupRecords {
    /// The groups whose first Join was a [`Command::JoinNew`].
    pub(crate) joined_new: BTreeSet<Gid>,
    /// The groups whose latest application was refused.
    pub(crate) refused: BTreeSet<Gid>,
    pub(crate) addresses: AddressChanges,
}
