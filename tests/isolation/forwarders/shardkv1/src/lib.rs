//! Proxies for the servers, clerks and controllers of Lab 5 of Spring 2026, which run in other
//! processes.

#![warn(clippy::disallowed_methods)]

pub mod shardcfg;

use kvsrv1::{Error, KvClerk, Version, to_result};
use isolation_protocol::{
    service::ShardKvArgs,
    spring_2026::{KvCall, Shardkv1Call, Shardkv1Client},
};
use isolation_proxy::{Process, Setup};
use raft::{Persister, Raft, RaftEnd, ServerId};
use shardcfg::{Gid, ShardConfig};

pub use isolation_proxy::MakeEnd;

/// The name of the executable that contains the solution.
const HOST_PROGRAM: &str = "shardkv1-host";

type Client = isolation_proxy::Client<Shardkv1Client, Shardkv1Call>;

/// A server. Clones are handles to the same server.
#[derive(Clone, Debug)]
pub struct ShardServer(Raft);

impl ShardServer {
    /// Starts a process from the state in `persister`.
    pub fn start(
        gid: Gid,
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> ShardServer {
        let raft_state_bytes_max = maxraftstate.map(|bytes| bytes as u64);
        let lab = isolation_protocol::encode(&ShardKvArgs { raft_state_bytes_max, gid });
        let setup = Setup::server(&peers, me, persister, lab);
        ShardServer(Raft::of(Process::start(HOST_PROGRAM, setup)))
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

/// A controller.
#[derive(Debug)]
pub struct ShardCtrler(Client);

impl ShardCtrler {
    /// Creates a controller that reaches all servers through `make_end`.
    pub fn new(make_end: MakeEnd) -> ShardCtrler {
        ShardCtrler(Client::new(HOST_PROGRAM, Shardkv1Client::Controller, make_end))
    }

    /// Stores the first configuration.
    pub async fn init_config(&mut self, config: ShardConfig) {
        self.0.write("InitConfig", Shardkv1Call::InitConfig(config.to_json()), |&()| true).await;
    }

    /// Returns the current configuration.
    pub async fn query(&mut self) -> ShardConfig {
        let json: String = self.0.call(Shardkv1Call::Query).await;
        ShardConfig::from_json(&json).expect("the provided `to_json` has written it")
    }

    /// Moves the shards, and makes `new` the current configuration.
    pub async fn change_config_to(&mut self, new: ShardConfig) {
        self.0.call::<()>(Shardkv1Call::ChangeConfigTo(new.to_json())).await;
    }

    /// Completes a change that another controller has begun.
    pub async fn init_controller(&mut self) {
        self.0.call::<()>(Shardkv1Call::InitController).await;
    }
}

/// A clerk.
#[derive(Debug)]
pub struct Clerk(Client);

impl Clerk {
    /// Creates a clerk that reaches the groups through `make_end`.
    pub fn new(make_end: MakeEnd, controller: ShardCtrler) -> Clerk {
        Clerk(Client::new(HOST_PROGRAM, Shardkv1Client::Clerk(controller.0.number()), make_end))
    }

    /// Returns the index of the server that last answered as a group's leader.
    pub fn leader(&self, gid: Gid) -> Option<usize> {
        self.0.call_at_once(Shardkv1Call::Leader(gid))
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        to_result(self.0.call(Shardkv1Call::Kv(KvCall::Get(key.into()))).await)
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let put = KvCall::Put(key.into(), value.into(), version);
        to_result(self.0.write("Put", Shardkv1Call::Kv(put), Result::is_ok).await).map(drop)
    }
}
