//! All that the tests of Lab 3 need of a solution: the course's interface, in Rust's names. The crate `kvraft` offers it as methods of its
//! `KvServer` and `KvClerk`; how it is built inside is nobody's business.
//!
//! What needs to know more is in `inside`, and does not run where there is another solution than the reference.

#![deny(unconditional_recursion)]

use kvraft::{KvClerk, KvServer};
use labrpc::End;
use raft::{Persister, Raft, RaftEnd, ServerId};

/// A server: the course's `KVServer`. Clones are handles to the same one.
pub trait Server: Clone + Send + Sync + 'static {
    /// `StartKVServer`: goes on with what is in `persister`, and returns at once. When the Raft state has more bytes than `maxraftstate`, it is
    /// time for a snapshot; `None` stands for the course's -1, never.
    fn start(peers: Vec<RaftEnd>, me: ServerId, persister: Persister, maxraftstate: Option<usize>) -> Self;
    /// The Raft server below: the tests ask it whether it leads.
    fn raft(&self) -> &Raft;
    /// What it offers on the network: its own service to clerks, and that of its Raft server to the others.
    fn services(&self) -> labrpc::Server;
    /// `Kill`: the server has been given up.
    fn kill(&self);
}

/// A client: the course's `Clerk`. It makes one call at a time, and tries until there is an answer.
pub trait Clerk: Send + 'static {
    /// `MakeClerk`: one end to each server, in any order.
    fn new(servers: &[End]) -> Self;
    /// The value of a key, empty if there is none.
    fn get(&mut self, key: &str) -> impl Future<Output = String> + Send;
    /// Replaces the value of a key.
    fn put(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send;
    /// Appends to the value of a key; to a missing one like a Put.
    fn append(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send;
}

impl Server for KvServer {
    fn start(peers: Vec<RaftEnd>, me: ServerId, persister: Persister, maxraftstate: Option<usize>) -> Self {
        KvServer::start(peers, me, persister, maxraftstate)
    }

    fn raft(&self) -> &Raft {
        KvServer::raft(self)
    }

    fn services(&self) -> labrpc::Server {
        KvServer::services(self)
    }

    fn kill(&self) {
        KvServer::kill(self);
    }
}

impl Clerk for KvClerk {
    fn new(servers: &[End]) -> Self {
        KvClerk::new(servers)
    }

    fn get(&mut self, key: &str) -> impl Future<Output = String> + Send {
        KvClerk::get(self, key)
    }

    fn put(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send {
        KvClerk::put(self, key, value)
    }

    fn append(&mut self, key: &str, value: &str) -> impl Future<Output = ()> + Send {
        KvClerk::append(self, key, value)
    }
}
