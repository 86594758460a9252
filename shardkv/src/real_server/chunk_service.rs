//! What groups ask each other about large shards, beyond the labs' `pull`: that one gives the first piece.

use bytes::Bytes;
use labrpc::{ClientEnd, Service};
use tarpc::{
    client::RpcError,
    context::{self, Context},
    server::Serve,
};

use crate::{
    Departure, HandOver, Refusal, ShardKvServer, directory::Server, real_server::chunks::Piece, rpc,
};

/// Gives a shard piece by piece.
#[tarpc::service]
pub trait ShardPieceService {
    /// The piece of this number of a departing shard. Any server of the group may answer: the contents are frozen,
    /// and their pieces the same at all of them.
    async fn piece(id: HandOver, number: u64) -> Result<Bytes, Refusal>;
}

/// A port to one server.
pub type ShardPieceEnd = ClientEnd<ShardPieceServiceRequest, ShardPieceServiceResponse>;

impl ShardKvServer {
    /// By which others can ask.
    pub(crate) fn piece_service(&self) -> Service {
        let server = self.clone();
        Service::new("ShardPieceService", move |ctx, request| {
            ShardPieceService::serve(server.clone()).serve(ctx, request)
        })
    }
}

impl ShardPieceService for ShardKvServer {
    async fn piece(self, _: Context, id: HandOver, number: u64) -> Result<Bytes, Refusal> {
        let departing = self.rsm().inspect(|group| group.departures().get(&id).cloned());
        let Some(Departure::Ready(contents)) = departing else { return Err(Refusal::NotReady) };
        Piece::encoded(id, &contents, number).ok_or(Refusal::NotReady)
    }
}

/// Asks one server for a piece.
pub(crate) async fn pull(
    server: Server,
    id: HandOver,
    number: u64,
) -> Result<Option<Bytes>, RpcError> {
    let client = ShardPieceServiceClient::from(rpc::end(&server).client());
    Ok(client.piece(context::current(), id, number).await?.ok())
}
