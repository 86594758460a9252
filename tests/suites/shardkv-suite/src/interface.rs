//! The interface that the tests of Lab 4B require of a solution. It is the course's interface with
//! Rust names. The crate `shardkv` provides it as methods of `ShardKvServer` and `Clerk`, together
//! with `key2shard` and the two types below. It may use any internal design. The controller must
//! provide the interface that the tests of Lab 4A require.
//!
//! ```text
//! pub struct Place {                           // the arguments of the course's StartServer
//!     pub peers: Vec<RaftEnd>,                 // ends to the servers of the same group, in their order
//!     pub me: ServerId,                        // which of them this is
//!     pub persister: Persister,
//!     pub raft_state_bytes_max: Option<usize>, // maxraftstate; None for -1, never snapshot
//!     pub gid: Gid,
//!     pub controller: Vec<End>,                // ends to the servers of the controller
//!     pub make_end: MakeEnd,                   // turns the name of a server in a configuration into an end
//! }
//! pub type MakeEnd = Arc<dyn Fn(&str) -> End + Send + Sync>;
//! ```

use labrpc::End;
use raft::Raft;
use shardkv::{MakeEnd, Place, ShardKvServer};

/// A server of a group: the course's `ShardKV`. Clones are handles to the same one.
pub trait Server: Clone + Send + Sync + 'static {
    /// `StartServer`: starts a server from the state in its storage, and returns immediately.
    fn start(place: Place) -> Self;
    /// Returns the underlying Raft server, which the tests ask whether it is the leader.
    fn raft(&self) -> &Raft;
    /// Returns the server's RPC services: its own for clerks and other groups, and Raft's for the
    /// other servers of its group.
    fn services(&self) -> labrpc::Server;
    /// `Kill`: stops the server.
    fn kill(&self);
}

/// A client: the course's `Clerk`. It makes one call at a time, and retries until it gets a reply.
pub trait Clerk: Send + 'static {
    /// `MakeClerk`: takes one endpoint per server of the controller.
    fn new(controller: &[End], make_end: MakeEnd) -> Self;
    /// Returns the value of a key, or an empty string if the key does not exist.
    fn get(&mut self, key: &str) -> impl Future<Output = String> + Send;
    /// Sets the value of a key.
    fn put(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send;
    /// Appends to the value of a key. If the key does not exist, acts like a Put.
    fn append(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send;
}

impl Server for ShardKvServer {
    fn start(place: Place) -> Self {
        calls::start(place)
    }

    fn raft(&self) -> &Raft {
        calls::raft(self)
    }

    fn services(&self) -> labrpc::Server {
        calls::services(self)
    }

    fn kill(&self) {
        calls::kill(self);
    }
}

impl Clerk for shardkv::Clerk {
    fn new(controller: &[End], make_end: MakeEnd) -> Self {
        calls::new_clerk(controller, make_end)
    }

    fn get(&mut self, key: &str) -> impl Future<Output = String> + Send {
        calls::get(self, key)
    }

    fn put(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send {
        calls::put(self, key, value)
    }

    fn append(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send {
        calls::append(self, key, value)
    }
}

/// Calls the solution's methods where the traits above are not in scope. Inside their `impl`, the
/// call of a missing method would find the trait's own, and the compiler would report a cycle.
mod calls {
    use shardkv::Clerk;

    use super::{End, MakeEnd, Place, Raft, ShardKvServer};

    pub(super) fn start(place: Place) -> ShardKvServer {
        ShardKvServer::start(place)
    }

    pub(super) fn raft(server: &ShardKvServer) -> &Raft {
        ShardKvServer::raft(server)
    }

    pub(super) fn services(server: &ShardKvServer) -> labrpc::Server {
        ShardKvServer::services(server)
    }

    pub(super) fn kill(server: &ShardKvServer) {
        ShardKvServer::kill(server);
    }

    pub(super) fn new_clerk(controller: &[End], make_end: MakeEnd) -> Clerk {
        Clerk::new(controller, make_end)
    }

    pub(super) fn get(clerk: &mut Clerk, key: &str) -> impl Future<Output = String> + Send {
        Clerk::get(clerk, key)
    }

    pub(super) fn put(
        clerk: &mut Clerk,
        key: &str,
        value: &str,
    ) -> impl Future<Output = ()> + Send {
        Clerk::put(clerk, key, value)
    }

    pub(super) fn append(
        clerk: &mut Clerk,
        key: &str,
        value: &str,
    ) -> impl Future<Output = ()> + Send {
        Clerk::append(clerk, key, value)
    }
}

/// Converts the tests' arguments for a server to the solution's type.
pub fn convert_place(place: shardkv_tests::Place) -> Place {
    Place {
        peers: place.peers.iter().map(End::client).collect(),
        me: place.me,
        persister: place.persister,
        raft_state_bytes_max: place.raft_state_bytes_max,
        gid: place.gid,
        controller: place.controller,
        make_end: place.make_end,
    }
}

pub(crate) fn key2shard(key: &str) -> usize {
    shardkv::key2shard(key)
}
