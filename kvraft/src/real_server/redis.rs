//! Connects a lab's service to the Redis front end, which is the crate `redis-front-end`.

use std::ops::RangeInclusive;

use raft::Term;
use redis_front_end::{Batch, Group, NodeStatus};

use super::status::{ServerStatus, StatusReporter, UNRESPONSIVE_ROLE};
use crate::kv::Command;

/// The number of slots into which Redis Cluster divides all keys.
pub const SLOTS: u16 = redis_front_end::SLOTS;

/// Returns the Redis Cluster slot of a key. If the key has a `{hash tag}`, only the tag counts.
pub fn slot(key: &str) -> u16 {
    redis_front_end::slot(key)
}

/// The interface between the Redis front end and one server of a lab's service, through which the
/// other servers can be reached too. A service implements this trait in order to serve Redis
/// clients.
pub trait Store: Send + Sync + 'static {
    /// A client of the whole service.
    type Clerk: Send + 'static;

    /// Whether [`Store::submit_in_turn`] can append a command to this server's log in its first
    /// poll, so that pipelined commands keep their order without waiting for each other.
    const ASKS_HERE_FIRST: bool;

    /// Whether different slots may belong to different groups. If so, all keys of a command must
    /// have the same slot, as in Redis Cluster.
    const IS_DIVIDED: bool = true;

    /// Creates a clerk.
    fn clerk(&self) -> Self::Clerk;

    /// Executes a command exactly once. Retries forever.
    fn submit(clerk: &mut Self::Clerk, command: Command) -> impl Future<Output = String> + Send;

    /// Like [`Store::submit`], for a command in a pipeline. It is called only on the leader, and
    /// only if [`Store::ASKS_HERE_FIRST`] is set. Its first poll may hand the command to this
    /// server. Before any other attempt it must await `turn`, which completes when all earlier
    /// commands of the pipeline have completed.
    fn submit_in_turn(
        clerk: &mut Self::Clerk,
        command: Command,
        turn: impl Future<Output = ()> + Send,
    ) -> impl Future<Output = String> + Send {
        async move {
            turn.await;
            Self::submit(clerk, command).await
        }
    }

    /// Converts a client's key, which belongs to `slot`, to the key that the service stores.
    fn key(&self, key: String, _slot: u16) -> String {
        key
    }

    /// Converts a stored key back to the client's key.
    fn called(stored: &str) -> &str {
        stored
    }

    /// Returns one element per shard: the prefix of its stored keys if this server's group owns the
    /// shard, and `None` otherwise.
    fn places(&self) -> Vec<Option<String>> {
        vec![Some(String::new())]
    }

    /// Returns the shard of a slot, as an index into [`Store::places`].
    fn part(_slot: u16) -> usize {
        0
    }

    /// Returns the current term if this server is the leader of the group that owns `slot`.
    fn keeps(&self, slot: u16) -> Option<Term>;

    /// Returns the reason why commands for a shard must be refused, if there is one.
    fn refusal(&self, _shard: usize) -> impl Future<Output = Option<String>> + Send {
        async { None }
    }

    /// Returns all groups, with their slots and servers.
    fn parts(&self) -> impl Future<Output = Vec<SlotOwner>> + Send;
}

/// A group of servers, and the slots that it owns.
#[derive(Clone, Debug)]
pub struct SlotOwner {
    /// The slots that the group owns.
    pub slots: Vec<RangeInclusive<u16>>,
    /// The servers whose status is known, with the most recent leader first.
    pub servers: Vec<ServerStatus>,
}

/// Implements the front end's trait for a lab's [`Store`], and adds the status and size limit of
/// this server.
pub(super) struct StoreAdapter<S> {
    pub(super) store: S,
    pub(super) reporter: StatusReporter,
}

impl<S: Store> redis_front_end::Store for StoreAdapter<S> {
    type Clerk = S::Clerk;

    const TRIES_LOCAL_FIRST: bool = S::ASKS_HERE_FIRST;
    const IS_SHARDED: bool = S::IS_DIVIDED;

    fn clerk(&self) -> S::Clerk {
        self.store.clerk()
    }

    fn submit(clerk: &mut S::Clerk, batch: Batch) -> impl Future<Output = String> + Send {
        S::submit(clerk, Command::Steps(batch.into()))
    }

    fn submit_in_turn(
        clerk: &mut S::Clerk,
        batch: Batch,
        turn: impl Future<Output = ()> + Send,
    ) -> impl Future<Output = String> + Send {
        S::submit_in_turn(clerk, Command::Steps(batch.into()), turn)
    }

    fn stored_key(&self, key: String, slot: u16) -> String {
        self.store.key(key, slot)
    }

    fn client_key(stored: &str) -> &str {
        S::called(stored)
    }

    /// Returns one element per shard: the prefix of its stored keys if this server's group owns the
    /// shard, and `None` otherwise.
    fn shard_key_prefixes(&self) -> Vec<Option<String>> {
        self.store.places()
    }

    fn shard(slot: u16) -> usize {
        S::part(slot)
    }

    fn leader_term(&self, slot: u16) -> Option<Term> {
        self.store.keeps(slot)
    }

    async fn refusal(&self, shard: usize) -> Option<String> {
        self.store.refusal(shard).await
    }

    async fn groups(&self) -> Vec<Group> {
        let group = |SlotOwner { slots, servers }| Group {
            slots,
            servers: servers.into_iter().map(to_redis_cluster_node).collect(),
        };
        self.store.parts().await.into_iter().map(group).collect()
    }

    async fn status(&self) -> NodeStatus {
        to_redis_cluster_node(self.reporter.report().await)
    }

    fn size_limit(&self) -> Option<usize> {
        self.reporter.persister.bytes_max()
    }

    fn has_room(&self, bytes: usize) -> bool {
        self.reporter.persister.has_room(bytes)
    }
}

/// Converts a server's status to the front end's description of a cluster node.
fn to_redis_cluster_node(status: ServerStatus) -> NodeStatus {
    let ServerStatus { name, role, term, commit_index, last_applied, redis, .. } = status;
    NodeStatus {
        name,
        is_down: role == UNRESPONSIVE_ROLE,
        role,
        term,
        commit_index,
        last_applied,
        address: redis,
    }
}
