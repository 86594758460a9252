//! Proxies for the servers and clerks of Lab 4 of Spring 2026, which run in other processes.

#![warn(clippy::disallowed_methods)]

pub mod rsm;

use kvsrv1::{Error, KvClerk, Version, to_result};
use labrpc::End;
use isolation_protocol::spring_2026::{KvCall, Kvraft1Call, Kvraft1Server};
use isolation_proxy::{Client, Process, Setup};
use raft::{Persister, Raft, RaftEnd, ServerId};

/// The name of the executable that contains the solution.
const HOST_PROGRAM: &str = "kvraft1-host";

/// A server. Clones are handles to the same server.
#[derive(Clone, Debug)]
pub struct KvServer(Raft);

impl KvServer {
    /// Starts a process from the state in `persister`.
    pub fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> KvServer {
        let lab = isolation_protocol::encode(&Kvraft1Server { is_counter: false, maxraftstate });
        KvServer(Raft::of(Process::start(HOST_PROGRAM, Setup::server(&peers, me, persister, lab))))
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        &self.0
    }

    /// Returns the RPC services that this server offers.
    pub fn services(&self) -> labrpc::Server {
        labrpc::Server::new().with(self.0.service())
    }

    /// Kills the server's process.
    pub fn kill(&self) {
        self.0.kill();
    }
}

/// A clerk.
#[derive(Debug)]
pub struct Clerk(Client<Vec<String>, Kvraft1Call>);

impl Clerk {
    /// Creates a clerk. `servers[i]` leads to server `i`.
    pub fn new(servers: &[End]) -> Clerk {
        let (names, make_end) = isolation_proxy::named_ends(servers);
        Clerk(Client::new(HOST_PROGRAM, names, make_end))
    }

    /// Returns the index of the server that last answered as the leader.
    pub fn leader(&self) -> usize {
        self.0.call_at_once(Kvraft1Call::Leader)
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        to_result(self.0.call(Kvraft1Call::Kv(KvCall::Get(key.into()))).await)
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let put = KvCall::Put(key.into(), value.into(), version);
        to_result(self.0.write("Put", Kvraft1Call::Kv(put), Result::is_ok).await).map(drop)
    }
}
