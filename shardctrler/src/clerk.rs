//! The client side of the controller: Query, Join, Leave and Move.

use std::collections::BTreeMap;

use labrpc::End;

use crate::{
    config::{Config, ConfigNum, Gid},
    controller::{Command, NEWEST, Refusal, ShardCtrler},
};

/// A client of the controller. It makes one call at a time, and retries forever.
pub struct Clerk {
    clerk: kvraft::Clerk<ShardCtrler>,
}

impl Clerk {
    /// Creates a client. `servers` holds one endpoint per controller server, in any order.
    pub fn new(servers: &[End]) -> Self {
        Clerk { clerk: kvraft::Clerk::new(servers) }
    }

    /// Returns configuration `num`, or the newest one if `num` does not exist. The result reflects
    /// every change that completed before this call.
    ///
    /// # Cancel safety
    /// The future can be dropped at any time.
    pub async fn query(&mut self, num: ConfigNum) -> Config {
        self.clerk.submit(Command::Query { num }).await.expect("no query is refused")
    }

    /// Returns the newest configuration, like `Query(-1)` in the course's labs.
    ///
    /// # Cancel safety
    /// The future can be dropped at any time.
    pub async fn newest(&mut self) -> Config {
        self.query(NEWEST).await
    }

    /// Adds groups, each with the names of its servers, and rebalances the shards. Returns the new
    /// configuration.
    ///
    /// A group that has left may join again on servers with empty storage, if those servers were
    /// started after the Leave, and the old ones have transferred all shards. **The last group to
    /// leave transfers nothing.** It must keep its servers or come back under a new gid, because
    /// otherwise its shards are served empty.
    ///
    /// # Errors
    /// Fails without changing anything if a gid is 0 or already present, if a group has no servers,
    /// or if `servers` is empty.
    ///
    /// # Cancel safety
    /// If the future is dropped, the change may still happen. See [`kvraft::Clerk::submit`].
    pub async fn join(&mut self, servers: BTreeMap<Gid, Vec<String>>) -> Result<Config, Refusal> {
        self.clerk.submit(Command::Join { servers }).await
    }

    /// Removes groups, and assigns their shards to the remaining groups. Returns the new
    /// configuration.
    ///
    /// # Errors
    /// Fails without changing anything if a gid is 0, absent or listed twice, or if `gids` is
    /// empty.
    ///
    /// # Cancel safety
    /// If the future is dropped, the change may still happen. See [`kvraft::Clerk::submit`].
    pub async fn leave(&mut self, gids: &[Gid]) -> Result<Config, Refusal> {
        self.clerk.submit(Command::Leave { gids: gids.to_vec() }).await
    }

    /// Assigns one shard to one group, and leaves the other shards where they are. Returns the new
    /// configuration. The course's labs call this `Move`.
    ///
    /// # Errors
    /// Fails without changing anything if the shard or the group does not exist.
    ///
    /// # Cancel safety
    /// If the future is dropped, the change may still happen. See [`kvraft::Clerk::submit`].
    pub async fn move_shard(&mut self, shard: usize, gid: Gid) -> Result<Config, Refusal> {
        self.clerk.submit(Command::Move { shard, gid }).await
    }
}
