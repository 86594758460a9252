//! Implements serde's `Serializer`. It writes the same bytes as bincode's own serializer, but
//! refuses two kinds of value that could not be decoded again: a struct from which a field is
//! omitted, and a value that is nested too deeply.

use bincode::config;
use bincode::enc::write::Writer;
use bincode::enc::{Encode, EncoderImpl};
use bincode::error::EncodeError as BincodeError;
use serde::Serialize;
use serde::ser::{
    SerializeMap, SerializeSeq, SerializeStruct, SerializeStructVariant, SerializeTuple,
    SerializeTupleStruct, SerializeTupleVariant, Serializer,
};

use crate::readable::VariantDigest;
use crate::{DEPTH_MAX, ONE_BYTE_INTEGER_MAX};

/// Serializes one value into a writer.
pub(crate) struct ValueSerializer<'w, W> {
    writer: &'w mut W,
    /// How many more levels may be entered. The levels are the same as in decoding.
    depth_left: usize,
    /// The enum variants that have been written.
    pub(crate) variants: VariantDigest,
}

impl<'w, W: Writer> ValueSerializer<'w, W> {
    #[inline]
    pub(crate) fn new(writer: &'w mut W) -> Self {
        Self { writer, depth_left: DEPTH_MAX, variants: VariantDigest::NONE }
    }

    #[inline]
    fn write_primitive(&mut self, value: impl Encode) -> Result<(), BincodeError> {
        value.encode(&mut EncoderImpl::new(&mut *self.writer, config::standard()))
    }

    /// Writes an unsigned integer. Most are small, and skipping bincode makes those much faster.
    #[inline]
    fn write_unsigned(&mut self, value: u64) -> Result<(), BincodeError> {
        match u8::try_from(value) {
            Ok(byte @ ..=ONE_BYTE_INTEGER_MAX) => self.writer.write(&[byte]),
            _ => self.write_primitive(value),
        }
    }

    /// Enters a sequence, map, option or enum. [`Self::leave_level`] must follow its content.
    #[inline]
    fn enter_level(&mut self) -> Result<(), BincodeError> {
        self.depth_left = self.depth_left.checked_sub(1).ok_or_else(too_deep)?;
        Ok(())
    }

    #[inline]
    fn leave_level(&mut self) -> Result<(), BincodeError> {
        self.depth_left += 1;
        Ok(())
    }

    #[inline]
    fn enter_variant(&mut self, index: u32, name: &str) -> Result<(), BincodeError> {
        self.variants = self.variants.with_variant(index, name);
        self.write_unsigned(index.into())?;
        self.enter_level()
    }

    #[inline]
    fn enter_collection(&mut self, len: Option<usize>) -> Result<(), BincodeError> {
        self.write_unsigned(len.ok_or(BincodeError::Other(UNKNOWN_LENGTH_REASON))? as u64)?;
        self.enter_level()
    }
}

const UNKNOWN_LENGTH_REASON: &str =
    "the length of a sequence or map is unknown, perhaps because of `#[serde(flatten)]`";

#[cold]
fn too_deep() -> BincodeError {
    BincodeError::OtherString(format!("nested deeper than {DEPTH_MAX} levels"))
}

#[cold]
fn omitted_field(name: &str) -> BincodeError {
    BincodeError::OtherString(format!(
        "`skip_serializing_if` omits the field `{name}`, but labgob stores no field names and \
         could not decode the result; remove that attribute"
    ))
}

/// Implements the methods for primitive types, which bincode encodes directly.
macro_rules! primitives {
    ($($serialize:ident: $type:ty,)*) => {$(
        #[inline]
        fn $serialize(self, value: $type) -> Result<(), BincodeError> {
            self.write_primitive(value)
        }
    )*};
}

