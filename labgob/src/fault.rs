//! The internal error type that is used during decoding.
//!
//! Decoding returns a `Result` for every item, so this error is only one pointer wide. The position
//! and the type's name are added at the top level, where both are known anyway.

use std::fmt;

use bincode::error::DecodeError as BincodeError;

use crate::{DEPTH_MAX, DecodeError, EMPTY_ELEMENTS_MAX};

/// A decoding error that does not have its position and its type's name yet.
#[derive(Debug)]
pub(crate) struct UnlocatedDecodeError(Box<DecodeErrorKind>);

/// The reason why decoding failed.
#[derive(Debug)]
enum DecodeErrorKind {
    Truncated { missing: usize },
    Length { claimed: u64, remaining: usize },
    TooManyEmpty,
    TooDeep,
    Invalid(String),
}

impl UnlocatedDecodeError {
    #[cold]
    fn new(kind: DecodeErrorKind) -> Self {
        Self(Box::new(kind))
    }

    pub(crate) fn truncated(missing: usize) -> Self {
        Self::new(DecodeErrorKind::Truncated { missing })
    }

    /// Returns the error for a length prefix that is too large for the `remaining` bytes.
    pub(crate) fn length_exceeds_input(claimed: u64, remaining: usize) -> Self {
        Self::new(DecodeErrorKind::Length { claimed, remaining })
    }

    /// Returns the error for a value with too many zero-sized elements.
    pub(crate) fn too_many_zero_sized_elements() -> Self {
        Self::new(DecodeErrorKind::TooManyEmpty)
    }

    pub(crate) fn too_deep() -> Self {
        Self::new(DecodeErrorKind::TooDeep)
    }

    pub(crate) fn invalid(reason: String) -> Self {
        Self::new(DecodeErrorKind::Invalid(reason))
    }

    #[cold]
    pub(crate) fn not_utf8(error: std::str::Utf8Error) -> Self {
        Self::invalid(format!("text is not UTF-8: {error}"))
    }

    /// The error for a type that needs a self-describing format. This format has no field names or
    /// types, so the reader must know in advance what to expect.
    pub(crate) fn not_self_describing() -> Self {
        Self::invalid(
            "the type needs a self-describing format, which labgob does not provide; serde's \
             `tag`, `untagged` and `flatten` attributes are common causes"
                .to_owned(),
        )
    }

    /// Adds a likely cause to the error for a variant number that the enum does not have.
    #[cold]
    pub(crate) fn for_unknown_variant(mut self) -> Self {
        if let DecodeErrorKind::Invalid(reason) = &mut *self.0 {
            reason.push_str("; one cause is `#[serde(skip)]` on an earlier variant");
        }
        self
    }

    /// Converts this into the public error, adding the type's name and the position.
    pub(crate) fn with_type_and_position(
        self,
        type_name: &'static str,
        offset: usize,
    ) -> DecodeError {
        match *self.0 {
            DecodeErrorKind::Truncated { missing } => {
                DecodeError::Truncated { type_name, offset, missing }
            }
            DecodeErrorKind::Length { claimed, remaining } => {
                DecodeError::LengthTooLarge { type_name, offset, claimed, remaining }
            }
            DecodeErrorKind::TooManyEmpty => {
                DecodeError::TooManyEmpty { type_name, offset, count_max: EMPTY_ELEMENTS_MAX }
            }
            DecodeErrorKind::TooDeep => {
                DecodeError::TooDeep { type_name, offset, depth_max: DEPTH_MAX }
            }
            DecodeErrorKind::Invalid(reason) => DecodeError::Invalid { type_name, offset, reason },
        }
    }
}

impl From<BincodeError> for UnlocatedDecodeError {
    #[cold]
    fn from(error: BincodeError) -> Self {
        match error {
            BincodeError::UnexpectedEnd { additional } => Self::truncated(additional),
            BincodeError::InvalidBooleanValue(byte) => {
                Self::invalid(format!("{byte} is neither false (0) nor true (1)"))
            }
            BincodeError::InvalidIntegerType { expected, found } => {
                Self::invalid(format!("expected a {expected:?} integer, but found a {found:?}"))
            }
            BincodeError::InvalidCharEncoding(bytes) => {
                Self::invalid(format!("{bytes:02x?} does not start with a valid UTF-8 character"))
            }
            other => Self::invalid(other.to_string()),
        }
    }
}

impl fmt::Display for UnlocatedDecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, f)
    }
}

impl std::error::Error for UnlocatedDecodeError {}

impl serde::de::Error for UnlocatedDecodeError {
    #[cold]
    fn custom<T: fmt::Display>(reason: T) -> Self {
        Self::invalid(reason.to_string())
    }
}
