//! The traits of the type parameters `S` and `R`. They let a program run this service with other
//! commands and another storage. The lab provides this file.

use kvraft::{Kv, NotLeader, Rsm, StateMachine, clerk::Group, session::Request};
use raft::Raft;
use serde::{Serialize, de::DeserializeOwned};

use crate::{Command, Output, ServerRpcClient, ShardKv};
pub use crate::{
    clerk::{WrongGroup, answer_of_group},
    movers::SourceCalls,
};

/// The map that holds the keys of one shard.
pub trait Store:
    StateMachine<Output = String, Command: Sync> + Clone + Default + Serialize + DeserializeOwned + Sync
{
    /// Returns the key that a command operates on.
    fn key(command: &Self::Command) -> &str;

    /// Sends a client's request to a group, like [`Group::ask_all`]. Returns `None` if no server
    /// answers.
    fn send(
        group: &mut Group<ServerRpcClient>,
        request: &Request<Self::Command>,
    ) -> impl Future<Output = Option<Result<String, WrongGroup>>> + Send;
}

/// One server's copy of the replicated state of its group.
pub trait Replicated: SourceCalls + Send + Sync + 'static {
    /// The map that holds the keys of one shard.
    type Store: Store;

    /// See [`Rsm::raft`].
    fn raft(&self) -> &Raft;

    /// See [`Rsm::inspect`].
    fn inspect<T>(&self, look: impl FnOnce(&ShardKv<Self::Store>) -> T) -> T;

    /// See [`Rsm::submit`].
    fn submit(
        &self,
        command: Command<Self::Store>,
    ) -> impl Future<Output = Result<Output, NotLeader>> + Send;

    /// See [`Rsm::kill`].
    fn kill(&self);
}

impl Replicated for Rsm<ShardKv> {
    type Store = Kv;

    fn raft(&self) -> &Raft {
        Rsm::raft(self)
    }

    fn inspect<T>(&self, look: impl FnOnce(&ShardKv) -> T) -> T {
        Rsm::inspect(self, look)
    }

    async fn submit(&self, command: Command) -> Result<Output, NotLeader> {
        Rsm::submit(self, command).await
    }

    fn kill(&self) {
        Rsm::kill(self);
    }
}
