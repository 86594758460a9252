//! Splits the map and its session table into chunks. Lab 4 transfers a large shard in chunks, so
//! that no message or log entry is large.

use std::collections::BTreeMap;

use kvraft::session::ClientId;

use super::Shard;
use crate::{Kv, values::BUCKETS};

/// The approximate size of a chunk. A chunk is larger if it contains a value that exceeds this
/// size.
const CHUNK_BYTES: usize = 1 << 20;

/// Returns the chunk with number `first`, and the number of the next chunk if there is one. The
/// first chunk has number 0. All servers divide the same data in the same way, so each chunk
/// may come from a different server.
pub(super) fn select_chunk(shard: &Shard, first: u64) -> (Shard, Option<u64>) {
    let (values, clients) = (&shard.machine().values, &shard.sessions().last);
    let mut answers = BTreeMap::<u64, usize>::new();
    for (client, (_, answer)) in clients {
        *answers.entry(client % BUCKETS).or_default() +=
            size_of::<ClientId>() + answer.as_ref().map_or(0, String::len);
    }
    let mut bytes = 0;
    let next = (first..BUCKETS).find(|number| {
        let is_next = bytes >= CHUNK_BYTES;
        bytes += values.bucket_bytes(*number) + answers.get(number).unwrap_or(&0);
        is_next
    });
    let numbers = first..next.unwrap_or(BUCKETS);
    let selected = clients.iter().filter(|(client, _)| numbers.contains(&(*client % BUCKETS)));
    let sessions = selected.map(|(client, last)| (*client, last.clone())).collect();
    let mut chunk = Shard::new(Kv { values: values.select_buckets(numbers) });
    chunk.parts_mut().1.last = sessions;
    (chunk, next)
}

/// Adds the keys and sessions of `chunk` to `shard`.
pub(super) fn add_chunk(shard: &mut Shard, mut chunk: Shard) {
    let (kv, sessions) = shard.parts_mut();
    for (key, value) in chunk.machine().values.iter() {
        kv.values.insert(key, value);
    }
    sessions.last.extend(chunk.parts_mut().1.last.drain());
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Command;
    use kvraft::{StateMachine, session::Request};

    /// The chunks contain every key and session exactly once. No chunk is large, even if some
    /// values and stored replies are.
    #[test]
    fn the_chunks_add_up_to_the_whole_state() {
        let (mut whole, long) = (Shard::default(), "v".repeat(CHUNK_BYTES / 4));
        for number in 0..1000_u64 {
            let (client, is_long) = (number.wrapping_mul(0x9E37_79B9_7F4A_7C15), number % 100 == 0);
            let value = if is_long { &long } else { "short" };
            let command = Command::Put { key: number.to_string(), value: value.into() };
            whole.apply(Request { client, serial: 1, command });
            whole.parts_mut().1.remember(!client, 1, is_long.then(|| long.clone()));
        }
        let (mut copy, mut next, mut pieces) = (Shard::default(), Some(0), 0);
        while let Some(first) = next {
            let piece;
            (piece, next) = select_chunk(&whole, first);
            assert!(labgob::encoded_len(&piece).expect("it can be encoded") < 2 * CHUNK_BYTES);
            add_chunk(&mut copy, piece);
            pieces += 1;
        }
        assert!(copy == whole && (4..=6).contains(&pieces), "{pieces} pieces");
    }
}
