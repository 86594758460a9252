//! Implements serde's `Deserializer` for [`Reader`]. It reads bincode's format, but never trusts a
//! length in the input when it allocates.
//!
//! bincode's own deserializer allocates a buffer of the claimed length before it checks that the
//! bytes exist, and passes claimed lengths to collections as size hints. This deserializer borrows
//! strings and byte strings from the input, so the visitor copies only bytes that exist. It also
//! caps size hints at what the remaining input can hold, and limits the depth and the number of
//! zero-sized elements.

use serde::de::value::U32Deserializer;
use serde::de::{
    DeserializeSeed, Deserializer, EnumAccess, IntoDeserializer, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};

use crate::fault::UnlocatedDecodeError;
use crate::reader::Reader;

/// Implements the methods for primitive types, which bincode decodes directly.
macro_rules! items {
    ($($deserialize:ident => $visit:ident,)*) => {$(
        #[inline]
        fn $deserialize<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, UnlocatedDecodeError> {
            visitor.$visit(self.decode_primitive()?)
        }
    )*};
}

/// Implements the methods that only a self-describing format can support. They return an error.
macro_rules! self_describing_only {
    ($($deserialize:ident)*) => {$(
        fn $deserialize<V: Visitor<'de>>(self, _: V) -> Result<V::Value, UnlocatedDecodeError> {
            Err(UnlocatedDecodeError::not_self_describing())
        }
    )*};
}

impl<'de> Deserializer<'de> for &mut Reader<'de> {
    type Error = UnlocatedDecodeError;

    items! {
        deserialize_bool => visit_bool,
        deserialize_i8 => visit_i8,
        deserialize_i16 => visit_i16,
        deserialize_i32 => visit_i32,
        deserialize_i64 => visit_i64,
        deserialize_i128 => visit_i128,
        deserialize_u16 => visit_u16,
        deserialize_u32 => visit_u32,
        deserialize_u64 => visit_u64,
        deserialize_u128 => visit_u128,
        deserialize_f32 => visit_f32,
        deserialize_f64 => visit_f64,
        deserialize_char => visit_char,
    }

    self_describing_only! { deserialize_any deserialize_identifier deserialize_ignored_any }

    #[inline]
    fn deserialize_u8<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, UnlocatedDecodeError> {
        visitor.visit_u8(self.read_byte()?)
    }

    #[inline]
    fn deserialize_str<V: Visitor<'de>>(
        self,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        visitor.visit_borrowed_str(self.read_str()?)
    }

    #[inline]
    fn deserialize_string<V: Visitor<'de>>(
        self,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        self.deserialize_str(visitor)
    }

    #[inline]
    fn deserialize_bytes<V: Visitor<'de>>(
        self,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        visitor.visit_borrowed_bytes(self.read_byte_string()?)
    }

    #[inline]
    fn deserialize_byte_buf<V: Visitor<'de>>(
        self,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        self.deserialize_bytes(visitor)
    }

    #[inline]
    fn deserialize_option<V: Visitor<'de>>(
        self,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        match self.read_byte()? {
            0 => visitor.visit_none(),
            1 => self.run_one_level_deeper(|reader| visitor.visit_some(reader)),
            byte => Err(UnlocatedDecodeError::invalid(format!(
                "{byte} is neither None (0) nor Some (1)"
            ))),
        }
    }

    #[inline]
    fn deserialize_unit<V: Visitor<'de>>(
        self,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        visitor.visit_unit()
    }

    #[inline]
    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        visitor.visit_unit()
    }

    #[inline]
    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        visitor.visit_newtype_struct(self)
    }

    #[inline]
    fn deserialize_seq<V: Visitor<'de>>(
        self,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        LengthPrefixedAccess::read_length_and_elements(self, |elements| visitor.visit_seq(elements))
    }

    #[inline]
    fn deserialize_map<V: Visitor<'de>>(
        self,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        LengthPrefixedAccess::read_length_and_elements(self, |elements| visitor.visit_map(elements))
    }

    #[inline]
    fn deserialize_tuple<V: Visitor<'de>>(
        self,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        visitor.visit_seq(FixedLengthAccess { reader: self, left: len })
    }

    #[inline]
    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        self.deserialize_tuple(len, visitor)
    }

    #[inline]
    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        self.deserialize_tuple(fields.len(), visitor)
    }

    #[inline]
    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _name: &'static str,
        _variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        self.run_one_level_deeper(|reader| visitor.visit_enum(Variant { reader }))
    }

    #[inline]
    fn is_human_readable(&self) -> bool {
        false
    }
}

/// The fields of a struct, tuple or array. Their number comes from the type, so it needs no check.
struct FixedLengthAccess<'a, 'de> {
    reader: &'a mut Reader<'de>,
    left: usize,
}

impl<'de> SeqAccess<'de> for FixedLengthAccess<'_, 'de> {
    type Error = UnlocatedDecodeError;

    #[inline]
    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, UnlocatedDecodeError> {
        if self.left == 0 {
            return Ok(None);
        }
        self.left -= 1;
        seed.deserialize(&mut *self.reader).map(Some)
    }

    #[inline]
    fn size_hint(&self) -> Option<usize> {
        Some(self.left)
    }
}

