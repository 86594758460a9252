//! The transport of the real servers, which moves a large shard in chunks of about a megabyte.
//!
//! Each chunk is a log entry of its own. The group therefore keeps serving its other shards during
//! a long transfer, and a new leader resumes where the previous one stopped. The RPCs call a chunk
//! a "piece".

use std::collections::BTreeMap;

use bytes::Bytes;
use kvraft::{StateMachine, clerk::Group, kv::Command, session::Request};
use labgob::{DecodeError, Decoder, Tag};
use labrpc::{ClientEnd, Service};
use serde::{Deserialize, Serialize};
use tarpc::{
    client::RpcError,
    context::{self, Context},
    server::Serve,
};

use crate::{
    Departure, HandOver, Refusal, SHARD, Shard, ShardKv, ShardKvServer,
    directory::ServerRpcClient,
    rpc,
    shared::Shared,
    transport::{SingleMessageTransport, Transport},
};

/// The type tag of a chunk.
const CHUNK_TAG: Tag = Tag::new("shardkv piece");
/// The type tag of the incomplete shards in a snapshot.
const INCOMPLETE_SHARDS_TAG: Tag = Tag::new("shardkv parts");

/// One chunk of a shard, as it is sent and stored in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chunk {
    /// The source group's ID for the transfer. Chunks of different transfers must not be mixed.
    of: HandOver,
    /// The number of this chunk. The first is 0, but the numbers are not consecutive.
    number: u64,
    /// The number of the next chunk, or `None` if this is the last.
    next: Option<u64>,
    contents: Shard,
}

impl Chunk {
    /// Encodes the chunk with this number. Returns `None` if the shard is small enough to be sent
    /// in one message.
    fn encode(of: HandOver, shard: &Shard, number: u64) -> Option<Bytes> {
        let (contents, next) = shard.piece(number);
        if number == 0 && next.is_none() {
            return None;
        }
        let chunk = Chunk { of, number, next, contents };
        Some(CHUNK_TAG.encode(&chunk).expect("a shard can be encoded").into())
    }
}

/// Returns the number of the chunk that follows `contents`, or `None` if `contents` is the last
/// chunk or a whole shard.
///
/// # Errors
/// Returns an error if `contents` is neither a chunk nor a shard.
pub fn next_piece(contents: &[u8]) -> Result<Option<u64>, DecodeError> {
    match CHUNK_TAG.decode::<Chunk>(contents) {
        Ok(chunk) => Ok(chunk.next),
        Err(_) => SHARD.decode::<Shard>(contents).map(|_| None),
    }
}

/// The chunks of one shard that have arrived so far, and the number of the next.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct IncompleteShard {
    of: HandOver,
    next: u64,
    contents: Shard,
}

/// The transport that sends large shards in chunks. It holds the shards of which only some chunks
/// have arrived.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunkedTransport(BTreeMap<HandOver, IncompleteShard>);

impl ChunkedTransport {
    /// Returns the parts of the incomplete shards that have arrived.
    pub(super) fn shards(&self) -> impl Iterator<Item = &Shard> {
        self.0.values().map(|shard| &shard.contents)
    }

    /// Returns the number of the next chunk to request, or `None` if no chunk has arrived yet.
    fn next_chunk(&self, id: HandOver) -> Option<u64> {
        self.0.get(&id).filter(|shard| shard.of == id).map(|shard| shard.next)
    }

    /// Returns whether `chunk` is the next one after the chunks that have arrived, or is the first
    /// chunk of a new series.
    fn is_expected_chunk(&self, id: HandOver, chunk: &Chunk) -> bool {
        let incomplete = self.0.get(&id).filter(|shard| shard.of == chunk.of);
        incomplete.map_or(0, |shard| shard.next) == chunk.number
    }
}

impl Transport for ChunkedTransport {
    /// Encodes the first chunk of a large shard, or all of a small one.
    fn encode(id: HandOver, shard: &Shard) -> Bytes {
        Chunk::encode(id, shard, 0).unwrap_or_else(|| SingleMessageTransport::encode(id, shard))
    }

    async fn pull(
        destination: &Shared,
        id: HandOver,
        source: &mut Group<ServerRpcClient>,
    ) -> Option<Bytes> {
        let number = destination.rsm.inspect(|group| group.transport.next_chunk(id));
        source.ask_all(|server| pull_chunk(server, id, number)).await
    }

