//! Large shards come in pieces, each in an entry of its own. So the group goes on with its other shards meanwhile,
//! however long it takes, and the next leader goes on where the last one was. In the labs every shard is small, and
//! comes whole.

use std::collections::BTreeMap;

use bytes::Bytes;
use kvraft::StateMachine;
use labgob::{DecodeError, Decoder, Tag};
use serde::{Deserialize, Serialize};

use crate::ShardKv;
use crate::handover::{HandOver, SHARD, Shard};

/// What a piece begins with, and in a snapshot the shards that have come in part.
const PIECE: Tag = Tag::new("shardkv piece");
const PARTS: Tag = Tag::new("shardkv parts");

/// A piece of a shard, as it travels and is in the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Piece {
    /// The hand-over by which its source knows the shard: pieces of another one do not fit.
    of: HandOver,
    /// Its number, and that of the next one.
    number: u64,
    next: Option<u64>,
    contents: Shard,
}

impl Piece {
    /// The piece of this number, encoded. `None` if the shard is a small one, and goes whole.
    pub(crate) fn encoded(of: HandOver, shard: &Shard, number: u64) -> Option<Bytes> {
        let (contents, next) = shard.piece(number);
        if number == 0 && next.is_none() {
            return None;
        }
        let piece = Piece { of, number, next, contents };
        Some(PIECE.encode(&piece).expect("a shard can be encoded").into())
    }
}

/// The number of the piece behind this one; `None` if there is none, or this is a whole shard.
///
/// # Errors
/// If it is neither.
pub fn next_piece(contents: &[u8]) -> Result<Option<u64>, DecodeError> {
    match PIECE.decode::<Piece>(contents) {
        Ok(piece) => Ok(piece.next),
        Err(_) => SHARD.decode::<Shard>(contents).map(|_| None),
    }
}

/// What is here of a shard: pieces up to one, and the number of the next.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Part {
    of: HandOver,
    next: u64,
    contents: Shard,
}

/// Shards that have come in part.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Parts(BTreeMap<HandOver, Part>);

impl Parts {
    pub(crate) fn bytes(&self) -> usize {
        self.0.values().filter_map(|part| part.contents.bytes()).sum()
    }
}

impl ShardKv {
    /// Appends to a snapshot what has come in part. If there is nothing, older releases can read it.
    pub(crate) fn write_parts(&self, out: &mut Vec<u8>) {
        if !self.parts.0.is_empty() {
            PARTS.encode_into(&self.parts, out).expect("shards can be encoded");
        }
    }

    /// Reads what [`ShardKv::write_parts`] has written.
    pub(crate) fn read_parts(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.parts = if from.is_empty() { Parts::default() } else { from.get_tagged(PARTS)? };
        Ok(())
    }

    /// Which piece of an arriving shard is missing; `None` if nothing is here yet.
    pub(crate) fn next_piece(&self, id: HandOver) -> Option<u64> {
        self.parts.0.get(&id).filter(|part| part.of == id).map(|part| part.next)
    }

    /// Whether this is what an arriving shard lacks: the next piece, or the whole.
    pub(crate) fn lacks(&self, id: HandOver, contents: &[u8]) -> bool {
        match PIECE.decode(contents) {
            Ok(piece) => self.lacks_piece(id, &piece),
            Err(_) => self.awaits(id),
        }
    }

    fn awaits(&self, id: HandOver) -> bool {
        self.arrivals.get(&id).is_some_and(|arrival| !arrival.installed)
    }

    fn lacks_piece(&self, id: HandOver, piece: &Piece) -> bool {
        let part = self.parts.0.get(&id).filter(|part| part.of == piece.of);
        self.awaits(id) && part.map_or(0, |part| part.next) == piece.number
    }

    /// Takes a piece if it is the one that is lacking, and installs the shard with the last. Gives back what is no
    /// piece.
    pub(crate) fn take_piece(&mut self, id: HandOver, contents: Bytes) -> Option<Bytes> {
        let Ok(piece) = PIECE.decode::<Piece>(&contents) else {
            self.parts.0.remove(&id);
            return Some(contents);
        };
        if !self.lacks_piece(id, &piece) {
            return None;
        }
        let Piece { of, next, contents, .. } = piece;
        let before = self.parts.0.remove(&id).filter(|part| part.of == of);
        let mut whole = before.map_or_else(Shard::default, |part| part.contents);
        whole.add(contents);
        if let Some(next) = next {
            self.parts.0.insert(id, Part { of, next, contents: whole });
        } else {
            self.arrivals.get_mut(&id)?.installed = true;
            self.put(id, whole);
        }
        None
    }
}
