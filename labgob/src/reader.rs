//! Tracks the position in the input during decoding, and enforces the limits.
//!
//! bincode decodes the primitive values, one at a time. This module handles strings, lengths and
//! nesting, because malicious input could use those to exhaust memory, time or the stack.

use bincode::config::{self, Configuration};
use bincode::de::read::Reader as BincodeReader;
use bincode::de::{Decode, DecoderImpl};
use bincode::error::DecodeError as BincodeError;

use crate::fault::UnlocatedDecodeError;
use crate::{DEPTH_MAX, EMPTY_ELEMENTS_MAX, ONE_BYTE_INTEGER_MAX};

/// A cursor over the bytes of one value, with the remaining budgets for decoding it.
///
/// * `promised` is the number of elements that all open sequences have reported as size hints. Each
///   element takes at least one byte, so `promised` is never raised above `rest.len()`.
/// * `depth_left` is the same before and after each item that is decoded successfully.
pub(crate) struct Reader<'de> {
    rest: &'de [u8],
    /// The length of `rest` at the start of the current item, which gives the position of an error.
    item_rest: usize,
    promised: usize,
    empties_left: usize,
    depth_left: usize,
}

impl<'de> Reader<'de> {
    #[inline]
    pub(crate) fn new(bytes: &'de [u8]) -> Self {
        Self {
            rest: bytes,
            item_rest: bytes.len(),
            promised: 0,
            empties_left: EMPTY_ELEMENTS_MAX,
            depth_left: DEPTH_MAX,
        }
    }

    /// Returns the number of unread bytes.
    #[inline]
    pub(crate) fn remaining_bytes(&self) -> usize {
        self.rest.len()
    }

    /// Returns the number of bytes that were unread at the start of the current item.
    pub(crate) fn unread_bytes_at_item_start(&self) -> usize {
        self.item_rest
    }

    /// Decodes one integer, float, boolean or character.
    #[inline]
    pub(crate) fn decode_primitive<T: Decode<()>>(&mut self) -> Result<T, UnlocatedDecodeError> {
        self.item_rest = self.rest.len();
        let config: Configuration = config::standard();
        T::decode(&mut DecoderImpl::new(BincodeByteSource(&mut self.rest), config, ()))
            .map_err(UnlocatedDecodeError::from)
    }

    /// Decodes an unsigned integer. Most are small, and skipping bincode makes those much faster.
    #[inline]
    pub(crate) fn read_unsigned<T: Decode<()> + From<u8>>(
        &mut self,
    ) -> Result<T, UnlocatedDecodeError> {
        match self.rest {
            [..=ONE_BYTE_INTEGER_MAX, ..] => self.read_byte().map(T::from),
            _ => self.decode_primitive(),
        }
    }

    /// Reads one raw byte. This is a fast path, because a `Vec<u8>` is decoded byte by byte.
    #[inline]
    pub(crate) fn read_byte(&mut self) -> Result<u8, UnlocatedDecodeError> {
        self.item_rest = self.rest.len();
        let (&byte, rest) =
            self.rest.split_first().ok_or_else(|| UnlocatedDecodeError::truncated(1))?;
        self.rest = rest;
        Ok(byte)
    }

    /// Reads a length-prefixed byte string. It is borrowed from the input, so a false length
    /// allocates nothing.
    #[inline]
    pub(crate) fn read_byte_string(&mut self) -> Result<&'de [u8], UnlocatedDecodeError> {
        let claimed = self.read_unsigned::<u64>()?;
        let split = usize::try_from(claimed).ok().and_then(|len| self.rest.split_at_checked(len));
        let (bytes, rest) = split
            .ok_or_else(|| UnlocatedDecodeError::length_exceeds_input(claimed, self.rest.len()))?;
        self.rest = rest;
        Ok(bytes)
    }

    #[inline]
    #[expect(unsafe_code, reason = "`from_utf8` is slow for short texts")]
    pub(crate) fn read_str(&mut self) -> Result<&'de str, UnlocatedDecodeError> {
        let bytes = self.read_byte_string()?;
        if bytes.is_ascii() {
            // SAFETY: ASCII is valid UTF-8.
            return Ok(unsafe { std::str::from_utf8_unchecked(bytes) });
        }
        std::str::from_utf8(bytes).map_err(UnlocatedDecodeError::not_utf8)
    }

    /// Reads the length prefix of a sequence or map, and checks that it is plausible. Every element
    /// takes at least one byte, except for a limited number of zero-sized ones.
    pub(crate) fn read_sequence_length(&mut self) -> Result<usize, UnlocatedDecodeError> {
        let claimed = self.read_unsigned::<u64>()?;
        match usize::try_from(claimed) {
            Ok(len) if len <= self.rest.len().max(EMPTY_ELEMENTS_MAX) => Ok(len),
            _ => Err(UnlocatedDecodeError::length_exceeds_input(claimed, self.rest.len())),
        }
    }

    /// Reserves up to `len` elements that a collection may allocate in advance, and returns how
    /// many were reserved. All open sequences together get no more elements than there are bytes
    /// left. [`Reader::release_elements`] releases them.
    #[inline]
    pub(crate) fn reserve_elements(&mut self, len: usize) -> usize {
        let granted = len.min(self.rest.len().saturating_sub(self.promised));
        self.promised += granted;
        granted
    }

    /// Releases `count` elements that `reserve_elements` has reserved, because they have now been
    /// read or never will be.
    #[inline]
    pub(crate) fn release_elements(&mut self, count: usize) {
        self.promised -= count;
    }

    /// Counts a zero-sized element against its limit.
    #[inline]
    pub(crate) fn count_zero_sized_element(&mut self) -> Result<(), UnlocatedDecodeError> {
        self.empties_left = self
            .empties_left
            .checked_sub(1)
            .ok_or_else(UnlocatedDecodeError::too_many_zero_sized_elements)?;
        Ok(())
    }

    /// Runs `body` one nesting level deeper.
    #[inline]
    pub(crate) fn run_one_level_deeper<T>(
        &mut self,
        body: impl FnOnce(&mut Self) -> Result<T, UnlocatedDecodeError>,
    ) -> Result<T, UnlocatedDecodeError> {
        let Some(depth_left) = self.depth_left.checked_sub(1) else {
            self.item_rest = self.rest.len();
            return Err(UnlocatedDecodeError::too_deep());
        };
        self.depth_left = depth_left;
        let value = body(self)?;
        self.depth_left += 1;
        Ok(value)
    }
}

/// The reader that bincode sees. It provides bytes, and cannot allocate.
struct BincodeByteSource<'a, 'de>(&'a mut &'de [u8]);

impl BincodeReader for BincodeByteSource<'_, '_> {
    #[inline]
    fn read(&mut self, bytes: &mut [u8]) -> Result<(), BincodeError> {
        match self.0.split_at_checked(bytes.len()) {
            Some((head, rest)) => {
                bytes.copy_from_slice(head);
                *self.0 = rest;
                Ok(())
            }
            None => Err(BincodeError::UnexpectedEnd { additional: bytes.len() - self.0.len() }),
        }
    }

    #[inline]
    fn peek_read(&mut self, count: usize) -> Option<&[u8]> {
        self.0.get(..count)
    }

    #[inline]
    fn consume(&mut self, count: usize) {
        *self.0 = self.0.get(count..).unwrap_or_default();
    }
}
