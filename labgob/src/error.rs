//! The errors of encoding and decoding. Their messages say what went wrong, and where.
//!
//! An offset counts bytes from the start of the whole input, including tags, and points to the
//! first byte of the rejected item. `type_name` is the type that the caller asked for, not the type
//! of a field inside it.

use std::fmt;

use thiserror::Error;

/// The reason why a value could not be encoded. Any bytes that were already appended are removed.
#[derive(Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum EncodeError {
    /// The bytes would exceed [`ENCODED_BYTES_MAX`](crate::ENCODED_BYTES_MAX).
    #[error("encoding {type_name}: the value exceeds the limit of {bytes_max} bytes")]
    TooLarge {
        /// The type that was being encoded.
        type_name: &'static str,
        /// The limit, in bytes.
        bytes_max: usize,
    },
    /// The type's `Serialize` implementation failed, or the value could not be decoded again. For
    /// example, it uses `#[serde(flatten)]`, `skip_serializing_if` omits one of its fields, or it is
    /// nested more deeply than [`DEPTH_MAX`](crate::DEPTH_MAX).
    #[error("encoding {type_name}: {reason}")]
    Refused {
        /// The type that was being encoded.
        type_name: &'static str,
        /// A description of the problem.
        reason: String,
    },
}

/// The reason why bytes could not be decoded.
#[derive(Clone, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum DecodeError {
    /// The whole input exceeds [`ENCODED_BYTES_MAX`](crate::ENCODED_BYTES_MAX), so it was not read.
    #[error("decoding {type_name}: input of {bytes} bytes exceeds the limit of {bytes_max}")]
    TooLarge {
        /// The type that was to be decoded.
        type_name: &'static str,
        /// Length of the input, in bytes.
        bytes: usize,
        /// The limit, in bytes.
        bytes_max: usize,
    },
    /// The value's tag does not match the requested type.
    #[error(
        "the bytes hold a type other than {type_name}: \
         tag {found:#010x} at byte {offset}, expected {expected:#010x}; type arguments count, \
         even references, so `Op<&T>` is not `Op<T>`"
    )]
    WrongType {
        /// The type that was to be decoded.
        type_name: &'static str,
        /// The position of the tag.
        offset: usize,
        /// The tag in the input.
        found: u32,
        /// The tag of `type_name`.
        expected: u32,
    },
    /// The input ends in the middle of the value.
    #[error("decoding {type_name} at byte {offset}: input ends, {missing} more byte(s) needed")]
    Truncated {
        /// The type that was being decoded.
        type_name: &'static str,
        /// The position of the incomplete item.
        offset: usize,
        /// How many bytes that item is missing. More items may be missing after it.
        missing: usize,
    },
    /// A length prefix is larger than the rest of the input allows. No memory was allocated for it.
    #[error(
        "decoding {type_name} at byte {offset}: the length prefix is {claimed}, \
         but only {remaining} byte(s) are left"
    )]
    LengthTooLarge {
        /// The type that was being decoded.
        type_name: &'static str,
        /// The position of the length prefix.
        offset: usize,
        /// The claimed length: bytes of a string or byte string, elements of a sequence or map.
        claimed: u64,
        /// Bytes that follow the length prefix.
        remaining: usize,
    },
    /// The sequences contain too many zero-sized elements, such as `()`. These are limited because
    /// the length of the input does not bound the time that they take.
    #[error(
        "decoding {type_name} at byte {offset}: more than {count_max} elements that take no bytes"
    )]
    TooManyEmpty {
        /// The type that was being decoded.
        type_name: &'static str,
        /// The position of the last item that was read before the limit was reached.
        offset: usize,
        /// The limit: [`EMPTY_ELEMENTS_MAX`](crate::EMPTY_ELEMENTS_MAX).
        count_max: usize,
    },
    /// The value is nested more deeply than [`DEPTH_MAX`](crate::DEPTH_MAX), which could overflow
    /// the stack.
    #[error("decoding {type_name} at byte {offset}: nested deeper than {depth_max} levels")]
    TooDeep {
        /// The type that was being decoded.
        type_name: &'static str,
        /// The position of the content that is one level too deep.
        offset: usize,
        /// The limit, in levels.
        depth_max: usize,
    },
    /// The bytes are not a valid value. Examples are a boolean of 7, an unknown enum variant, text
    /// that is not UTF-8, and anything else that the type's `Deserialize` implementation rejects.
    #[error("decoding {type_name} at byte {offset}: {reason}")]
    Invalid {
        /// The type that was being decoded.
        type_name: &'static str,
        /// The position of the last item that was read.
        offset: usize,
        /// A description of the problem.
        reason: String,
    },
    /// The value is complete, but more input follows.
    #[error("{trailing} byte(s) left over at byte {offset}, after decoding {type_name}")]
    TrailingBytes {
        /// The last type that was decoded, `"nothing"` if none was.
        type_name: &'static str,
        /// The position of the first byte after the value.
        offset: usize,
        /// How many bytes are left.
        trailing: usize,
    },
}

// Most people see these errors through `expect` or `unwrap`, which use `Debug`. So `Debug` prints
// the readable message too.
impl fmt::Debug for EncodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Debug for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
