//! The four bytes in front of every value that say which type it is.
//!
//! The format behind them is positional: without a tag, the bytes of a vote would decode happily as
//! the bytes of a lease. A tag is a hash of the type's *name*, so it tells types apart, not versions of
//! one type. The name is the compiler's, unless the source gives one: [`Tag::new`].

use std::any::type_name;
use std::cell::Cell;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{DecodeError, Decoder, ENCODED_BYTES_MAX, EncodeError, lent, writer};

/// Bytes a tag takes in front of each value.
pub(crate) const TAG_BYTES: usize = 4;

const VEC: &[u8] = b"alloc::vec::Vec<";
const STRING: &[u8] = b"alloc::string::String";

/// Two odd constants without structure (the fractions of pi and of the golden ratio).
const SEED: u64 = 0x243F_6A88_85A3_08D3;
const MULTIPLIER: u64 = 0x9E37_79B9_7F4A_7C15;

/// Sets a sequence of `T` apart from a `T`.
const SEQUENCE: u64 = 0x1319_8A2E_0370_7344;

/// A buffer that has grown beyond this is not kept.
const BUFFER_BYTES_MAX: usize = 64 << 10;

thread_local! {
    /// Where values are encoded first.
    static BUFFER: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// The name under which values are stored or sent: a text that never changes, whatever becomes of the type.
///
/// The name that the compiler has for a type changes when the type moves to another module, and what was stored
/// before cannot be read any more. So whatever outlives the program, or is sent to another build of it, needs a name:
///
/// ```
/// # use serde::{Deserialize, Serialize};
/// # #[derive(Serialize, Deserialize)]
/// struct Vote { term: u64 }
/// const VOTE: labgob::Tag = labgob::Tag::new("my-server vote");
///
/// let bytes = VOTE.encode(&Vote { term: 7 })?;
/// let vote: Vote = VOTE.decode(&bytes)?;
/// # assert_eq!(vote.term, 7);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// A type that has been stored without a name gets the one it had for the compiler: `Tag::new("raft::ready::Head")`
/// reads what [`encode`](crate::encode) made of a `raft::ready::Head`.
#[derive(Clone, Copy, Debug)]
pub struct Tag(&'static str);

impl Tag {
    /// The tag with this name.
    pub const fn new(name: &'static str) -> Self {
        Self(name)
    }

    /// The tag that [`encode`](crate::encode) and [`decode`](crate::decode) use, by the compiler's name. It is the
    /// same for `T`, `&T` and `&mut T`, for `str` and `String`, for `[T]` and `Vec<T>`, and for tuples of references:
    /// what was encoded from a borrow is decoded as the owned type.
    #[inline]
    pub fn of<T: ?Sized>() -> Self {
        Self(type_name::<T>())
    }

    /// The first bytes of each value: a hash of the name.
    #[inline]
    pub fn bytes(self) -> [u8; TAG_BYTES] {
        known(self.0).to_le_bytes()
    }

    /// Puts this tag in the place of the one that an encoded value has: for values of another program, in which the
    /// type has another name.
    pub fn replace(self, encoded: &mut [u8]) {
        if let Some(tag) = encoded.first_chunk_mut() {
            *tag = self.bytes();
        }
    }

    /// [`encode`](crate::encode) with this tag.
    ///
    /// # Errors
    /// As there.
    #[inline]
    pub fn encode<T: Serialize + ?Sized>(self, value: &T) -> Result<Vec<u8>, EncodeError> {
        let mut buffer = BUFFER.take();
        buffer.clear();
        self.encode_into(value, &mut buffer)?;
        if buffer.capacity() > BUFFER_BYTES_MAX {
            return Ok(buffer);
        }
        // Copied once: the result is as long as it must be, and most messages are short.
        let bytes = buffer.to_vec();
        BUFFER.set(buffer);
        Ok(bytes)
    }

    /// [`encode_into`](crate::encode_into) with this tag.
    ///
    /// # Errors
    /// As there.
    #[inline]
    pub fn encode_into<T: Serialize + ?Sized>(self, value: &T, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        writer::append(self, value, out, ENCODED_BYTES_MAX)
    }

    /// [`lent::encode`] with this tag.
    ///
    /// # Errors
    /// As there.
    #[inline]
    pub fn encode_lent<T: Serialize + ?Sized>(self, value: &T) -> Result<Bytes, EncodeError> {
        let mut buffer = BUFFER.take();
        buffer.clear();
        let taken = self.encode_into(value, &mut buffer).map(|()| lent::copy(&buffer));
        if buffer.capacity() <= BUFFER_BYTES_MAX {
            BUFFER.set(buffer);
        }
        taken
    }

    /// [`decode`](crate::decode) with this tag. In a row of values, that is [`Decoder::get_tagged`].
    ///
    /// # Errors
    /// As there.
    #[inline]
    pub fn decode<T: DeserializeOwned>(self, bytes: &[u8]) -> Result<T, DecodeError> {
        let mut decoder = Decoder::new(bytes);
        let value = decoder.get_tagged(self)?;
        decoder.finish()?;
        Ok(value)
    }
}

thread_local! {
    /// Tags that have been worked out, each with its name: one name is at one place in the program.
    static KNOWN: [Cell<(&'static str, u32)>; 64] = const { [const { Cell::new(("", 0)) }; 64] };
}

/// The same few types are encoded again and again; to look for a tag costs a tenth of working it out.
fn known(name: &'static str) -> u32 {
    KNOWN.with(|known| {
        let place = &known[(name.as_ptr() as usize / 16 + name.len()) % known.len()];
        let (known_name, tag) = place.get();
        if std::ptr::eq(known_name, name) {
            return tag;
        }
        let tag = of_name(name);
        place.set((name, tag));
        tag
    })
}

/// Not generic, so that it is compiled once and not in every crate that encodes something. It works on
/// bytes and not on characters because it runs for every message, also in builds with little optimisation.
fn of_name(name: &str) -> u32 {
    let name = strip_references(name.as_bytes());
    match name {
        b"str" => hash(SEED, STRING),
        [b'[' | b'a', ..] => match element_of_sequence(name) {
            Some(element) => hash(SEED ^ SEQUENCE, element),
            None => hash(SEED, name),
        },
        [b'(', ..] if name.contains(&b'&') => hash(SEED, owned(name).as_bytes()),
        _ => hash(SEED, name),
    }
}

/// The name of a tuple without the references in it.
fn owned(tuple: &[u8]) -> String {
    let name = String::from_utf8_lossy(tuple).replace("&mut ", "&");
    ["&str,", "&str)"]
        .into_iter()
        .fold(name, |name, text| name.replace(text, &text.replace("&str", "alloc::string::String")))
        .replace('&', "")
}

fn strip_references(mut name: &[u8]) -> &[u8] {
    while let [b'&', rest @ ..] = name {
        name = rest.strip_prefix(b"mut ").unwrap_or(rest);
    }
    name
}

/// `T` if the name is `[T]` or `Vec<T>`. Of an array it is `T; 3`, which is no type's name and stays apart.
fn element_of_sequence(name: &[u8]) -> Option<&[u8]> {
    match name {
        [b'[', element @ .., b']'] => Some(element),
        _ => name.strip_prefix(VEC)?.strip_suffix(b">"),
    }
}

/// A multiply-and-fold hash over eight bytes at a time. Names are some fifty bytes long and hashed for
/// every message, so a byte-wise hash would cost more than encoding a small message does.
fn hash(seed: u64, mut bytes: &[u8]) -> u32 {
    let mut state = seed ^ (bytes.len() as u64).wrapping_mul(MULTIPLIER);
    while let Some((word, rest)) = bytes.split_first_chunk::<8>() {
        state = fold(state ^ u64::from_le_bytes(*word));
        bytes = rest;
    }
    let tail = bytes.iter().fold(0, |tail, &byte| tail << 8 | u64::from(byte));
    state = fold(state ^ tail);
    (state ^ (state >> 32)) as u32
}

#[inline]
fn fold(word: u64) -> u64 {
    let product = word.wrapping_mul(MULTIPLIER);
    product ^ (product >> 32)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of<T: ?Sized>() -> [u8; TAG_BYTES] {
        Tag::of::<T>().bytes()
    }

    #[test]
    fn borrowed_and_owned_forms_share_a_tag() {
        assert_eq!(of::<str>(), of::<String>());
        assert_eq!(of::<&&str>(), of::<String>());
        assert_eq!(of::<&mut u64>(), of::<u64>());
        assert_eq!(of::<[u16]>(), of::<Vec<u16>>());
        assert_eq!(of::<&[u16]>(), of::<Vec<u16>>());
        assert_eq!(of::<[[u8; 4]]>(), of::<Vec<[u8; 4]>>());
        assert_eq!(of::<(&Vec<u8>, &mut u64)>(), of::<(Vec<u8>, u64)>());
        assert_eq!(of::<(u8, &str, &&str)>(), of::<(u8, String, String)>());
    }

    /// Types that are near each other by name or by shape must still differ.
    #[test]
    fn distinct_types_have_distinct_tags() {
        let tags = [
            of::<u8>(),
            of::<u16>(),
            of::<i16>(),
            of::<String>(),
            of::<Vec<String>>(),
            of::<Vec<Vec<String>>>(),
            of::<[u8; 3]>(),
            of::<[u8; 4]>(),
            of::<Vec<u8>>(),
            of::<Vec<[u8; 4]>>(),
            of::<[[u8; 4]; 4]>(),
            of::<Option<u8>>(),
            of::<Box<u8>>(),
            of::<(u8, u16)>(),
            of::<(u16, u8)>(),
            of::<()>(),
        ];
        let distinct: std::collections::BTreeSet<_> = tags.iter().collect();
        assert_eq!(distinct.len(), tags.len());
    }

    /// However many types there are: some of them have their place where another one had it.
    #[test]
    fn a_known_tag_is_the_right_one() {
        for number in 1000..2000 {
            let name = format!("type {number}").leak();
            assert_eq!(known(name), of_name(name));
        }
    }

    /// The hash itself is arithmetic and must not change unnoticed; only the names are the compiler's.
    #[test]
    fn the_hash_is_fixed() {
        assert_eq!(of_name("raft::rpc::RequestVoteArgs"), 1_147_532_130);
        assert_eq!(of_name("u64"), 2_742_272_952);
    }
}
