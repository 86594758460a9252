//! Lab 4A: the shard controller. This skeleton compiles but does nothing. The design and the code
//! are up to you.
//!
//! `Config` and the types next to it come from the course. You may delete, move or rename
//! everything else, as long as the crate provides the interface on the lab page.

#![warn(clippy::disallowed_methods)]
// Doc comments are optional while you are still working out the design.
#![allow(missing_docs)]

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use labrpc::{ClientEnd, End, Service};
use raft::{Persister, Raft, RaftEnd, ServerId, apply_channel};
use serde::{Deserialize, Serialize};
use tarpc::{context::Context, server::Serve};

/// The number of shards. They are numbered from 0.
pub const N_SHARDS: usize = 10;

/// The ID of a group of servers.
pub type Gid = u64;

/// The gid of a shard that has no owner.
pub const NO_GROUP: Gid = 0;

/// The number of a configuration, starting at 0.
pub type ConfigNum = u64;

/// The number with which a Query asks for the newest configuration, where the course uses -1. Any
/// other number for which there is no configuration has the same effect.
pub const NEWEST: ConfigNum = ConfigNum::MAX;

/// An assignment of shards to groups.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Config {
    /// The configuration's number. Number 0 has no groups, so none of its shards has an owner.
    pub num: ConfigNum,
    /// The owner of each shard.
    pub shards: [Gid; N_SHARDS],
    /// The names of each group's servers.
    pub groups: BTreeMap<Gid, Vec<String>>,
}

/// The RPCs that clients send to a server. This one is only an example of the syntax, so choose
/// your own arguments and results.
#[tarpc::service]
pub trait CtrlerService {
    /// Returns a configuration.
    async fn query(num: ConfigNum) -> Config;
}

/// An endpoint for calling one server. `CtrlerServiceClient::from(end.client())` turns an `End`
/// into a client whose methods are the RPCs.
pub type Port = ClientEnd<CtrlerServiceRequest, CtrlerServiceResponse>;

/// A server of the controller. Clones must be handles to the same server.
#[derive(Clone)]
pub struct ShardCtrlerServer {
    raft: Raft,
    state: Arc<Mutex<State>>,
}

/// The state that the tasks and the RPC handlers of one server share.
struct State {
    // Your fields here.
}

/// Starts a server from the state in `persister`, and returns immediately.
pub fn start_server(peers: Vec<RaftEnd>, me: ServerId, persister: Persister) -> ShardCtrlerServer {
    // Committed commands arrive on `_committed`. One of your tasks must keep reading from it.
    let (apply, _committed) = apply_channel();
    let raft = Raft::make(peers, me, persister, apply);
    ShardCtrlerServer { raft, state: Arc::new(Mutex::new(State {})) }
}

impl ShardCtrlerServer {
    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// Returns this server's RPC services: its own, named after its trait, and Raft's.
    pub fn services(&self) -> labrpc::Server {
        let answering = self.clone();
        let service = Service::new("CtrlerService", move |context, call| {
            answering.clone().serve().serve(context, call)
        });
        labrpc::Server::new().with(service).with(self.raft.service())
    }

    /// Stops the server. Its tasks should end.
    pub fn kill(&self) {
        self.raft.kill();
    }
}

impl CtrlerService for ShardCtrlerServer {
    async fn query(self, _: Context, _num: ConfigNum) -> Config {
        Config::default()
    }
}

/// A client. It makes one call at a time, and retries until it gets a reply.
pub struct Clerk {
    // Your fields here.
}

impl Clerk {
    /// Creates a client. `servers` holds one endpoint per server, in any order.
    pub fn new(servers: &[End]) -> Clerk {
        let _ = servers;
        Clerk {}
    }

    /// Returns configuration `num`, or the newest one if `num` does not exist.
    pub async fn query(&mut self, num: ConfigNum) -> Config {
        let _ = num;
        Config::default()
    }

    /// Adds groups. `servers` maps each new gid to the names of its servers.
    pub async fn join(&mut self, servers: BTreeMap<Gid, Vec<String>>) {
        let _ = servers;
    }

    /// Removes groups.
    pub async fn leave(&mut self, gids: &[Gid]) {
        let _ = gids;
    }

    /// Assigns one shard to one group.
    pub async fn move_shard(&mut self, shard: usize, gid: Gid) {
        let _ = (shard, gid);
    }
}
