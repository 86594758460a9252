//! The map of keys and values in pieces, with the sessions of its clients. Large shards of Lab 4 travel so: no
//! message and no log entry is long, however much there is.

use std::collections::BTreeMap;

use super::values::PARTS;
use crate::{
    kv::Kv,
    session::{ClientId, ExactlyOnce, Sessions},
};

/// How many bytes a piece has, about. One value may be longer.
const PIECE_BYTES: usize = 1 << 20;

impl ExactlyOnce<Kv> {
    /// The piece that begins with number `first`, and the number of the next one, if there is more. The first one has
    /// number 0. Keys and clients are numbered alike at all servers, so each piece can come from another one.
    pub fn piece(&self, first: u64) -> (Self, Option<u64>) {
        let (values, clients) = (&self.machine.values, &self.sessions.last);
        let mut answers = BTreeMap::<u64, usize>::new();
        for (client, (_, answer)) in clients {
            *answers.entry(client % PARTS).or_default() +=
                size_of::<ClientId>() + answer.as_ref().map_or(0, String::len);
        }
        let mut bytes = 0;
        let next = (first..PARTS).find(|number| {
            let is_next = bytes >= PIECE_BYTES;
            bytes += values.part_bytes(*number) + answers.get(number).unwrap_or(&0);
            is_next
        });
        let numbers = first..next.unwrap_or(PARTS);
        let some = clients.iter().filter(|(client, _)| numbers.contains(&(*client % PARTS)));
        let sessions =
            Sessions { last: some.map(|(client, last)| (*client, last.clone())).collect() };
        (ExactlyOnce { machine: Kv { values: values.some(numbers) }, sessions }, next)
    }

    /// Puts a piece to those that are here.
    pub fn add(&mut self, piece: Self) {
        for (key, value) in piece.machine.values.iter() {
            self.machine.values.insert(key, value);
        }
        self.sessions.last.extend(piece.sessions.last);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{StateMachine, kv::Command, session::Request};

    /// Goal: nothing is lost or doubled on the way, neither a key nor the memory of a client, and no piece is long.
    /// Method: many short values and some long ones, by as many clients, half of which have long answers.
    #[test]
    fn all_pieces_are_the_whole() {
        let (mut whole, long) = (ExactlyOnce::new(Kv::default()), "v".repeat(PIECE_BYTES / 4));
        for number in 0..1000_u64 {
            let (client, is_long) = (number.wrapping_mul(0x9E37_79B9_7F4A_7C15), number % 100 == 0);
            let value = if is_long { &long } else { "short" };
            let command = Command::Put { key: number.to_string(), value: value.into() };
            whole.apply(Request { client, serial: 1, command });
            whole.sessions.remember(!client, 1, is_long.then(|| long.clone()));
        }
        let (mut copy, mut next, mut pieces) = (ExactlyOnce::new(Kv::default()), Some(0), 0);
        while let Some(first) = next {
            let piece;
            (piece, next) = whole.piece(first);
            assert!(labgob::encoded_len(&piece).expect("it can be encoded") < 2 * PIECE_BYTES);
            copy.add(piece);
            pieces += 1;
        }
        assert!(copy == whole && (4..=6).contains(&pieces), "{pieces} pieces");
    }
}