    /// Adds the received data, and returns the shard if it is complete now. Ignores a chunk that is
    /// a duplicate or out of order.
    fn receive(&mut self, id: HandOver, contents: &[u8]) -> Option<Shard> {
        let Ok(chunk) = CHUNK_TAG.decode::<Chunk>(contents) else {
            self.0.remove(&id);
            return SingleMessageTransport.receive(id, contents);
        };
        if !self.is_expected_chunk(id, &chunk) {
            return None;
        }
        let Chunk { of, next, contents, .. } = chunk;
        let earlier = self.0.remove(&id).filter(|shard| shard.of == of);
        let mut shard = earlier.map_or_else(Shard::default, |shard| shard.contents);
        shard.add(contents);
        let Some(next) = next else { return Some(shard) };
        self.0.insert(id, IncompleteShard { of, next, contents: shard });
        None
    }

    /// Sends a client's request to a group. A large request goes only to a server that has just
    /// answered a small probe.
    async fn send<E, F>(
        group: &mut Group<ServerRpcClient>,
        request: &Request<Command>,
        attempt: impl Fn(ServerRpcClient, Request<Command>) -> F,
    ) -> Option<Result<String, E>>
    where
        F: Future<Output = Result<Option<Result<String, E>>, RpcError>>,
    {
        let Some(probe) = request.probe() else {
            return SingleMessageTransport::send(group, request, attempt).await;
        };
        if let Err(refusal) = SingleMessageTransport::send(group, &probe, &attempt).await? {
            return Some(Err(refusal));
        }
        group.ask_last(request, |server| attempt(server, request.clone())).await
    }

    fn add_services(server: &ShardKvServer, services: labrpc::Server) -> labrpc::Server {
        let server = server.clone();
        services.with(Service::new("ShardPieceService", move |ctx, request| {
            ShardPieceService::serve(server.clone()).serve(ctx, request)
        }))
    }

    /// Writes nothing if no shard is incomplete, so that older releases can read the snapshot.
    fn snapshot(&self, out: &mut Vec<u8>) {
        if !self.0.is_empty() {
            INCOMPLETE_SHARDS_TAG.encode_into(self, out).expect("shards can be encoded");
        }
    }

    fn restore(from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        if from.is_empty() {
            Ok(ChunkedTransport::default())
        } else {
            from.get_tagged(INCOMPLETE_SHARDS_TAG)
        }
    }

    fn bytes(&self) -> usize {
        self.shards().filter_map(Shard::bytes).sum()
    }
}

impl ShardKv {
    /// Returns whether an arriving shard needs `contents`, which is a chunk or a whole shard.
    pub(super) fn needs_shard_data(&self, id: HandOver, contents: &[u8]) -> bool {
        let is_awaited = self.arrivals().get(&id).is_some_and(|arrival| !arrival.installed);
        is_awaited
            && CHUNK_TAG
                .decode(contents)
                .ok()
                .is_none_or(|chunk| self.transport.is_expected_chunk(id, &chunk))
    }
}

/// The RPC for the later chunks of a large shard. The lab's `pull` returns the first chunk.
#[tarpc::service]
pub trait ShardPieceService {
    /// Returns one chunk of a departing shard. Any server of the group may answer, because the data
    /// is frozen and all servers divide it into the same chunks.
    async fn piece(id: HandOver, number: u64) -> Result<Bytes, Refusal>;
}

/// An endpoint for requesting chunks from one server.
pub type ShardPieceEnd = ClientEnd<ShardPieceServiceRequest, ShardPieceServiceResponse>;

impl ShardPieceService for ShardKvServer {
    async fn piece(self, _: Context, id: HandOver, number: u64) -> Result<Bytes, Refusal> {
        let departing = self.rsm().inspect(|group| group.departures().get(&id).cloned());
        let Some(Departure::Ready(contents)) = departing else { return Err(Refusal::NotReady) };
        Chunk::encode(id, &contents, number).ok_or(Refusal::NotReady)
    }
}

/// Asks one server for the chunk with this number, or else for the start of the shard. Data that
/// cannot be decoded counts as a refusal, because in the log it would stop every server.
async fn pull_chunk(
    server: ServerRpcClient,
    id: HandOver,
    number: Option<u64>,
) -> Result<Option<Bytes>, RpcError> {
    let reply = match number {
        Some(number) => {
            let client = ShardPieceServiceClient::from(rpc::untyped_endpoint(&server).client());
            client.piece(context::current(), id, number).await?
        }
        None => server.pull(context::current(), id).await?,
    };
    let warn = |error: &_| tracing::warn!("cannot decode the data of shard {}: {error}", id.shard);
    Ok(reply.ok().filter(|contents| next_piece(contents).inspect_err(warn).is_ok()))
}
