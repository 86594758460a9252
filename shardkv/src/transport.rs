//! The steps that depend on how much data fits into one message: transferring a shard, and sending
//! a client's request. The lab provides this file.

use bytes::Bytes;
use kvraft::{clerk::Group, kv::Command, session::Request};
use labgob::{DecodeError, Decoder};
use tarpc::client::RpcError;

use crate::{
    ShardKvServer,
    directory::ServerRpcClient,
    handover::{HandOver, Shard},
    shared::Shared,
};

/// The transport that this build uses.
#[cfg(not(feature = "servers"))]
pub(crate) type ActiveTransport = SingleMessageTransport;
/// The transport that this build uses.
#[cfg(feature = "servers")]
pub(crate) type ActiveTransport = crate::real_server::ChunkedTransport;

/// A way of moving data between groups and clients. A value of this type is part of a group's
/// replicated state, where it holds any shards that have arrived only in part.
pub(crate) trait Transport: Default {
    /// Encodes a departing shard as the source group's reply to `pull`.
    fn encode(id: HandOver, shard: &Shard) -> Bytes;

    /// Requests the data of an arriving shard from the source group. Returns `None` if none of its
    /// servers provides the data.
    async fn pull(
        destination: &Shared,
        id: HandOver,
        source: &mut Group<ServerRpcClient>,
    ) -> Option<Bytes>;

    /// Decodes data that [`Transport::pull`] returned. Returns the shard if it is complete now.
    fn receive(&mut self, id: HandOver, contents: &[u8]) -> Option<Shard>;

    /// Sends a client's request to a group, like [`Group::ask_all`]. `attempt` tries one server.
    async fn send<E, F>(
        group: &mut Group<ServerRpcClient>,
        request: &Request<Command>,
        attempt: impl Fn(ServerRpcClient, Request<Command>) -> F,
    ) -> Option<Result<String, E>>
    where
        F: Future<Output = Result<Option<Result<String, E>>, RpcError>>;

    /// Adds the RPC services that this transport needs, if any.
    fn add_services(_server: &ShardKvServer, services: labrpc::Server) -> labrpc::Server {
        services
    }

    /// Appends this transport's state, if any, to a snapshot.
    fn snapshot(&self, _out: &mut Vec<u8>) {}

    /// Reads what [`Transport::snapshot`] has written.
    fn restore(_from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        Ok(Self::default())
    }

    /// Returns the size of this transport's state in bytes.
    fn bytes(&self) -> usize {
        0
    }
}

/// The transport of the lab, where every shard and request fits into one message and one log entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SingleMessageTransport;

impl Transport for SingleMessageTransport {
    fn encode(_id: HandOver, shard: &Shard) -> Bytes {
        crate::SHARD.encode(shard).expect("a shard can be encoded").into()
    }

    async fn pull(_: &Shared, id: HandOver, source: &mut Group<ServerRpcClient>) -> Option<Bytes> {
        let attempt = |server: ServerRpcClient| async move {
            Ok(server.pull(tarpc::context::current(), id).await?.ok())
        };
        source.ask_all(attempt).await
    }

    fn receive(&mut self, _id: HandOver, contents: &[u8]) -> Option<Shard> {
        Some(crate::SHARD.decode(contents).expect("the source group sent an encoded shard"))
    }

    async fn send<E, F>(
        group: &mut Group<ServerRpcClient>,
        request: &Request<Command>,
        attempt: impl Fn(ServerRpcClient, Request<Command>) -> F,
    ) -> Option<Result<String, E>>
    where
        F: Future<Output = Result<Option<Result<String, E>>, RpcError>>,
    {
        group.ask_all(|server| attempt(server, request.clone())).await
    }
}