impl<W: Writer> Serializer for &mut ValueSerializer<'_, W> {
    type Ok = ();
    type Error = BincodeError;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    primitives! {
        serialize_bool: bool,
        serialize_i8: i8,
        serialize_i16: i16,
        serialize_i32: i32,
        serialize_i64: i64,
        serialize_i128: i128,
        serialize_u8: u8,
        serialize_u16: u16,
        serialize_u32: u32,
        serialize_u128: u128,
        serialize_f32: f32,
        serialize_f64: f64,
        serialize_char: char,
    }

    #[inline]
    fn serialize_u64(self, value: u64) -> Result<(), BincodeError> {
        self.write_unsigned(value)
    }

    #[inline]
    fn serialize_str(self, text: &str) -> Result<(), BincodeError> {
        self.serialize_bytes(text.as_bytes())
    }

    #[inline]
    fn serialize_bytes(self, bytes: &[u8]) -> Result<(), BincodeError> {
        self.write_unsigned(bytes.len() as u64)?;
        self.writer.write(bytes)
    }

    #[inline]
    fn serialize_none(self) -> Result<(), BincodeError> {
        self.write_primitive(0_u8)
    }

    #[inline]
    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), BincodeError> {
        self.write_primitive(1_u8)?;
        self.enter_level()?;
        value.serialize(&mut *self)?;
        self.leave_level()
    }

    #[inline]
    fn serialize_unit(self) -> Result<(), BincodeError> {
        Ok(())
    }

    #[inline]
    fn serialize_unit_struct(self, _name: &'static str) -> Result<(), BincodeError> {
        Ok(())
    }

    #[inline]
    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _name: &'static str,
        value: &T,
    ) -> Result<(), BincodeError> {
        value.serialize(self)
    }

    #[inline]
    fn serialize_unit_variant(
        self,
        name: &'static str,
        index: u32,
        variant: &'static str,
    ) -> Result<(), BincodeError> {
        self.serialize_newtype_variant(name, index, variant, &())
    }

    #[inline]
    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _name: &'static str,
        index: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<(), BincodeError> {
        self.enter_variant(index, variant)?;
        value.serialize(&mut *self)?;
        self.leave_level()
    }

    #[inline]
    fn serialize_tuple_variant(
        self,
        _name: &'static str,
        index: u32,
        variant: &'static str,
        _len: usize,
    ) -> Result<Self, BincodeError> {
        self.enter_variant(index, variant).map(|()| self)
    }

    #[inline]
    fn serialize_struct_variant(
        self,
        _name: &'static str,
        index: u32,
        variant: &'static str,
        _len: usize,
    ) -> Result<Self, BincodeError> {
        self.enter_variant(index, variant).map(|()| self)
    }

    #[inline]
    fn serialize_seq(self, len: Option<usize>) -> Result<Self, BincodeError> {
        self.enter_collection(len).map(|()| self)
    }

    #[inline]
    fn serialize_map(self, len: Option<usize>) -> Result<Self, BincodeError> {
        self.enter_collection(len).map(|()| self)
    }

    #[inline]
    fn serialize_tuple(self, _len: usize) -> Result<Self, BincodeError> {
        Ok(self)
    }

    #[inline]
    fn serialize_tuple_struct(self, _name: &'static str, _: usize) -> Result<Self, BincodeError> {
        Ok(self)
    }

    #[inline]
    fn serialize_struct(self, _name: &'static str, _len: usize) -> Result<Self, BincodeError> {
        Ok(self)
    }

    #[inline]
    fn is_human_readable(&self) -> bool {
        false
    }
}

/// Implements the traits for compound values. The parts of such a value are written one after
/// another, and `$end` is called after the last one.
macro_rules! compounds {
    ($($trait:ident { $($write:ident($($key:ty)?))* $(; $skip:ident)? } => $end:expr,)*) => {$(
        impl<W: Writer> $trait for &mut ValueSerializer<'_, W> {
            type Ok = ();
            type Error = BincodeError;

            $(
                #[inline]
                fn $write<T: Serialize + ?Sized>(
                    &mut self,
                    $(_: $key,)?
                    value: &T,
                ) -> Result<(), BincodeError> {
                    value.serialize(&mut **self)
                }
            )*

            $(
                fn $skip(&mut self, name: &'static str) -> Result<(), BincodeError> {
                    Err(omitted_field(name))
                }
            )?

            #[inline]
            fn end(self) -> Result<(), BincodeError> {
                $end(self)
            }
        }
    )*};
}

compounds! {
    SerializeSeq { serialize_element() } => ValueSerializer::leave_level,
    SerializeMap { serialize_key() serialize_value() } => ValueSerializer::leave_level,
    SerializeTuple { serialize_element() } => |_| Ok(()),
    SerializeTupleStruct { serialize_field() } => |_| Ok(()),
    SerializeTupleVariant { serialize_field() } => ValueSerializer::leave_level,
    SerializeStruct { serialize_field(&'static str); skip_field } => |_| Ok(()),
    SerializeStructVariant { serialize_field(&'static str); skip_field } => ValueSerializer::leave_level,
}
