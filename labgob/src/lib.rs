//! Encodes values as bytes and decodes them, with checks that catch common mistakes.
//!
//! Three kinds of data leave a server's memory in the labs: RPC arguments and replies, Raft's
//! persistent state, and the snapshots of services. All three are encoded by this crate. It uses
//! serde to take a value apart and bincode 2 to lay it out as bytes. No other crate depends on that
//! layout, so the format can be changed in this one place.
//!
//! ```
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Debug, PartialEq, Serialize, Deserialize)]
//! struct RequestVoteReply {
//!     term: u64,
//!     vote_granted: bool,
//! }
//!
//! let reply = RequestVoteReply { term: 7, vote_granted: true };
//! let bytes = labgob::encode(&reply)?;
//! assert_eq!(bytes.len(), 4 + 1 + 1); // type tag, term, flag
//! assert_eq!(labgob::encoded_len(&reply)?, 6);
//! assert_eq!(labgob::decode::<RequestVoteReply>(&bytes)?, reply);
//!
//! let error = labgob::decode::<RequestVoteReply>(&bytes[..5]).unwrap_err();
//! assert!(error.to_string().ends_with("at byte 5: input ends, 1 more byte(s) needed"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # The format
//!
//! A struct is encoded as its fields in the order of their declaration, without names or types. An
//! unsigned integer up to 250 takes one byte, and a larger one takes a marker byte plus 2, 4, 8 or
//! 16 bytes. Signed integers are first zigzag-encoded, so 0, -1, 1, -2 become 0, 1, 2, 3. Strings,
//! sequences and maps start with their length, an `Option` with 0 or 1, and an enum with the number
//! of its variant. This has two consequences:
//!
//! * **The order of fields and variants matters.** Swapping two fields, or inserting a variant in
//!   the middle, changes the format. Data that was saved earlier is then misread or rejected.
//! * **serde treats `Vec<u8>` as a list of numbers**, and processes it byte by byte. `bytes::Bytes`
//!   has the same encoding but is copied in one step, so prefer it for payloads.
//!
//! # Why each value has a tag
//!
//! Go's gob sends a description of each type along with the data, and rejects data that does not
//! fit. A positional format cannot do that: if a vote and a lease both consist of a number, a
//! string and a flag, the bytes of one decode as the other. So each value starts with a four-byte
//! tag, which is a hash of its type's name, and decoding first checks that the tag matches. The
//! course's format spends 50 to 250 bytes per message for the same purpose.
//!
//! `T` and `&T` have the same tag, and so do `str` and `String`, and `[T]` and `Vec<T>`. You can
//! therefore encode a borrowed value and decode it as the owned type. This applies to the outermost
//! type, and not to types nested inside it.
//!
//! The default name comes from the compiler, and changes when the type moves to another module.
//! Give long-lived data a [`Tag`] with a fixed name. Note that a tag is not a schema: a type keeps
//! its tag when you add a field.
//!
//! # Differences from Go
//!
//! The course's labgob is a wrapper that warns about two mistakes that are easy to make in Go. This
//! table shows what has become of those, and of some other habits from Go:
//!
//! | in Go | here |
//! | --- | --- |
//! | A lowercase field is private, so it is silently not sent and arrives as zero. | The derives encode every field, private or not. An attribute (`#[serde(skip)]`, `default`) or a hand-written `Serialize` can still lose data. [`check_round_trip`] detects that by encoding and decoding a value. |
//! | Zero values are not sent, and decoding fills in an existing variable, so a reused reply keeps its old value. | [`decode`] always returns a new value. There is deliberately no way to decode into an existing one. |
//! | A type must be registered before it can be sent inside an interface value. | The compiler knows every type, because generic code is generic over its command type. |
//! | Unknown or missing fields are ignored. | The format has no field names to compare. Trailing bytes are an error. |
//! | Warnings are printed once, and counted for the tests. | The same: see [`warnings`]. |
//!
//! Go's `labgob.NewEncoder(w)` followed by several calls of `Encode(x)` corresponds to an
//! [`Encoder`] with several calls of [`put`](Encoder::put). `NewDecoder(r)` with `Decode(&x)`
//! corresponds to a [`Decoder`] with [`get`](Decoder::get), in the same order. Unlike in Go, you
//! cannot overlook an error, because it is returned instead of the value.
//!
//! # Malicious input
//!
//! Decoding never panics, and never allocates memory just because the input claims a large length.
//! Each length is compared with the number of remaining bytes first, and nested collections share
//! that budget. Strings are checked in place, and copied only when their bytes are known to exist.
//!
//! Three further limits cover what the length of the input does not. [`DEPTH_MAX`] limits nesting,
//! to protect the stack. [`EMPTY_ELEMENTS_MAX`] limits elements that take no bytes, to bound the
//! time. [`ENCODED_BYTES_MAX`] limits the whole message, to bound the memory. The second applies
//! only to decoding. A value that exceeds it can be encoded, and [`check_readable`] reports that it
//! cannot be decoded again.
//!
//! Every [`DecodeError`] names the requested type and the position of the problem.
//!
//! # Source files
//!
//! * `tag.rs` computes the type tags.
//! * `writer.rs` writes bytes, and `reader.rs` reads them and enforces the limits.
//! * `serializer.rs` and `deserializer.rs` implement serde's traits on top of those two.
//! * `readable.rs` checks that an encoded value can be decoded again.
//! * `fault.rs` is the internal error type, and `error.rs` has the public ones.
//! * `stream.rs` encodes several values in sequence.
//! * `lent.rs` avoids copying payloads.
//! * `round_trip.rs` is a check for tests.
//! * `fields.rs` walks any value by the names of its fields, so that a trace can show a message.
//! * `watch.rs` reports which types a function encodes and decodes. The labs do not compile it.

