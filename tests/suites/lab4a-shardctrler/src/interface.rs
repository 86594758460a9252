//! All that the tests of Lab 4A need of a solution: the course's interface, in Rust's names. The crate `shardctrler` offers it as methods of its
//! `ShardCtrlerServer` and `Clerk`, with the types of the course's `common.go`: `Config { num, shards, groups }`, `N_SHARDS`, `Gid` and
//! `ConfigNum`. How it is built inside is nobody's business.

#![deny(unconditional_recursion)]

use std::{collections::BTreeMap, fmt::Display};

use labrpc::End;
use raft::{Persister, Raft, RaftEnd, ServerId};
use shardctrler::{Config, ConfigNum, Gid, ShardCtrlerServer};

/// The gid of no group: shards nobody has.
pub const NO_GROUP: Gid = 0;

/// The course's -1 in a Query. As any other number that there is no configuration of, it stands for the newest one.
pub const NEWEST: ConfigNum = ConfigNum::MAX;

/// A server of the controller: the course's `ShardCtrler`. Clones are handles to the same one.
pub trait Server: Clone + Send + Sync + 'static {
    /// `StartServer`, here a function `start_server`: goes on with what is in `persister`, and returns at once.
    fn start(peers: Vec<RaftEnd>, me: ServerId, persister: Persister) -> Self;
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
    /// The configuration of this number, or the newest.
    fn query(&mut self, num: ConfigNum) -> impl Future<Output = Config> + Send;
    /// Groups come, given with the names of their servers.
    fn join(&mut self, servers: BTreeMap<Gid, Vec<String>>) -> impl Future<Output = Answer> + Send;
    /// Groups go.
    fn leave(&mut self, gids: &[Gid]) -> impl Future<Output = Answer> + Send;
    /// `Move`: one shard goes to one group.
    fn move_shard(&mut self, shard: usize, gid: Gid) -> impl Future<Output = Answer> + Send;
}

/// The course's Join, Leave and Move return nothing, and so may yours. If they return `Result<Config, E>`, the tests look at it: the
/// configuration that the change has made, or why it was refused.
pub type Answer = Result<Option<Config>, String>;

impl Server for ShardCtrlerServer {
    fn start(peers: Vec<RaftEnd>, me: ServerId, persister: Persister) -> Self {
        shardctrler::start_server(peers, me, persister)
    }

    fn raft(&self) -> &Raft {
        ShardCtrlerServer::raft(self)
    }

    fn services(&self) -> labrpc::Server {
        ShardCtrlerServer::services(self)
    }

    fn kill(&self) {
        ShardCtrlerServer::kill(self);
    }
}

impl Clerk for shardctrler::Clerk {
    fn new(servers: &[End]) -> Self {
        shardctrler::Clerk::new(servers)
    }

    fn query(&mut self, num: ConfigNum) -> impl Future<Output = Config> + Send {
        shardctrler::Clerk::query(self, num)
    }

    async fn join(&mut self, servers: BTreeMap<Gid, Vec<String>>) -> Answer {
        shardctrler::Clerk::join(self, servers).await.into_answer()
    }

    async fn leave(&mut self, gids: &[Gid]) -> Answer {
        shardctrler::Clerk::leave(self, gids).await.into_answer()
    }

    async fn move_shard(&mut self, shard: usize, gid: Gid) -> Answer {
        shardctrler::Clerk::move_shard(self, shard, gid).await.into_answer()
    }
}

/// What a solution's own functions may return.
trait IntoAnswer {
    fn into_answer(self) -> Answer;
}

impl IntoAnswer for () {
    fn into_answer(self) -> Answer {
        Ok(None)
    }
}

impl IntoAnswer for Answer {
    fn into_answer(self) -> Answer {
        self
    }
}

impl<E: Display> IntoAnswer for Result<Config, E> {
    fn into_answer(self) -> Answer {
        self.map(Some).map_err(|refusal| refusal.to_string())
    }
}
