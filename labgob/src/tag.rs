//! Type tags: the four bytes before every value that identify its type.
//!
//! The format itself is positional, so without a tag, the bytes of one type could be decoded as any
//! other type of the same shape. A tag is a hash of the type's *name*. It therefore distinguishes
//! types, but not versions of one type. The name comes from the compiler, unless you choose one
//! with [`Tag::new`].

use std::any::type_name;
use std::cell::Cell;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::{DecodeError, Decoder, ENCODED_BYTES_MAX, EncodeError, lent, writer};

/// The size of a tag in bytes.
pub(crate) const TAG_BYTES: usize = 4;

/// The start of the compiler's name for any `Vec<T>`.
const VEC_TYPE_NAME_PREFIX: &[u8] = b"alloc::vec::Vec<";
/// The compiler's name for `String`.
const STRING_TYPE_NAME: &[u8] = b"alloc::string::String";

/// Two arbitrary odd constants: the fractional parts of pi and of the golden ratio.
const HASH_SEED: u64 = 0x243F_6A88_85A3_08D3;
const HASH_MULTIPLIER: u64 = 0x9E37_79B9_7F4A_7C15;

/// Makes the tag of a sequence of `T` differ from the tag of `T`.
const SEQUENCE_HASH_SEED: u64 = 0x1319_8A2E_0370_7344;

/// A scratch buffer that has grown beyond this size is freed instead of being reused.
const BUFFER_BYTES_MAX: usize = 64 << 10;

