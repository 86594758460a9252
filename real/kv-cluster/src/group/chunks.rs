//! The transport of the real servers, which moves a large shard in chunks of about a megabyte.
//!
//! Each chunk is a log entry of its own. The group therefore keeps serving its other shards during
//! a long transfer, and a new leader resumes where the previous one stopped. The RPCs call a chunk
//! a "piece".

use std::collections::BTreeMap;

use bytes::Bytes;
use labgob::{DecodeError, Decoder, Tag};
use serde::{Deserialize, Serialize};
use shardkv::{SHARD, TransferId};

use super::{
    Shard,
    splitting::{add_chunk, select_chunk},
};

/// The type tag of a chunk.
const CHUNK_TAG: Tag = Tag::new("shardkv piece");
/// The type tag of the incomplete shards in a snapshot.
const INCOMPLETE_SHARDS_TAG: Tag = Tag::new("shardkv parts");

/// One chunk of a shard, as it is sent and stored in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chunk {
    /// The source group's ID for the transfer. Chunks of different transfers must not be mixed.
    of: TransferId,
    /// The number of this chunk. The first is 0, but the numbers are not consecutive.
    number: u64,
    /// The number of the next chunk, or `None` if this is the last.
    next: Option<u64>,
    contents: Shard,
}

impl Chunk {
    /// Encodes the chunk with this number. Returns `None` if the shard is small enough to be sent
    /// in one message.
    pub(super) fn encode(of: TransferId, shard: &Shard, number: u64) -> Option<Bytes> {
        let (contents, next) = select_chunk(shard, number);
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
    of: TransferId,
    next: u64,
    contents: Shard,
}

/// The transport that sends large shards in chunks. It holds the shards of which only some chunks
/// have arrived.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChunkedTransport(BTreeMap<TransferId, IncompleteShard>);

impl ChunkedTransport {
    /// Returns the parts of the incomplete shards that have arrived.
    pub(super) fn shards(&self) -> impl Iterator<Item = &Shard> {
        self.0.values().map(|shard| &shard.contents)
    }

    /// Returns the number of the next chunk to request, or `None` if no chunk has arrived yet.
    pub(super) fn next_chunk(&self, id: TransferId) -> Option<u64> {
        self.0.get(&id).filter(|shard| shard.of == id).map(|shard| shard.next)
    }

    /// Returns whether `chunk` is the next one after the chunks that have arrived, or is the first
    /// chunk of a new series.
    fn is_expected_chunk(&self, id: TransferId, chunk: &Chunk) -> bool {
        let incomplete = self.0.get(&id).filter(|shard| shard.of == chunk.of);
        incomplete.map_or(0, |shard| shard.next) == chunk.number
    }

    /// Returns whether `contents` is a whole shard, or the chunk that is needed next.
    pub(super) fn expects(&self, id: TransferId, contents: &[u8]) -> bool {
        CHUNK_TAG.decode(contents).ok().is_none_or(|chunk| self.is_expected_chunk(id, &chunk))
    }

    /// Encodes the first chunk of a large shard, or all of a small one.
    pub(super) fn encode(id: TransferId, shard: &Shard) -> Bytes {
        Chunk::encode(id, shard, 0)
            .unwrap_or_else(|| SHARD.encode(shard).expect("a shard can be encoded").into())
    }

    /// Adds the received data, and returns the shard if it is complete now. Ignores a chunk that is
    /// a duplicate or out of order.
    pub(super) fn receive(&mut self, id: TransferId, contents: &[u8]) -> Option<Shard> {
        let Ok(chunk) = CHUNK_TAG.decode::<Chunk>(contents) else {
            self.0.remove(&id);
            return Some(SHARD.decode(contents).expect("the source group sent an encoded shard"));
        };
        if !self.is_expected_chunk(id, &chunk) {
            return None;
        }
        let Chunk { of, next, contents, .. } = chunk;
        let earlier = self.0.remove(&id).filter(|shard| shard.of == of);
        let mut shard = earlier.map_or_else(Shard::default, |shard| shard.contents);
        add_chunk(&mut shard, contents);
        let Some(next) = next else { return Some(shard) };
        self.0.insert(id, IncompleteShard { of, next, contents: shard });
        None
    }

    pub(super) fn snapshot(&self, out: &mut Vec<u8>) {
        INCOMPLETE_SHARDS_TAG.encode_into(self, out).expect("shards can be encoded");
    }

    /// Reads what `snapshot` has written. Before data format 6, that may be nothing.
    pub(super) fn restore(from: &mut Decoder<'_>) -> Result<Self, DecodeError> {
        if from.is_empty() {
            Ok(ChunkedTransport::default())
        } else {
            from.get_tagged(INCOMPLETE_SHARDS_TAG)
        }
    }
}
