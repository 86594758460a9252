//! Lab 4B: a sharded key/value service. This skeleton compiles but does nothing. The design and the
//! code are up to you.
//!
//! `Place` (`place.rs`), `MakeEnd` and `key2shard` come from the course. You may delete, move or
//! rename everything else, as long as the crate provides the interface on the lab page.

#![warn(clippy::disallowed_methods)]
// Doc comments are optional while you are still working out the design.
#![allow(missing_docs)]

mod place;
pub mod trace;

use std::sync::{Arc, Mutex};

use labrpc::{ClientEnd, End, Service};
use raft::{Raft, apply_channel};
use shardctrler::N_SHARDS;
use tarpc::{context::Context, server::Serve};

pub use place::Place;

/// Creates an endpoint for a server, given its name from a configuration.
pub type MakeEnd = Arc<dyn Fn(&str) -> End + Send + Sync>;

/// Returns the shard of a key. Clients and servers must agree on this, so do not change it.
pub fn key2shard(key: &str) -> usize {
    key.bytes().next().map_or(0, usize::from) % N_SHARDS
}

/// The RPCs that clients, and perhaps other groups, send to a server. This one is only an example
/// of the syntax, so choose your own.
#[tarpc::service]
pub trait GroupService {
    /// Returns the value of a key.
    async fn get(key: String) -> String;
}

/// An endpoint for calling one server. `GroupServiceClient::from(end.client())` turns an `End` into
/// a client whose methods are the RPCs.
pub type Port = ClientEnd<GroupServiceRequest, GroupServiceResponse>;

/// A server of a group. Clones must be handles to the same server.
#[derive(Clone)]
pub struct ShardKvServer {
    raft: Raft,
    state: Arc<Mutex<State>>,
}

/// The state that the tasks and the RPC handlers of one server share.
struct State {
    // Your fields here.
}

impl ShardKvServer {
    /// Starts a server from the state in its storage, and returns immediately.
    pub fn start(place: Place) -> ShardKvServer {
        // Committed commands arrive on `_committed`. One of your tasks must keep reading from it.
        let (apply, _committed) = apply_channel();
        let raft = Raft::make(place.peers, place.me, place.persister, apply);
        ShardKvServer { raft, state: Arc::new(Mutex::new(State {})) }
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// Returns this server's RPC services: its own, named after its trait, and Raft's.
    pub fn services(&self) -> labrpc::Server {
        let answering = self.clone();
        let service = Service::new("GroupService", move |context, call| {
            answering.clone().serve().serve(context, call)
        });
        labrpc::Server::new().with(service).with(self.raft.service())
    }

    /// Stops the server. Its tasks should end.
    pub fn kill(&self) {
        self.raft.kill();
    }

    /// Describes this server's state for failure reports, for example its configuration and its
    /// shards. It must not wait for a lock.
    pub fn describe(&self) -> Option<String> {
        None
    }
}

impl GroupService for ShardKvServer {
    async fn get(self, _: Context, _key: String) -> String {
        String::new()
    }
}

/// A client. It makes one call at a time, and retries until it gets a reply.
pub struct Clerk {
    // Your fields here.
}

impl Clerk {
    /// Creates a client. `controller` holds one endpoint per server of the controller.
    pub fn new(controller: &[End], make_end: MakeEnd) -> Clerk {
        let _ = (controller, make_end);
        Clerk {}
    }

    /// Returns the value of a key, or an empty string if the key does not exist.
    pub async fn get(&mut self, key: &str) -> String {
        let _ = key;
        String::new()
    }

    /// Sets the value of a key.
    pub async fn put(&mut self, key: &str, value: &str) {
        let _ = (key, value);
    }

    /// Appends to the value of a key. If the key does not exist, acts like a Put.
    pub async fn append(&mut self, key: &str, value: &str) {
        let _ = (key, value);
    }
}
