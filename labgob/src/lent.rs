//! Payloads that share the memory of the message in which they arrived.
//!
//! A leader's request can carry thousands of commands. Copying each into its own allocation would
//! take longer than all the rest of decoding, so they can share the message's buffer instead. The
//! buffer then stays allocated until the last payload is dropped. This pays off when the payloads
//! make up most of the message and have similar lifetimes.
//!
//! Encoding works similarly: values that are encoded one after another share one buffer.

use std::cell::RefCell;
use std::fmt;

use bytes::{Bytes, BytesMut};
use serde::Serialize;
use serde::de::{DeserializeOwned, Deserializer, Visitor};
use serde::ser::Serializer;

use crate::{DecodeError, EncodeError, Tag};

thread_local! {
    /// The message that is being decoded, if its payloads may share its buffer.
    static MESSAGE: RefCell<Option<Bytes>> = const { RefCell::new(None) };
    /// The buffer in which [`encode`] places values, one after another.
    static ROOM: RefCell<BytesMut> = RefCell::default();
}

/// The size of each buffer that encoded values share.
const SHARED_BUFFER_BYTES: usize = 16 << 10;

/// The payloads of a message that is shorter than this many bytes are copied, because sharing a
/// buffer also has a cost.
const SHARED_MESSAGE_BYTES_MIN: usize = 1024;

/// Decodes one `T` that takes up all of `message`, like [`decode`](crate::decode). Unless the
/// message is short, the fields marked `#[serde(with = "labgob::lent")]` share its buffer.
///
/// # Errors
/// The same as for [`decode`](crate::decode).
pub fn decode<T: DeserializeOwned>(message: Vec<u8>) -> Result<T, DecodeError> {
    /// Restores the previous value of `MESSAGE`, even after a panic.
    struct RestoreMessageOnDrop(Option<Bytes>);
    impl Drop for RestoreMessageOnDrop {
        fn drop(&mut self) {
            MESSAGE.set(self.0.take());
        }
    }
    if message.len() < SHARED_MESSAGE_BYTES_MIN {
        return crate::decode(&message);
    }
    let message = Bytes::from(message);
    let _over = RestoreMessageOnDrop(MESSAGE.replace(Some(message.clone())));
    crate::decode(&message)
}

/// Encodes `value` like [`encode`](crate::encode), but into a shared buffer. Use this for many
/// short payloads with similar lifetimes, such as log entries. Giving each its own allocation and
/// reference count would cost as much as encoding it. A long payload still gets its own allocation.
///
/// # Errors
/// The same as for [`encode`](crate::encode).
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Result<Bytes, EncodeError> {
    Tag::of::<T>().encode_lent(value)
}

/// Copies `bytes` to the end of the shared buffer.
pub(crate) fn copy_to_shared_buffer(bytes: &[u8]) -> Bytes {
    if bytes.len() > SHARED_BUFFER_BYTES {
        return Bytes::copy_from_slice(bytes);
    }
    ROOM.with_borrow_mut(|room| {
        if room.capacity() < bytes.len() {
            *room = BytesMut::with_capacity(SHARED_BUFFER_BYTES);
        }
        room.extend_from_slice(bytes);
        room.split().freeze()
    })
}

/// Serializes a payload for `#[serde(with = "labgob::lent")]`. That attribute does not change the
/// encoded bytes.
///
/// # Errors
/// Returns the serializer's errors.
pub fn serialize<S: Serializer>(payload: &Bytes, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bytes(payload)
}

/// Deserializes a payload. Inside [`decode`], the result shares the message's buffer. Otherwise it
/// is a copy.
///
/// # Errors
/// Returns the deserializer's errors.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Bytes, D::Error> {
    deserializer.deserialize_byte_buf(PayloadVisitor)
}

/// The serde visitor that deserializes a payload.
struct PayloadVisitor;

impl<'de> Visitor<'de> for PayloadVisitor {
    type Value = Bytes;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("bytes")
    }

    fn visit_bytes<E>(self, payload: &[u8]) -> Result<Bytes, E> {
        MESSAGE.with_borrow(|message| match message {
            Some(message) if message.as_ptr_range().contains(&payload.as_ptr()) => {
                Ok(message.slice_ref(payload))
            }
            _ => Ok(Bytes::copy_from_slice(payload)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sharing_memory_does_not_change_the_encoding() {
        let texts: Vec<String> = (0..50).map(|size| "x".repeat(size * size * 10)).collect();
        let encoded: Vec<Bytes> =
            texts.iter().map(|text| encode(text).expect("a text can be encoded")).collect();
        for (text, bytes) in texts.iter().zip(&encoded) {
            assert_eq!(bytes, &crate::encode(text).expect("a text can be encoded"));
        }
        let are_adjacent = |pair: &[Bytes]| pair[0].as_ptr_range().end == pair[1].as_ptr();
        assert!(encoded.windows(2).any(are_adjacent), "expected some values to share a buffer");
    }
}
