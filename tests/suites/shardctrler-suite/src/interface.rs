//! The interface that the tests of Lab 4A require of a solution. It is the course's interface with
//! Rust names. The crate `shardctrler` provides it as methods of `ShardCtrlerServer` and `Clerk`,
//! together with the types of the course's `common.go`: `Config { num, shards, groups }`,
//! `N_SHARDS`, `Gid` and `ConfigNum`. It may use any internal design.

use std::{collections::BTreeMap, fmt::Display};

use labrpc::End;
use raft::{Persister, Raft, RaftEnd, ServerId};
use shardctrler::{Config, ConfigNum, Gid, ShardCtrlerServer};
use shardctrler_tests::common;

/// The gid of a shard that has no owner.
pub const NO_GROUP: Gid = 0;

/// The course's -1 in a Query. Like any other number for which there is no configuration, it
/// selects the newest one.
pub const NEWEST: ConfigNum = ConfigNum::MAX;

/// A server of the controller: the course's `ShardCtrler`. Clones are handles to the same one.
pub trait Server: Clone + Send + Sync + 'static {
    /// `StartServer`, which you write as a function `start_server`: starts a server from the state
    /// in `persister`, and returns immediately.
    fn start(peers: Vec<RaftEnd>, me: ServerId, persister: Persister) -> Self;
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
    /// Returns configuration `num`, or the newest one if `num` does not exist.
    fn query(&mut self, num: ConfigNum) -> impl Future<Output = Config> + Send;
    /// Adds groups, each with the names of its servers.
    fn join(&mut self, servers: BTreeMap<Gid, Vec<String>>) -> impl Future<Output = Answer> + Send;
    /// Removes groups.
    fn leave(&mut self, gids: &[Gid]) -> impl Future<Output = Answer> + Send;
    /// `Move`: assigns one shard to one group.
    fn move_shard(&mut self, shard: usize, gid: Gid) -> impl Future<Output = Answer> + Send;
}

/// The result of a Join, Leave or Move. The course's Join, Leave and Move return nothing, and yours
/// may do the same. If they return `Result<Config, E>`, the tests check the result, which is the
/// new configuration or the reason why the request was rejected.
pub type Answer = Result<Option<Config>, String>;

impl Server for ShardCtrlerServer {
    fn start(peers: Vec<RaftEnd>, me: ServerId, persister: Persister) -> Self {
        shardctrler::start_server(peers, me, persister)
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

impl Clerk for shardctrler::Clerk {
    fn new(servers: &[End]) -> Self {
        calls::new_clerk(servers)
    }

    fn query(&mut self, num: ConfigNum) -> impl Future<Output = Config> + Send {
        calls::query(self, num)
    }

    async fn join(&mut self, servers: BTreeMap<Gid, Vec<String>>) -> Answer {
        calls::join(self, servers).await
    }

    async fn leave(&mut self, gids: &[Gid]) -> Answer {
        calls::leave(self, gids).await
    }

    async fn move_shard(&mut self, shard: usize, gid: Gid) -> Answer {
        calls::move_shard(self, shard, gid).await
    }
}

/// Calls the solution's methods where the traits above are not in scope. Inside their `impl`, the
/// call of a missing method would find the trait's own, and the compiler would report a cycle.
mod calls {
    use shardctrler::Clerk;

    use super::{
        Answer, BTreeMap, Config, ConfigNum, End, Gid, IntoAnswer, Raft, ShardCtrlerServer,
    };

    pub(super) fn raft(server: &ShardCtrlerServer) -> &Raft {
        ShardCtrlerServer::raft(server)
    }

    pub(super) fn services(server: &ShardCtrlerServer) -> labrpc::Server {
        ShardCtrlerServer::services(server)
    }

    pub(super) fn kill(server: &ShardCtrlerServer) {
        ShardCtrlerServer::kill(server);
    }

    pub(super) fn new_clerk(servers: &[End]) -> Clerk {
        Clerk::new(servers)
    }

    pub(super) fn query(clerk: &mut Clerk, num: ConfigNum) -> impl Future<Output = Config> + Send {
        Clerk::query(clerk, num)
    }

    pub(super) async fn join(clerk: &mut Clerk, servers: BTreeMap<Gid, Vec<String>>) -> Answer {
        Clerk::join(clerk, servers).await.into_answer()
    }

    pub(super) async fn leave(clerk: &mut Clerk, gids: &[Gid]) -> Answer {
        Clerk::leave(clerk, gids).await.into_answer()
    }

    pub(super) async fn move_shard(clerk: &mut Clerk, shard: usize, gid: Gid) -> Answer {
        Clerk::move_shard(clerk, shard, gid).await.into_answer()
    }
}

/// Converts the solution's configuration to that of the tests.
pub(crate) fn to_common(config: Config) -> common::Config {
    common::Config { num: config.num, shards: config.shards, groups: config.groups }
}

/// Converts each return type that a solution's Join, Leave and Move may have into `Answer`, the
/// common result type that the tests check.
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
