//! Finds values that can be encoded, but then fail to decode or decode as another enum variant.
//!
//! The second case is caused by `#[serde(skip)]` on a variant. serde counts that variant when it
//! encodes, but not when it decodes, so each later variant is read as the one after it. Unlike
//! [`check_round_trip`](crate::check_round_trip), these checks do not need `PartialEq`, and they
//! accept a value whose skipped fields are reset.

use std::any::type_name;
use std::cell::Cell;

use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::tag::with_scratch_buffer;
use crate::writer::digest_of;
use crate::{EncodeError, Tag, lent};

thread_local! {
    /// The sum of the digests of all values that this thread has encoded.
    static ENCODED_SO_FAR: Cell<u64> = const { Cell::new(0) };
}

/// A hash of the enum variants in encoded values. It does not depend on their order, so equal hash
/// maps have equal digests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VariantDigest(u64);

impl VariantDigest {
    /// The digest of values that contain no enum.
    pub(crate) const NONE: Self = Self(0);

    /// Calls `encode`, and returns its result with the digest of all the values that it has encoded
    /// on this thread.
    #[inline]
    pub fn of_values_encoded_by<T>(encode: impl FnOnce() -> T) -> (T, Self) {
        let before = ENCODED_SO_FAR.get();
        let result = encode();
        (result, Self(ENCODED_SO_FAR.get().wrapping_sub(before)))
    }

    /// Checks that `decoded`, the digest of a decoded copy, equals this digest of the original.
    ///
    /// # Errors
    /// Returns [`EncodeError::Refused`], which names `T` as the type of the original.
    pub fn check_decoded<T: ?Sized>(self, decoded: Self) -> Result<(), EncodeError> {
        if self == decoded {
            return Ok(());
        }
        let reason = "an enum variant decodes as another one; `#[serde(skip)]` on a variant does \
                      this to all later variants, so put skipped variants last";
        Err(EncodeError::Refused { type_name: type_name::<T>(), reason: reason.to_owned() })
    }

    #[inline]
    pub(crate) fn with_variant(self, index: u32, name: &str) -> Self {
        /// An arbitrary odd constant. Mixing keeps the changes of two variants from cancelling out.
        const MULTIPLIER: u64 = 0x9E37_79B9_7F4A_7C15;
        let hash = (u64::from(index) << 32 | (name.len() as u64 + 1)).wrapping_mul(MULTIPLIER);
        Self(self.0.wrapping_add((hash ^ hash >> 32).wrapping_mul(MULTIPLIER)))
    }

    /// Records that this thread has encoded a value with this digest.
    #[inline]
    pub(crate) fn record_as_encoded(self) {
        ENCODED_SO_FAR.set(ENCODED_SO_FAR.get().wrapping_add(self.0));
    }
}

impl Tag {
    /// Like [`Tag::encode_lent`], but also checks that the bytes decode as a `T` with the same enum
    /// variants. `value` is a `T`, or a borrowed form of it such as `Some(&x)`.
    ///
    /// # Errors
    /// The same as for [`encode`](crate::encode), and [`EncodeError::Refused`] if the check fails.
    #[inline]
    pub fn encode_readable<T: Serialize + DeserializeOwned>(
        self,
        value: &impl Serialize,
    ) -> Result<Bytes, EncodeError> {
        with_scratch_buffer(|buffer| {
            self.encode_and_check::<T>(value, buffer).map(|()| lent::copy_to_shared_buffer(buffer))
        })
    }

    /// Encodes `value` into the empty `buffer`, and checks that the result is readable as a `T`.
    #[inline]
    fn encode_and_check<T: Serialize + DeserializeOwned>(
        self,
        value: &impl Serialize,
        buffer: &mut Vec<u8>,
    ) -> Result<(), EncodeError> {
        let (encoded, original) =
            VariantDigest::of_values_encoded_by(|| self.encode_into(value, buffer));
        encoded?;
        let copy: T = self.decode(buffer).map_err(|error| EncodeError::Refused {
            type_name: type_name::<T>(),
            reason: format!("the result cannot be read: {error}"),
        })?;
        original.check_decoded::<T>(digest_of(&copy)?)
    }
}

/// Checks that `value` can be encoded, and then decodes as a `T` with the same enum variants.
/// `value` is a `T`, or a borrowed form of it such as `Some(&x)`.
///
/// # Errors
/// The same as for [`Tag::encode_readable`].
#[inline]
pub fn check_readable<T: Serialize + DeserializeOwned>(
    value: &impl Serialize,
) -> Result<(), EncodeError> {
    with_scratch_buffer(|buffer| Tag::of::<T>().encode_and_check::<T>(value, buffer))
}

/// Checks that a value which has just been decoded has the enum variants that its sender encoded.
/// A variant that was misread comes after a skipped one, so it is misread again in a round trip.
///
/// # Errors
/// The same as for [`Tag::encode_readable`].
#[inline]
pub fn check_received<T: Serialize + DeserializeOwned>(value: &T) -> Result<(), EncodeError> {
    if digest_of(value)? == VariantDigest::NONE { Ok(()) } else { check_readable::<T>(value) }
}
