//! Proxies for Lab 4B servers and clerks that run in their own processes. The neighbouring crate
//! `raft` starts those processes and communicates with them.

#![warn(clippy::disallowed_methods)]

use labrpc::End;
use isolation_protocol::service::ShardKvArgs;
use raft::{Persister, Process, Raft, RaftEnd, ServerId, Setup, Storage};
use shardctrler::{Gid, N_SHARDS};

pub use raft::MakeEnd;

/// The name of the executable that contains the solution of Lab 4B.
const HOST_PROGRAM: &str = "shardkv-host";

/// Returns the shard of a key, as the course defines it.
pub fn key2shard(key: &str) -> usize {
    usize::from(key.as_bytes().first().copied().unwrap_or(0)) % N_SHARDS
}

/// The arguments of the labs' `StartServer`.
pub struct Place {
    /// The endpoints of the servers in the same group, in the order of their IDs.
    pub peers: Vec<RaftEnd>,
    /// This server's index in `peers`.
    pub me: ServerId,
    /// The server's storage.
    pub persister: Persister,
    /// The labs' `maxraftstate`, in bytes; `None` for "never snapshot".
    pub raft_state_bytes_max: Option<usize>,
    /// The ID of the server's group.
    pub gid: Gid,
    /// The endpoints of the controller's servers.
    pub controller: Vec<End>,
    /// Creates endpoints for the servers of other groups.
    pub make_end: MakeEnd,
}

/// A server. Clones are handles to the same server.
#[derive(Clone, Debug)]
pub struct ShardKvServer {
    raft: Raft,
}

impl ShardKvServer {
    /// `StartServer`: starts a process from the state in its storage.
    pub fn start(place: Place) -> Self {
        let Place { peers, me, persister, raft_state_bytes_max, gid, controller, make_end } = place;
        let lab =
            ShardKvArgs { raft_state_bytes_max: raft_state_bytes_max.map(|most| most as u64), gid };
        let storage = Storage { me, peers: peers.len(), persister, apply: None };
        let setup = Setup {
            ends: peers.iter().map(|end| end.untyped().clone()).chain(controller).collect(),
            storage: Some(storage),
            make_end: Some(make_end),
            lab: labgob::encode(&lab).expect("numbers can be encoded").into(),
        };
        ShardKvServer { raft: Raft::of(Process::start(HOST_PROGRAM, setup)) }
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
pub type Clerk = raft::KvClerk<4>;
