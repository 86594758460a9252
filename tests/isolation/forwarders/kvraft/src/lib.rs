//! Proxies for Lab 3 servers and clerks that run in their own processes. The neighbouring crate
//! `raft` starts those processes and communicates with them.

#![warn(clippy::disallowed_methods)]

use raft::{Persister, Process, Raft, RaftEnd, ServerId, Setup};

/// The name of the executable that contains the solution of Lab 3.
const HOST_PROGRAM: &str = "kvraft-host";

/// A server. Clones are handles to the same server.
#[derive(Clone, Debug)]
pub struct KvServer {
    raft: Raft,
}

impl KvServer {
    /// `StartKVServer`: starts a process from the state in `persister`.
    pub fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        raft_state_bytes_max: Option<usize>,
    ) -> Self {
        let lab = labgob::encode(&raft_state_bytes_max).expect("a number can be encoded").into();
        let setup = Setup::server(&peers, me, persister, lab);
        KvServer { raft: Raft::of(Process::start(HOST_PROGRAM, setup)) }
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// Returns the RPC services that this server offers.
    pub fn services(&self) -> labrpc::Server {
        labrpc::Server::new().with(self.raft.service())
    }

    /// `Kill`: kills the server's process.
    pub fn kill(&self) {
        self.raft.kill();
    }
}

/// A clerk, in a process of its own.
pub type KvClerk = raft::KvClerk<3>;
