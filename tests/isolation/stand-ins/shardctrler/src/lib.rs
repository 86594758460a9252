//! Servers and clerks of Lab 4A in processes of their own, as a run sees them: see the crate `raft` next to this one, which does the work.

#![warn(clippy::disallowed_methods)]

use std::collections::BTreeMap;

use bytes::Bytes;
use labrpc::End;
use messages::service::{Configuration, CtrlerOperation, CtrlerOutput};
use raft::{Beginning, Persister, Process, Raft, RaftEnd, ServerId, Storage};

/// How many shards there are.
pub const N_SHARDS: usize = 10;
/// Names a group of servers.
pub type Gid = u64;
/// Numbers configurations, from 0.
pub type ConfigNum = u64;

/// The program with a solution of Lab 4A.
const PROGRAM: &str = "shardctrler-host";

/// One configuration.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Config {
    /// Its number.
    pub num: ConfigNum,
    /// Whose each shard is; 0 if nobody's.
    pub shards: [Gid; N_SHARDS],
    /// The groups and the names of their servers.
    pub groups: BTreeMap<Gid, Vec<String>>,
}

/// A server. Clones are handles to the same one.
#[derive(Clone, Debug)]
pub struct ShardCtrlerServer {
    raft: Raft,
}

/// `StartServer`: starts a process with what `persister` holds.
pub fn start_server(peers: Vec<RaftEnd>, me: ServerId, persister: Persister) -> ShardCtrlerServer {
    let storage = Storage { me, peers: peers.len(), persister, apply: None };
    let ends = peers.iter().map(|end| end.untyped().clone()).collect();
    let beginning = Beginning { ends, storage: Some(storage), make_end: None, lab: Bytes::new() };
    ShardCtrlerServer { raft: Raft::of(Process::start(PROGRAM, beginning)) }
}

impl ShardCtrlerServer {
    /// The Raft server below.
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// What it offers on the network.
    pub fn services(&self) -> labrpc::Server {
        labrpc::Server::new().with(self.raft.service())
    }

    /// `Kill`.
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
    /// `MakeClerk`: one end to each server, in any order.
    pub fn new(servers: &[End]) -> Self {
        Clerk { clerk: raft::Clerk::new(PROGRAM, servers, None) }
    }

    /// The configuration of this number, or the newest.
    pub async fn query(&mut self, num: ConfigNum) -> Config {
        // A refused question has no configuration.
        self.operate(&CtrlerOperation::Query(num)).await.ok().flatten().unwrap_or_default()
    }

    /// Groups come. `None`: the solution's function returns nothing.
    ///
    /// # Errors
    /// Why it was refused.
    pub async fn join(&mut self, servers: BTreeMap<Gid, Vec<String>>) -> Result<Option<Config>, String> {
        self.operate(&CtrlerOperation::Join(servers)).await
    }

    /// Groups go.
    ///
    /// # Errors
    /// As [`Clerk::join`].
    pub async fn leave(&mut self, gids: &[Gid]) -> Result<Option<Config>, String> {
        self.operate(&CtrlerOperation::Leave(gids.to_vec())).await
    }

    /// One shard goes to one group.
    ///
    /// # Errors
    /// As [`Clerk::join`].
    pub async fn move_shard(&mut self, shard: usize, gid: Gid) -> Result<Option<Config>, String> {
        self.operate(&CtrlerOperation::Move(shard as u64, gid)).await
    }

    async fn operate(&mut self, operation: &CtrlerOperation) -> Result<Option<Config>, String> {
        let encoded = labgob::encode(operation).expect("numbers and texts can be encoded");
        let output = match operation {
            CtrlerOperation::Query(_) => self.clerk.read(encoded).await,
            _ => self.clerk.write(encoded).await,
        };
        let output: CtrlerOutput =
            labgob::decode(&output).map_err(|error| format!("it cannot be read: {error}"))?;
        output?.map(read).transpose()
    }
}

fn read(config: Configuration) -> Result<Config, String> {
    let Configuration { num, shards, groups } = config;
    let shards = shards.try_into().map_err(|shards: Vec<Gid>| format!("{} shards", shards.len()))?;
    Ok(Config { num, shards, groups })
}
