//! Writers that append encoded bytes to a `Vec`, count them, or discard them. The first two enforce
//! the size limit.

use std::any::type_name;

use bincode::enc::write::Writer;
use bincode::error::EncodeError as BincodeError;
use serde::Serialize;

use crate::serializer::ValueSerializer;
use crate::{ENCODED_BYTES_MAX, EncodeError, Tag, VariantDigest};

/// Appends the tag and the value to `out`, using at most `bytes_max` bytes. After an error, `out`
/// is unchanged.
#[inline]
pub(crate) fn append_tagged_value<T: Serialize + ?Sized>(
    tag: Tag,
    value: &T,
    out: &mut Vec<u8>,
    bytes_max: usize,
) -> Result<(), EncodeError> {
    #[cfg(feature = "watch")]
    crate::watch::note_encoded(tag);
    let start = out.len();
    let mut writer = LimitedVecWriter { len_max: start.saturating_add(bytes_max), out };
    let result = write(&tag.bytes(), value, &mut writer);
    if result.is_err() {
        writer.out.truncate(start);
    }
    result
}

/// Returns the encoded size of the tag and the value.
pub(crate) fn count_encoded_bytes<T: Serialize + ?Sized>(value: &T) -> Result<usize, EncodeError> {
    let mut writer = ByteCountingWriter { bytes: 0 };
    write(&Tag::of::<T>().bytes(), value, &mut writer)?;
    Ok(writer.bytes)
}

/// Returns the digest of the enum variants in a value. A custom `Serialize` may call `encode` on
/// a part of the value, and the variants in that part count too.
#[inline]
pub(crate) fn digest_of<T: Serialize>(value: &T) -> Result<VariantDigest, EncodeError> {
    let (result, digest) =
        VariantDigest::of_values_encoded_by(|| write(&[], value, &mut DiscardingWriter));
    result.map(|()| digest)
}

#[inline]
fn write<T: Serialize + ?Sized>(
    tag: &[u8],
    value: &T,
    writer: &mut impl Writer,
) -> Result<(), EncodeError> {
    writer
        .write(tag)
        .and_then(|()| {
            let mut serializer = ValueSerializer::new(writer);
            value.serialize(&mut serializer)?;
            serializer.variants.record_as_encoded();
            Ok(())
        })
        .map_err(|error| convert_bincode_error(error, type_name::<T>()))
}

/// Converts a bincode error into this crate's error.
#[cold]
fn convert_bincode_error(error: BincodeError, type_name: &'static str) -> EncodeError {
    let reason = match error {
        BincodeError::UnexpectedEnd => {
            return EncodeError::TooLarge { type_name, bytes_max: ENCODED_BYTES_MAX };
        }
        BincodeError::Other(reason) => reason.to_owned(),
        BincodeError::OtherString(reason) => reason,
        other => other.to_string(),
    };
    EncodeError::Refused { type_name, reason }
}

/// A payload of at least this size is assumed to make up most of its message.
const LARGE_PAYLOAD_BYTES: usize = 64 << 10;

/// A writer that appends to `out`, and fails if `out` would grow beyond `len_max` bytes.
struct LimitedVecWriter<'a> {
    out: &'a mut Vec<u8>,
    len_max: usize,
}

impl Writer for LimitedVecWriter<'_> {
    /// Checks the limit before it copies, so an oversized value never allocates an oversized
    /// buffer.
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> Result<(), BincodeError> {
        if bytes.len() > self.len_max - self.out.len() {
            return Err(BincodeError::UnexpectedEnd);
        }
        if bytes.len() >= LARGE_PAYLOAD_BYTES {
            // Reserve a little extra, or the short fields that follow would force a reallocation
            // that copies the whole payload.
            self.out.reserve(bytes.len() + LARGE_PAYLOAD_BYTES / 16);
        }
        self.out.extend_from_slice(bytes);
        Ok(())
    }
}

/// A writer that does nothing, so that the compiler can remove most of the encoding.
struct DiscardingWriter;

impl Writer for DiscardingWriter {
    #[inline]
    fn write(&mut self, _: &[u8]) -> Result<(), BincodeError> {
        Ok(())
    }
}

/// A writer that only counts the bytes.
struct ByteCountingWriter {
    bytes: usize,
}

impl Writer for ByteCountingWriter {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> Result<(), BincodeError> {
        if bytes.len() > ENCODED_BYTES_MAX - self.bytes {
            return Err(BincodeError::UnexpectedEnd);
        }
        self.bytes += bytes.len();
        Ok(())
    }
}
