//! The traits of the type parameters `S` and `R`, and their implementations for the lab. They let a
//! program run this service with other commands and another storage. The lab provides this file.

use bytes::Bytes;
use kvraft::{Kv, NotLeader, Rsm, StateMachine, clerk::Group, kv, session::Request};
use raft::Raft;
use serde::{Serialize, de::DeserializeOwned};
use tarpc::{client::RpcError, context};

use crate::{Command, HandOver, Output, Refusal, ServerRpcClient, ShardKv};

/// The map that holds the keys of one shard.
pub trait Store:
    StateMachine<Output = String, Command: Sync> + Clone + Default + Serialize + DeserializeOwned + Sync
{
    /// Returns the key that a command operates on.
    fn key(command: &Self::Command) -> &str;

    /// Sends a client's request to a group, like [`Group::ask_all`]. Returns `None` if no server
    /// executes it, or if the group does not serve its key.
    fn send(
        group: &mut Group<ServerRpcClient>,
        request: &Request<Self::Command>,
    ) -> impl Future<Output = Option<String>> + Send;
}

impl Store for Kv {
    fn key(command: &kv::Command) -> &str {
        command.key()
    }

    async fn send(
        group: &mut Group<ServerRpcClient>,
        request: &Request<kv::Command>,
    ) -> Option<String> {
        let ask = |server: ServerRpcClient| async move {
            Ok(answer_of_group(server.submit(context::current(), request.clone()).await?))
        };
        group.ask_all(ask).await?.ok()
    }
}

/// Returns a server's reply if it holds for its whole group, and `None` to try another server.
pub fn answer_of_group(reply: Result<String, Refusal>) -> Option<Result<String, Refusal>> {
    Some(reply).filter(|reply| !matches!(reply, Err(Refusal::WrongLeader | Refusal::NotReady)))
}

/// One server's copy of the replicated state of its group.
pub trait Replicated: Send + Sync + 'static {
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

    /// Asks one server of the source group for a shard's data. Returns `Ok(None)` if it refuses.
    fn request_shard(
        &self,
        server: ServerRpcClient,
        id: HandOver,
    ) -> impl Future<Output = Result<Option<Bytes>, RpcError>> + Send;

    /// Asks one server of the source group to delete a shard's data. Returns `Ok(None)` if it
    /// refuses.
    fn request_deletion(
        server: ServerRpcClient,
        id: HandOver,
    ) -> impl Future<Output = Result<Option<()>, RpcError>> + Send;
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

    async fn request_shard(
        &self,
        server: ServerRpcClient,
        id: HandOver,
    ) -> Result<Option<Bytes>, RpcError> {
        Ok(server.pull(context::current(), id).await?.ok())
    }

    async fn request_deletion(
        server: ServerRpcClient,
        id: HandOver,
    ) -> Result<Option<()>, RpcError> {
        Ok(server.delete(context::current(), id).await?.ok())
    }
}
