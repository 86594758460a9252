//! The interface that the tests of Lab 3 require of a solution. It is the course's interface with
//! Rust names. The crate `kvraft` provides it as methods of `KvServer` and `KvClerk`, and may use
//! any internal design.
//!
//! Tests that depend on the reference solution's internals are in `inside`. They do not run against
//! other solutions.

use kvraft::{KvClerk, KvServer};
use labrpc::End;
use raft::{Persister, Raft, RaftEnd, ServerId};

/// A server: the course's `KVServer`. Clones are handles to the same one.
pub trait Server: Clone + Send + Sync + 'static {
    /// `StartKVServer`: starts a server from the state in `persister`, and returns immediately. The
    /// server must take a snapshot when the Raft state approaches `maxraftstate` bytes. `None` is
    /// the course's -1, and means that it never takes one.
    fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> Self;
    /// Returns the underlying Raft server, which the tests ask whether it is the leader.
    fn raft(&self) -> &Raft;
    /// Returns the server's RPC services: its own for clerks, and Raft's for the other servers.
    fn services(&self) -> labrpc::Server;
    /// `Kill`: stops the server.
    fn kill(&self);
}

/// A client: the course's `Clerk`. It makes one call at a time, and retries until it gets a reply.
pub trait Clerk: Send + 'static {
    /// `MakeClerk`: takes one endpoint per server, in any order.
    fn new(servers: &[End]) -> Self;
    /// Returns the value of a key, or an empty string if the key does not exist.
    fn get(&mut self, key: &str) -> impl Future<Output = String> + Send;
    /// Sets the value of a key.
    fn put(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send;
    /// Appends to the value of a key. If the key does not exist, acts like a Put.
    fn append(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send;
}

impl Server for KvServer {
    fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> Self {
        calls::start(peers, me, persister, maxraftstate)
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

impl Clerk for KvClerk {
    fn new(servers: &[End]) -> Self {
        calls::new_clerk(servers)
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
    use super::{End, KvClerk, KvServer, Persister, Raft, RaftEnd, ServerId};

    pub(super) fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> KvServer {
        KvServer::start(peers, me, persister, maxraftstate)
    }

    pub(super) fn raft(server: &KvServer) -> &Raft {
        KvServer::raft(server)
    }

    pub(super) fn services(server: &KvServer) -> labrpc::Server {
        KvServer::services(server)
    }

    pub(super) fn kill(server: &KvServer) {
        KvServer::kill(server);
    }

    pub(super) fn new_clerk(servers: &[End]) -> KvClerk {
        KvClerk::new(servers)
    }

    pub(super) fn get(clerk: &mut KvClerk, key: &str) -> impl Future<Output = String> + Send {
        KvClerk::get(clerk, key)
    }

    pub(super) fn put(
        clerk: &mut KvClerk,
        key: &str,
        value: &str,
    ) -> impl Future<Output = ()> + Send {
        KvClerk::put(clerk, key, value)
    }

    pub(super) fn append(
        clerk: &mut KvClerk,
        key: &str,
        value: &str,
    ) -> impl Future<Output = ()> + Send {
        KvClerk::append(clerk, key, value)
    }
}