/// The elements of a sequence or the entries of a map. Their number comes from the untrusted input.
struct LengthPrefixedAccess<'a, 'de> {
    reader: &'a mut Reader<'de>,
    left: usize,
    /// How many of the `left` elements are covered by the size hint.
    promised: usize,
    /// The number of unread bytes just before the key of the current map entry was read.
    entry_start: usize,
}

impl<'de> LengthPrefixedAccess<'_, 'de> {
    /// Reads the length of a sequence or map, and lets `visit` decode its elements. Fails if
    /// `visit` leaves any element unread.
    #[inline]
    fn read_length_and_elements<T>(
        reader: &mut Reader<'de>,
        visit: impl FnOnce(&mut LengthPrefixedAccess<'_, 'de>) -> Result<T, UnlocatedDecodeError>,
    ) -> Result<T, UnlocatedDecodeError> {
        let len = reader.read_sequence_length()?;
        reader.run_one_level_deeper(|reader| {
            let promised = reader.reserve_elements(len);
            let mut elements = LengthPrefixedAccess { reader, left: len, promised, entry_start: 0 };
            let value = visit(&mut elements)?;
            let (left, promised) = (elements.left, elements.promised);
            reader.release_elements(promised);
            if left == 0 {
                Ok(value)
            } else {
                Err(UnlocatedDecodeError::invalid(format!(
                    "the type left {left} element(s) unread"
                )))
            }
        })
    }

    /// Subtracts one from the number of elements left. Returns false if none was left.
    #[inline]
    fn try_decrement_remaining(&mut self) -> bool {
        if self.left == 0 {
            return false;
        }
        self.left -= 1;
        if self.promised > 0 {
            self.promised -= 1;
            self.reader.release_elements(1);
        }
        true
    }

    /// Counts the last element against the limit on zero-sized elements if it consumed no input.
    /// `before` is the number of bytes that were unread before that element.
    #[inline]
    fn count_if_zero_sized(&mut self, before: usize) -> Result<(), UnlocatedDecodeError> {
        if self.reader.remaining_bytes() == before {
            self.reader.count_zero_sized_element()
        } else {
            Ok(())
        }
    }
}

impl<'de> SeqAccess<'de> for &mut LengthPrefixedAccess<'_, 'de> {
    type Error = UnlocatedDecodeError;

    #[inline]
    fn next_element_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, UnlocatedDecodeError> {
        if !self.try_decrement_remaining() {
            return Ok(None);
        }
        let before = self.reader.remaining_bytes();
        let element = seed.deserialize(&mut *self.reader)?;
        self.count_if_zero_sized(before)?;
        Ok(Some(element))
    }

    #[inline]
    fn size_hint(&self) -> Option<usize> {
        Some(self.promised)
    }
}

impl<'de> MapAccess<'de> for &mut LengthPrefixedAccess<'_, 'de> {
    type Error = UnlocatedDecodeError;

    #[inline]
    fn next_key_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<Option<S::Value>, UnlocatedDecodeError> {
        if !self.try_decrement_remaining() {
            return Ok(None);
        }
        self.entry_start = self.reader.remaining_bytes();
        seed.deserialize(&mut *self.reader).map(Some)
    }

    #[inline]
    fn next_value_seed<S: DeserializeSeed<'de>>(
        &mut self,
        seed: S,
    ) -> Result<S::Value, UnlocatedDecodeError> {
        let value = seed.deserialize(&mut *self.reader)?;
        self.count_if_zero_sized(self.entry_start)?;
        Ok(value)
    }

    #[inline]
    fn size_hint(&self) -> Option<usize> {
        Some(self.promised)
    }
}

/// An enum, which is encoded as the variant's number followed by its content.
struct Variant<'a, 'de> {
    reader: &'a mut Reader<'de>,
}

impl<'de> EnumAccess<'de> for Variant<'_, 'de> {
    type Error = UnlocatedDecodeError;
    type Variant = Self;

    #[inline]
    fn variant_seed<S: DeserializeSeed<'de>>(
        self,
        seed: S,
    ) -> Result<(S::Value, Self), UnlocatedDecodeError> {
        let index: U32Deserializer<UnlocatedDecodeError> =
            self.reader.read_unsigned::<u32>()?.into_deserializer();
        Ok((seed.deserialize(index).map_err(UnlocatedDecodeError::for_unknown_variant)?, self))
    }
}

impl<'de> VariantAccess<'de> for Variant<'_, 'de> {
    type Error = UnlocatedDecodeError;

    #[inline]
    fn unit_variant(self) -> Result<(), UnlocatedDecodeError> {
        Ok(())
    }

    #[inline]
    fn newtype_variant_seed<S: DeserializeSeed<'de>>(
        self,
        seed: S,
    ) -> Result<S::Value, UnlocatedDecodeError> {
        seed.deserialize(self.reader)
    }

    #[inline]
    fn tuple_variant<V: Visitor<'de>>(
        self,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        self.reader.deserialize_tuple(len, visitor)
    }

    #[inline]
    fn struct_variant<V: Visitor<'de>>(
        self,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, UnlocatedDecodeError> {
        self.reader.deserialize_tuple(fields.len(), visitor)
    }
}
