//! All that the tests of Lab 4B need of a solution: the course's interface, in Rust's names. The crate `shardkv` offers it as methods of its
//! `ShardKvServer` and `Clerk`, with `key2shard` and the two types that stand here in comments. How it is built inside is nobody's business. Of the
//! controller, the tests need what those of Lab 4A need.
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

#![deny(unconditional_recursion)]

use labrpc::End;
use raft::Raft;
use shardkv::{MakeEnd, Place, ShardKvServer};

/// A server of a group: the course's `ShardKV`. Clones are handles to the same one.
pub trait Server: Clone + Send + Sync + 'static {
    /// `StartServer`: goes on with what is in its storage, and returns at once.
    fn start(place: Place) -> Self;
    /// The Raft server below: the tests ask it whether it leads.
    fn raft(&self) -> &Raft;
    /// What it offers on the network: its own service to clerks and other groups, and that of its Raft server to the others of its group.
    fn services(&self) -> labrpc::Server;
    /// `Kill`: the server has been given up.
    fn kill(&self);
}

/// A client: the course's `Clerk`. It makes one call at a time, and tries until there is an answer.
pub trait Clerk: Send + 'static {
    /// `MakeClerk`: one end to each server of the controller.
    fn new(controller: &[End], make_end: MakeEnd) -> Self;
    /// The value of a key, empty if there is none.
    fn get(&mut self, key: &str) -> impl Future<Output = String> + Send;
    /// Replaces the value of a key.
    fn put(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send;
    /// Appends to the value of a key; to a missing one like a Put.
    fn append(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send;
}

impl Server for ShardKvServer {
    fn start(place: Place) -> Self {
        ShardKvServer::start(place)
    }

    fn raft(&self) -> &Raft {
        ShardKvServer::raft(self)
    }

    fn services(&self) -> labrpc::Server {
        ShardKvServer::services(self)
    }

    fn kill(&self) {
        ShardKvServer::kill(self);
    }
}

impl Clerk for shardkv::Clerk {
    fn new(controller: &[End], make_end: MakeEnd) -> Self {
        shardkv::Clerk::new(controller, make_end)
    }

    fn get(&mut self, key: &str) -> impl Future<Output = String> + Send {
        shardkv::Clerk::get(self, key)
    }

    fn put(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send {
        shardkv::Clerk::put(self, key, value)
    }

    fn append(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send {
        shardkv::Clerk::append(self, key, value)
    }
}
