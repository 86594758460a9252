//! Lets the lab's tasks pull a shard from a real server, one chunk at a time.

use std::sync::Arc;

use bytes::Bytes;
use kvraft::{kv, session::Request};
use kvraft_durable::DurableRsm;
use labrpc::{End, Server, Service};
use labrpc_tcp::local_end;
use shardkv::{ShardKvError, ShardKvService, TransferId};
use tarpc::{context::Context, server::Serve};

use super::{GroupMachine, ShardPieceServiceClient, next_piece, real_client};

/// A proxy that offers the lab's RPCs for one server of a source group. A call that gets no reply
/// counts as refused.
#[derive(Clone)]
pub(super) struct Source {
    server: End,
    destination: DurableRsm<GroupMachine>,
}

impl Source {
    /// Returns the endpoint through which the tasks of `destination` call `server`.
    pub(super) fn end(server: End, destination: DurableRsm<GroupMachine>) -> End {
        let source = Source { server, destination };
        let service = Service::new("ShardKvService", move |ctx, request| {
            source.clone().serve().serve(ctx, request)
        });
        local_end(Arc::new(Server::new().with(service)))
    }
}

impl ShardKvService for Source {
    async fn submit(self, _: Context, _: Request<kv::Command>) -> Result<String, ShardKvError> {
        unreachable!("the tasks send no client's request")
    }

    /// Asks for the next chunk, or else for the start of the shard. Data that cannot be decoded
    /// counts as a refusal, because in the log it would stop every server.
    async fn pull(self, context: Context, id: TransferId) -> Result<Bytes, ShardKvError> {
        let reply = match self.destination.inspect(|group| group.incomplete.next_chunk(id)) {
            Some(number) => {
                let client = ShardPieceServiceClient::from(self.server.client());
                client.piece(context, id, number).await
            }
            None => real_client(&self.server).pull(context, id).await,
        };
        let contents = reply.unwrap_or(Err(ShardKvError::NotReady))?;
        if let Err(error) = next_piece(&contents) {
            tracing::warn!("cannot decode the data of shard {}: {error}", id.shard);
            return Err(ShardKvError::NotReady);
        }
        Ok(contents)
    }

    async fn delete(self, context: Context, id: TransferId) -> Result<(), ShardKvError> {
        real_client(&self.server).delete(context, id).await.unwrap_or(Err(ShardKvError::NotReady))
    }
}
