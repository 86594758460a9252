//! Encodes and decodes several values in sequence, like the course's `LabEncoder` with several
//! calls of `Encode`.

use std::any::type_name;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::fault::UnlocatedDecodeError;
use crate::reader::Reader;
use crate::tag::TAG_BYTES;
use crate::{DecodeError, ENCODED_BYTES_MAX, EncodeError, Tag, writer};

/// The initial capacity of the buffer. Most messages in the labs fit, so the buffer rarely grows.
pub(crate) const INITIAL_BUFFER_CAPACITY: usize = 128;

/// Writes several values into one byte stream, each with its own tag.
///
/// ```
/// let bytes = labgob::Encoder::new().put(&7_u64)?.put("seven")?.finish();
///
/// let mut decoder = labgob::Decoder::new(&bytes);
/// assert_eq!(decoder.get::<u64>()?, 7);
/// assert_eq!(decoder.get::<String>()?, "seven");
/// decoder.finish()?;
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Debug, Default)]
pub struct Encoder {
    bytes: Vec<u8>,
}

impl Encoder {
    /// Creates an empty stream.
    #[inline]
    pub fn new() -> Self {
        Self::default()
    }

    /// Appends `value`.
    ///
    /// # Errors
    /// The same as for [`encode`](crate::encode). [`ENCODED_BYTES_MAX`] applies to the whole
    /// stream.
    #[inline]
    pub fn put<T: Serialize + ?Sized>(mut self, value: &T) -> Result<Self, EncodeError> {
        if self.bytes.is_empty() {
            self.bytes.reserve(INITIAL_BUFFER_CAPACITY);
        }
        let bytes_max = ENCODED_BYTES_MAX - self.bytes.len();
        writer::append_tagged_value(Tag::of::<T>(), value, &mut self.bytes, bytes_max)?;
        Ok(self)
    }

    /// Returns the encoded stream.
    #[inline]
    pub fn finish(self) -> Vec<u8> {
        self.bytes
    }
}

/// Reads the values of a stream in the order in which they were written.
///
/// If a value cannot be decoded, the decoder does not advance, so you can try to decode the same
/// bytes as another type.
#[derive(Debug, Clone)]
pub struct Decoder<'a> {
    bytes: &'a [u8],
    offset: usize,
    type_name_last: &'static str,
}

impl<'a> Decoder<'a> {
    /// Creates a decoder that starts at the beginning of `bytes`.
    #[inline]
    pub fn new(bytes: &'a [u8]) -> Self {
        Self { bytes, offset: 0, type_name_last: "nothing" }
    }

    /// Decodes the next value. There is no way to decode into an existing value.
    ///
    /// # Errors
    /// The same as for [`decode`](crate::decode), except that more bytes may follow.
    #[inline]
    pub fn get<T: DeserializeOwned>(&mut self) -> Result<T, DecodeError> {
        self.get_tagged(Tag::of::<T>())
    }

    /// Decodes the next value, which has the given tag.
    ///
    /// # Errors
    /// The same as for [`Decoder::get`].
    #[inline]
    pub fn get_tagged<T: DeserializeOwned>(&mut self, tag: Tag) -> Result<T, DecodeError> {
        #[cfg(feature = "watch")]
        let (requested, tag) = (tag, crate::watch::accepted_tag(tag, &self.bytes[self.offset..]));
        let body = self.check_and_skip_tag(tag, type_name::<T>())?;
        let mut reader = Reader::new(body);
        match T::deserialize(&mut reader) {
            Ok(value) => {
                #[cfg(feature = "watch")]
                crate::watch::note_decoded::<T>(requested, tag);
                self.offset = self.bytes.len() - reader.remaining_bytes();
                self.type_name_last = type_name::<T>();
                Ok(value)
            }
            Err(fault) => Err(self.with_type_and_position(fault, &reader, type_name::<T>())),
        }
    }

    /// Checks the input's size and the next tag, and returns the bytes after the tag.
    #[inline]
    fn check_and_skip_tag(
        &self,
        expected: Tag,
        type_name: &'static str,
    ) -> Result<&'a [u8], DecodeError> {
        let (bytes, offset) = (self.bytes.len(), self.offset);
        if bytes > ENCODED_BYTES_MAX {
            return Err(DecodeError::TooLarge { type_name, bytes, bytes_max: ENCODED_BYTES_MAX });
        }
        let Some((tag, body)) = self.bytes[offset..].split_first_chunk::<TAG_BYTES>() else {
            let missing = TAG_BYTES - self.remaining();
            return Err(DecodeError::Truncated { type_name, offset, missing });
        };
        let [found, expected] = [*tag, expected.bytes()].map(u32::from_le_bytes);
        if found != expected {
            return Err(DecodeError::WrongType { type_name, offset, found, expected });
        }
        Ok(body)
    }

    /// Converts `fault` into the public error, adding the type's name and the reader's position.
    #[cold]
    fn with_type_and_position(
        &self,
        fault: UnlocatedDecodeError,
        reader: &Reader<'_>,
        type_name: &'static str,
    ) -> DecodeError {
        fault.with_type_and_position(
            type_name,
            self.bytes.len() - reader.unread_bytes_at_item_start(),
        )
    }

    /// Returns the number of unread bytes.
    #[inline]
    pub fn remaining(&self) -> usize {
        self.bytes.len() - self.offset
    }

    /// Returns whether all bytes have been read.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.remaining() == 0
    }

    /// Checks that all bytes have been read. Call this after the last value that you expect.
    ///
    /// # Errors
    /// Returns [`DecodeError::TrailingBytes`] if bytes remain, which means that the writer and the
    /// reader disagree about the contents.
    #[inline]
    pub fn finish(self) -> Result<(), DecodeError> {
        if self.is_empty() {
            return Ok(());
        }
        Err(DecodeError::TrailingBytes {
            type_name: self.type_name_last,
            offset: self.offset,
            trailing: self.remaining(),
        })
    }
}
