//! Proxies for Lab 4A servers and clerks that run in their own processes. The neighbouring crate
//! `raft` starts those processes and communicates with them.

#![warn(clippy::disallowed_methods)]

use std::collections::BTreeMap;

use bytes::Bytes;
use labrpc::End;
use isolation_protocol::service::{Configuration, CtrlerOperation, CtrlerOutput};
use raft::{Persister, Process, Raft, RaftEnd, ServerId, Setup, Storage};

/// How many shards there are.
pub const N_SHARDS: usize = 10;
/// The ID of a group of servers.
pub type Gid = u64;
/// The number of a configuration, starting at 0.
pub type ConfigNum = u64;

/// The name of the executable that contains the solution of Lab 4A.
const HOST_PROGRAM: &str = "shardctrler-host";

/// One configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    /// The configuration's number.
    pub num: ConfigNum,
    /// The owner of each shard, or 0 if it is unassigned.
    pub shards: [Gid; N_SHARDS],
    /// The groups and the names of their servers.
    pub groups: BTreeMap<Gid, Vec<String>>,
}

/// A server. Clones are handles to the same server.
#[derive(Clone, Debug)]
pub struct ShardCtrlerServer {
    raft: Raft,
}

/// `StartServer`: starts a process from the state in `persister`.
pub fn start_server(peers: Vec<RaftEnd>, me: ServerId, persister: Persister) -> ShardCtrlerServer {
    let storage = Storage { me, peers: peers.len(), persister, apply: None };
    let ends = peers.iter().map(|end| end.untyped().clone()).collect();
    let setup = Setup { ends, storage: Some(storage), make_end: None, lab: Bytes::new() };
    ShardCtrlerServer { raft: Raft::of(Process::start(HOST_PROGRAM, setup)) }
}

impl ShardCtrlerServer {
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
#[derive(Debug)]
pub struct Clerk {
    clerk: raft::Clerk,
}

impl Clerk {
    /// `MakeClerk`: creates a clerk from one endpoint per server, in any order.
    pub fn new(servers: &[End]) -> Self {
        Clerk { clerk: raft::Clerk::new(HOST_PROGRAM, servers, None) }
    }

    /// Returns configuration `num`, or the newest one if `num` is too large.
    pub async fn query(&mut self, num: ConfigNum) -> Config {
        // A refused query yields the default configuration.
        self.operate(&CtrlerOperation::Query(num)).await.ok().flatten().unwrap_or_default()
    }

    /// Adds groups. Returns `None` if the solution's method returns no configuration.
    ///
    /// # Errors
    /// The reason why the change was refused.
    pub async fn join(
        &mut self,
        servers: BTreeMap<Gid, Vec<String>>,
    ) -> Result<Option<Config>, String> {
        self.operate(&CtrlerOperation::Join(servers)).await
    }

    /// Removes groups.
    ///
    /// # Errors
    /// As [`Clerk::join`].
    pub async fn leave(&mut self, gids: &[Gid]) -> Result<Option<Config>, String> {
        self.operate(&CtrlerOperation::Leave(gids.to_vec())).await
    }

    /// Assigns one shard to one group.
    ///
    /// # Errors
    /// As [`Clerk::join`].
    pub async fn move_shard(&mut self, shard: usize, gid: Gid) -> Result<Option<Config>, String> {
        self.operate(&CtrlerOperation::Move(shard as u64, gid)).await
    }

    /// Executes an operation in the clerk's process. Returns `Ok(None)` if the solution's method
    /// returns no configuration.
    async fn operate(&mut self, operation: &CtrlerOperation) -> Result<Option<Config>, String> {
        let encoded = labgob::encode(operation).expect("numbers and texts can be encoded");
        let output = match operation {
            CtrlerOperation::Query(_) => self.clerk.read(encoded).await,
            _ => self.clerk.write(encoded).await,
        };
        let output: CtrlerOutput = labgob::decode(&output)
            .map_err(|error| format!("the clerk's result cannot be decoded: {error}"))?;
        output?.map(config_from_message).transpose()
    }
}

/// Converts a configuration received from the clerk's process. Fails if it has the wrong number of
/// shards.
fn config_from_message(config: Configuration) -> Result<Config, String> {
    let Configuration { num, shards, groups } = config;
    let shards = shards.try_into().map_err(|shards: Vec<Gid>| {
        format!("the configuration has {} shards instead of {N_SHARDS}", shards.len())
    })?;
    Ok(Config { num, shards, groups })
}