thread_local! {
    /// A scratch buffer into which values are encoded first.
    static BUFFER: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// Calls `work` with this thread's scratch buffer, which is empty.
#[inline]
pub(crate) fn with_scratch_buffer<T>(work: impl FnOnce(&mut Vec<u8>) -> T) -> T {
    let mut buffer = BUFFER.take();
    buffer.clear();
    let result = work(&mut buffer);
    if buffer.capacity() <= BUFFER_BYTES_MAX {
        BUFFER.set(buffer);
    }
    result
}

/// The name under which values are stored or sent. It stays the same even if the type is renamed or
/// moved.
///
/// The compiler's name for a type changes when the type moves to another module, which makes stored
/// data unreadable. So give a fixed name to anything that is stored on disk or sent to another
/// build of the program:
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
/// If a type has already been stored without a fixed name, use the name that the compiler gave it.
/// For example, `Tag::new("raft::ready::Head")` reads what [`encode`](crate::encode) produced for a
/// `raft::ready::Head`.
#[derive(Clone, Copy, Debug)]
pub struct Tag(NameOrHash);

#[derive(Clone, Copy, Debug)]
enum NameOrHash {
    Name(&'static str),
    Hash(u32),
}

impl Tag {
    /// Creates a tag with a fixed name.
    pub const fn new(name: &'static str) -> Self {
        Self(NameOrHash::Name(name))
    }

    /// Creates a tag from the number that an error message shows. Use it for stored data whose
    /// type has been renamed, because the data contains only the hash of the old name.
    pub const fn from_hash(hash: u32) -> Self {
        Self(NameOrHash::Hash(hash))
    }

    /// Returns the default tag of `T`, which [`encode`](crate::encode) and
    /// [`decode`](crate::decode) use. It is based on the compiler's name for the type. Borrowed and
    /// owned forms share a tag, so you can encode one and decode the other. This covers `T`, `&T`
    /// and `&mut T`; `str` and `String`; `[T]` and `Vec<T>`; and tuples of references. A slice
    /// inside a tuple is the exception: `(u64, &[T])` does not decode as `(u64, Vec<T>)`, so encode
    /// `(u64, &Vec<T>)` instead.
    #[inline]
    pub fn of<T: ?Sized>() -> Self {
        Self::new(type_name::<T>())
    }

    /// Returns the bytes that precede each value with this tag. They are a hash of the name.
    #[inline]
    pub fn bytes(self) -> [u8; TAG_BYTES] {
        match self.0 {
            NameOrHash::Name(name) => cached_tag_of_name(name).to_le_bytes(),
            NameOrHash::Hash(hash) => hash.to_le_bytes(),
        }
    }

    /// Overwrites the tag of an encoded value with `self`. Use it for a value from another program,
    /// in which the type has a different name.
    pub fn replace(self, encoded: &mut [u8]) {
        if let Some(tag) = encoded.first_chunk_mut() {
            *tag = self.bytes();
        }
    }

    /// Like [`encode`](crate::encode), but with this tag.
    ///
    /// # Errors
    /// The same as for [`encode`](crate::encode).
    #[inline]
    pub fn encode<T: Serialize + ?Sized>(self, value: &T) -> Result<Vec<u8>, EncodeError> {
        let mut buffer = BUFFER.take();
        buffer.clear();
        self.encode_into(value, &mut buffer)?;
        if buffer.capacity() > BUFFER_BYTES_MAX {
            return Ok(buffer);
        }
        // Copy the result, so that it has no spare capacity. This is cheap, as most messages are
        // short.
        let bytes = buffer.to_vec();
        BUFFER.set(buffer);
        Ok(bytes)
    }

    /// Like [`encode_into`](crate::encode_into), but with this tag.
    ///
    /// # Errors
    /// The same as for [`encode_into`](crate::encode_into).
    #[inline]
    pub fn encode_into<T: Serialize + ?Sized>(
        self,
        value: &T,
        out: &mut Vec<u8>,
    ) -> Result<(), EncodeError> {
        writer::append_tagged_value(self, value, out, ENCODED_BYTES_MAX)
    }

    /// Like [`lent::encode`], but with this tag.
    ///
    /// # Errors
    /// The same as for [`lent::encode`].
    #[inline]
    pub fn encode_lent<T: Serialize + ?Sized>(self, value: &T) -> Result<Bytes, EncodeError> {
        with_scratch_buffer(|buffer| {
            self.encode_into(value, buffer).map(|()| lent::copy_to_shared_buffer(buffer))
        })
    }

    /// Like [`decode`](crate::decode), but with this tag. To read from a sequence of values, use
    /// [`Decoder::get_tagged`].
    ///
    /// # Errors
    /// The same as for [`decode`](crate::decode).
    #[inline]
    pub fn decode<T: DeserializeOwned>(self, bytes: &[u8]) -> Result<T, DecodeError> {
        let mut decoder = Decoder::new(bytes);
        let value = decoder.get_tagged(self)?;
        decoder.finish()?;
        Ok(value)
    }
}

thread_local! {
    /// A cache of computed tags. Names are static strings, so they are looked up by address. Two
    /// names that share a slot keep evicting each other, so there are far more slots than names.
    static KNOWN: [Cell<(&'static str, u32)>; 256] = const { [const { Cell::new(("", 0)) }; 256] };
}

/// Returns the tag for a name, using the cache. The same few types are encoded again and again, and
/// a lookup costs a tenth as much as hashing the name.
#[inline]
fn cached_tag_of_name(name: &'static str) -> u32 {
    KNOWN.with(|known| {
        let place = &known[(name.as_ptr() as usize / 16 + name.len()) % known.len()];
        let (known_name, tag) = place.get();
        if std::ptr::eq(known_name, name) {
            return tag;
        }
        let tag = compute_tag_of_name(name);
        place.set((name, tag));
        tag
    })
}

/// Computes the tag for a name. This is not generic, so it is compiled once instead of in every
/// crate that encodes something. It works on bytes rather than characters, so that it is fast even
/// in unoptimised builds.
#[cold]
fn compute_tag_of_name(name: &str) -> u32 {
    let name = strip_references(name.as_bytes());
    match name {
        b"str" => hash(HASH_SEED, STRING_TYPE_NAME),
        [b'[' | b'a', ..] => match element_of_sequence(name) {
            Some(element) => hash(HASH_SEED ^ SEQUENCE_HASH_SEED, element),
            None => hash(HASH_SEED, name),
        },
        [b'(', ..] if name.contains(&b'&') => {
            hash(HASH_SEED, tuple_name_without_references(name).as_bytes())
        }
        _ => hash(HASH_SEED, name),
    }
}

/// Returns the name of a tuple type with its references removed.
fn tuple_name_without_references(tuple: &[u8]) -> String {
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

/// Returns `T` if the name is `[T]` or `Vec<T>`. For an array it returns something like `T; 3`,
/// which is not the name of any type, so arrays get their own tags.
fn element_of_sequence(name: &[u8]) -> Option<&[u8]> {
    match name {
        [b'[', element @ .., b']'] => Some(element),
        _ => name.strip_prefix(VEC_TYPE_NAME_PREFIX)?.strip_suffix(b">"),
    }
}

/// A multiply-and-fold hash that processes eight bytes at a time. Names are about fifty bytes long,
/// so hashing one byte by byte would cost more than encoding a small message.
fn hash(seed: u64, mut bytes: &[u8]) -> u32 {
    let mut state = seed ^ (bytes.len() as u64).wrapping_mul(HASH_MULTIPLIER);
    while let Some((word, rest)) = bytes.split_first_chunk::<8>() {
        state = mix_bits(state ^ u64::from_le_bytes(*word));
        bytes = rest;
    }
    let tail = bytes.iter().fold(0, |tail, &byte| tail << 8 | u64::from(byte));
    state = mix_bits(state ^ tail);
    (state ^ (state >> 32)) as u32
}

/// Mixes the bits of `word`, by multiplying it and folding the high half into the low half.
#[inline]
fn mix_bits(word: u64) -> u64 {
    let product = word.wrapping_mul(HASH_MULTIPLIER);
    product ^ (product >> 32)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tag_bytes_of<T: ?Sized>() -> [u8; TAG_BYTES] {
        Tag::of::<T>().bytes()
    }

    #[test]
    fn borrowed_and_owned_forms_share_a_tag() {
        assert_eq!(tag_bytes_of::<str>(), tag_bytes_of::<String>());
        assert_eq!(tag_bytes_of::<&&str>(), tag_bytes_of::<String>());
        assert_eq!(tag_bytes_of::<&mut u64>(), tag_bytes_of::<u64>());
        assert_eq!(tag_bytes_of::<[u16]>(), tag_bytes_of::<Vec<u16>>());
        assert_eq!(tag_bytes_of::<&[u16]>(), tag_bytes_of::<Vec<u16>>());
        assert_eq!(tag_bytes_of::<[[u8; 4]]>(), tag_bytes_of::<Vec<[u8; 4]>>());
        assert_eq!(tag_bytes_of::<(&Vec<u8>, &mut u64)>(), tag_bytes_of::<(Vec<u8>, u64)>());
        assert_eq!(tag_bytes_of::<(u8, &str, &&str)>(), tag_bytes_of::<(u8, String, String)>());
    }

    /// Types with similar names or shapes must still get different tags.
    #[test]
    fn distinct_types_have_distinct_tags() {
        let tags = [
            tag_bytes_of::<u8>(),
            tag_bytes_of::<u16>(),
            tag_bytes_of::<i16>(),
            tag_bytes_of::<String>(),
            tag_bytes_of::<Vec<String>>(),
            tag_bytes_of::<Vec<Vec<String>>>(),
            tag_bytes_of::<[u8; 3]>(),
            tag_bytes_of::<[u8; 4]>(),
            tag_bytes_of::<Vec<u8>>(),
            tag_bytes_of::<Vec<[u8; 4]>>(),
            tag_bytes_of::<[[u8; 4]; 4]>(),
            tag_bytes_of::<Option<u8>>(),
            tag_bytes_of::<Box<u8>>(),
            tag_bytes_of::<(u8, u16)>(),
            tag_bytes_of::<(u16, u8)>(),
            tag_bytes_of::<()>(),
        ];
        let distinct: std::collections::BTreeSet<_> = tags.iter().collect();
        assert_eq!(distinct.len(), tags.len());
    }

    /// The cache returns the right tag even when several names map to the same slot.
    #[test]
    fn the_cache_returns_the_right_tag() {
        for number in 1000..2000 {
            let name = format!("type {number}").leak();
            assert_eq!(cached_tag_of_name(name), compute_tag_of_name(name));
        }
    }

    /// The hash function must never change. Only the names depend on the compiler.
    #[test]
    fn the_hash_function_is_unchanged() {
        assert_eq!(compute_tag_of_name("raft::rpc::RequestVoteArgs"), 1_147_532_130);
        assert_eq!(compute_tag_of_name("u64"), 2_742_272_952);
    }
}
