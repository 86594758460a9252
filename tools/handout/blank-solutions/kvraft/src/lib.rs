//! Lab 3: a fault-tolerant key/value service on Raft. This skeleton compiles but does nothing. The
//! design and the code are up to you.
//!
//! You may delete, move or rename anything, as long as the crate provides the interface on the lab
//! page.

#![warn(clippy::disallowed_methods)]
// Doc comments are optional while you are still working out the design.
#![allow(missing_docs)]

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicBool, Ordering},
};

use labrpc::{ClientEnd, End, Service};
use raft::{Persister, Raft, RaftEnd, ServerId, apply_channel};
use tarpc::{context::Context, server::Serve};

/// The RPCs that clients send to a server. This one is only an example of the syntax, so choose
/// your own arguments and results.
#[tarpc::service]
pub trait KvService {
    /// Returns the value of a key.
    async fn get(key: String) -> String;
}

/// An endpoint for calling one server. `KvServiceClient::from(end.client())` turns an `End` into a
/// client whose methods are the RPCs.
pub type Port = ClientEnd<KvServiceRequest, KvServiceResponse>;

/// A server. Clones must be handles to the same server.
#[derive(Clone)]
pub struct KvServer {
    raft: Raft,
    killed: Arc<AtomicBool>,
    state: Arc<Mutex<State>>,
}

/// The state that the tasks and the RPC handlers of one server share.
struct State {
    // Your fields here.
}

impl KvServer {
    /// Starts a server from the state in `persister`, and returns immediately. Take a snapshot when
    /// `persister.raft_state_size()` approaches `maxraftstate` (3B), or never if that is `None`.
    pub fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> KvServer {
        let _ = maxraftstate;
        // Committed commands arrive on `_committed`. One of your tasks must keep reading from it.
        let (apply, _committed) = apply_channel();
        KvServer {
            raft: Raft::make(peers, me, persister, apply),
            killed: Arc::new(AtomicBool::new(false)),
            state: Arc::new(Mutex::new(State {})),
        }
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// Returns this server's RPC services: its own, named after its trait, and Raft's.
    pub fn services(&self) -> labrpc::Server {
        let answering = self.clone();
        let service = Service::new("KvService", move |context, call| {
            answering.clone().serve().serve(context, call)
        });
        labrpc::Server::new().with(service).with(self.raft.service())
    }

    /// Stops the server. This does not end its tasks, so your loops can check `is_killed`.
    pub fn kill(&self) {
        self.killed.store(true, Ordering::SeqCst);
        self.raft.kill();
    }

    /// Returns whether `kill` has been called. It needs no lock.
    fn is_killed(&self) -> bool {
        self.killed.load(Ordering::SeqCst)
    }
}

impl KvService for KvServer {
    async fn get(self, _: Context, _key: String) -> String {
        String::new()
    }
}

/// A client. It makes one call at a time, and retries until it gets a reply.
pub struct KvClerk {
    // Your fields here.
}

impl KvClerk {
    /// Creates a client. `servers` holds one endpoint per server, in any order.
    pub fn new(servers: &[End]) -> KvClerk {
        let _ = servers;
        KvClerk {}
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
