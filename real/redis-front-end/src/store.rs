//! The interface between the front end and a replicated key/value service.

use std::{ops::RangeInclusive, pin::Pin};

use crate::Batch;

/// Identifies one period of leadership. A later leader has a higher term.
pub type Term = u64;

/// One server of a replicated key/value service, which can also reach the other servers.
///
/// The defaults of the provided methods suit a service with a single shard.
pub trait Store: Send + Sync + 'static {
    /// A client of the whole service, which executes one batch at a time.
    type Clerk: Send + 'static;

    /// Whether [`Store::submit_in_turn`] can append a batch to this server's log in its first poll,
    /// so that pipelined commands keep their order without waiting for each other.
    const TRIES_LOCAL_FIRST: bool;

    /// Whether different slots may belong to different groups. If so, all keys of a command must
    /// have the same slot, as in Redis Cluster.
    const IS_SHARDED: bool = false;

    /// Creates a clerk.
    fn clerk(&self) -> Self::Clerk;

    /// Executes a batch exactly once, retrying forever. Returns the results of its steps, each
    /// encoded by [`Frame::write`](crate::Frame::write).
    fn submit(clerk: &mut Self::Clerk, batch: Batch) -> impl Future<Output = String> + Send;

    /// Like [`Store::submit`], for a command in a pipeline. It is called only on the leader, and
    /// only if [`Store::TRIES_LOCAL_FIRST`] is set. Its first poll may hand the batch to this
    /// server. Before any other attempt it must await `turn`, which completes once the client's
    /// earlier commands have completed.
    fn submit_in_turn(
        clerk: &mut Self::Clerk,
        batch: Batch,
        turn: impl Future<Output = ()> + Send,
    ) -> impl Future<Output = String> + Send {
        async move {
            turn.await;
            Self::submit(clerk, batch).await
        }
    }

    /// Converts a client's key, which belongs to `slot`, to the key that the service stores.
    fn stored_key(&self, key: String, _slot: u16) -> String {
        key
    }

    /// Converts a stored key back to the client's key.
    fn client_key(stored: &str) -> &str {
        stored
    }

    /// Returns one element per shard: the prefix of its stored keys if this server's group owns the
    /// shard, and `None` otherwise.
    fn shard_key_prefixes(&self) -> Vec<Option<String>> {
        vec![Some(String::new())]
    }

    /// Returns the shard of a slot, as an index into [`Store::shard_key_prefixes`].
    fn shard(_slot: u16) -> usize {
        0
    }

    /// Returns the current term if this server is the leader of the group that owns `slot`.
    fn leader_term(&self, slot: u16) -> Option<Term>;

    /// Returns the reason why commands for a shard must be refused, if there is one.
    fn refusal(&self, _shard: usize) -> impl Future<Output = Option<String>> + Send {
        async { None }
    }

    /// Returns all groups, with their slots and servers.
    fn groups(&self) -> impl Future<Output = Vec<Group>> + Send;
}

/// The state of the server in which the front end runs, whichever service it belongs to.
pub trait LocalServer: Send + Sync + 'static {
    /// Returns the status of this server.
    fn status(&self) -> Pin<Box<dyn Future<Output = NodeStatus> + Send + '_>>;

    /// Returns the limit on the total size of this group's keys and values, in bytes.
    fn size_limit(&self) -> Option<usize>;

    /// Returns whether `bytes` more would fit, according to this server's possibly stale state.
    fn has_room(&self, bytes: usize) -> bool;
}

/// A server whose state never changes.
#[cfg(test)]
#[derive(Default)]
pub(crate) struct FixedServer {
    pub(crate) status: NodeStatus,
    pub(crate) size_limit: Option<usize>,
}

#[cfg(test)]
impl LocalServer for FixedServer {
    fn status(&self) -> Pin<Box<dyn Future<Output = NodeStatus> + Send + '_>> {
        Box::pin(async { self.status.clone() })
    }

    fn size_limit(&self) -> Option<usize> {
        self.size_limit
    }

    fn has_room(&self, bytes: usize) -> bool {
        self.size_limit.is_none_or(|limit| bytes <= limit)
    }
}

/// A group of servers that replicate the same keys.
#[derive(Clone, Debug)]
pub struct Group {
    /// The slots that the group owns.
    pub slots: Vec<RangeInclusive<u16>>,
    /// The servers whose status is known, with the most recent leader first.
    pub servers: Vec<NodeStatus>,
}

/// The status of one server.
#[derive(Clone, Debug, Default)]
pub struct NodeStatus {
    /// The server's name in the cluster.
    pub name: String,
    /// The server's role, such as `leader` or `follower`.
    pub role: String,
    /// Whether the server has failed to answer, so that the other fields are its last known ones.
    pub is_down: bool,
    /// The latest term that the server has seen.
    pub term: Term,
    /// The highest log index that the server knows to be committed.
    pub commit_index: u64,
    /// The highest log index that the server has applied.
    pub last_applied: u64,
    /// The address for Redis clients, if the server accepts them.
    pub address: Option<String>,
}

impl NodeStatus {
    /// Returns whether the server believes that it is the leader.
    pub(crate) fn is_leader(&self) -> bool {
        self.role == "leader"
    }

    /// Creates the status of a server. The role `down` marks a server that does not answer.
    #[cfg(test)]
    pub(crate) fn for_test(name: &str, role: &str, address: &str) -> NodeStatus {
        NodeStatus {
            name: name.into(),
            role: role.into(),
            is_down: role == "down",
            term: 3,
            address: Some(address.into()),
            ..NodeStatus::default()
        }
    }
}