mod deserializer;
mod error;
mod fault;
pub mod fields;
pub mod lent;
mod readable;
mod reader;
mod round_trip;
mod serializer;
mod stream;
mod tag;
#[cfg(feature = "watch")]
pub mod watch;
mod writer;

pub use error::{DecodeError, EncodeError};
pub use readable::{VariantDigest, check_readable, check_received};
pub use round_trip::{check_round_trip, warnings};
pub use stream::{Decoder, Encoder};
pub use tag::Tag;

use serde::Serialize;
use serde::de::DeserializeOwned;

/// The maximum size of one message, whether it is a single value or a whole stream: 1 GiB.
pub const ENCODED_BYTES_MAX: usize = 1 << 30;

/// The maximum nesting depth of sequences, maps, options and enums.
///
/// Only these count, because a type can contain itself only through them.
pub const DEPTH_MAX: usize = 128;

/// bincode encodes an unsigned integer up to this value as a single byte with that value.
const ONE_BYTE_INTEGER_MAX: u8 = 250;

/// The maximum number of zero-sized elements, such as `()`, in the sequences and maps of one value.
///
/// The number of all other elements is bounded by the length of the input.
pub const EMPTY_ELEMENTS_MAX: usize = 4096;

/// Encodes `value`, preceded by its type tag.
///
/// # Errors
/// Returns [`EncodeError::TooLarge`] if the result would exceed [`ENCODED_BYTES_MAX`], and
/// [`EncodeError::Refused`] if the format does not support the value.
#[inline]
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Result<Vec<u8>, EncodeError> {
    Tag::of::<T>().encode(value)
}

/// Encodes `value` and appends the bytes to `out`. After an error, `out` is unchanged.
///
/// # Errors
/// The same as for [`encode`]. The size limit applies to the appended bytes.
#[inline]
pub fn encode_into<T: Serialize + ?Sized>(value: &T, out: &mut Vec<u8>) -> Result<(), EncodeError> {
    Tag::of::<T>().encode_into(value, out)
}

/// Decodes one `T`, which must take up all of `bytes`.
///
/// # Errors
/// Returns a [`DecodeError`] if `bytes` is too short, too long, of another type, or not a valid
/// `T`.
#[inline]
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    Tag::of::<T>().decode(bytes)
}

/// Returns the size that [`encode`] would produce for `value`, including the tag, without
/// allocating the bytes.
///
/// # Errors
/// The same as for [`encode`].
#[inline]
pub fn encoded_len<T: Serialize + ?Sized>(value: &T) -> Result<usize, EncodeError> {
    writer::count_encoded_bytes(value)
}
