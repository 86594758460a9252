//! The view that a server's background tasks have of their group. The lab provides this file.

use std::collections::BTreeMap;

use futures::{FutureExt, future::BoxFuture};
use kvraft::{NotLeader, Rsm};
use raft::Raft;
use shardctrler::ConfigNum;

use crate::{Arrival, Command, Output, ShardKv, TransferId};

/// One server's copy of the state of its group, and the log through which that state changes. Read
/// `self.replica` as your `Rsm<ShardKv>`. It is a trait so that the tasks also run on another log,
/// such as that of the unit tests.
pub trait GroupReplica: Send + Sync {
    /// Returns the underlying Raft server.
    fn raft(&self) -> &Raft;

    /// Returns the number of the latest configuration that this server has applied.
    fn config_num(&self) -> ConfigNum;

    /// Returns the unfinished incoming transfers.
    fn arrivals(&self) -> BTreeMap<TransferId, Arrival>;

    /// Returns whether any client has used one of the shards that the group serves or has parked.
    fn has_sessions(&self) -> bool;

    /// Puts a command into the group's log, and returns its output once this server has applied it.
    /// Await the result, as for [`Rsm::submit`].
    fn submit(&self, command: Command) -> BoxFuture<'_, Result<Output, NotLeader>>;
}

impl GroupReplica for Rsm<ShardKv> {
    fn raft(&self) -> &Raft {
        Rsm::raft(self)
    }

    fn config_num(&self) -> ConfigNum {
        self.inspect(|group| group.config.num)
    }

    fn arrivals(&self) -> BTreeMap<TransferId, Arrival> {
        self.inspect(|group| group.arrivals.clone())
    }

    fn has_sessions(&self) -> bool {
        self.inspect(|group| group.owned_data().any(|shard| !shard.sessions().is_empty()))
    }

    fn submit(&self, command: Command) -> BoxFuture<'_, Result<Output, NotLeader>> {
        Rsm::submit(self, command).boxed()
    }
}
