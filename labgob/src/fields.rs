//! Walks any serializable value by the names of its fields. The simulator's traces and checks use
//! this to read the messages of any solution, whatever its types are.

mod text;

use std::fmt;

use serde::{
    Serialize,
    ser::{
        SerializeMap, SerializeSeq, SerializeStruct, SerializeStructVariant, SerializeTuple,
        SerializeTupleStruct, SerializeTupleVariant, Serializer,
    },
};

pub use text::in_words;

/// A primitive value, which has no fields or elements.
#[derive(Clone, Copy, Debug, PartialEq)]
#[expect(missing_docs, reason = "the names of the variants describe them")]
pub enum Value<'a> {
    Nothing,
    Flag(bool),
    Number(u64),
    Negative(i64),
    Real(f64),
    Text(&'a str),
    Bytes(&'a [u8]),
}

/// A visitor that receives a value one field at a time. The elements of a list have no name.
pub trait Reader {
    /// Receives a field that has a primitive value.
    fn value(&mut self, name: &'static str, value: Value<'_>);
    /// Starts a compound field, whose parts follow. `is_list` is true if it is a sequence of
    /// elements of one type.
    fn begin(&mut self, name: &'static str, is_list: bool);
    /// Ends the compound field that was started last.
    fn end(&mut self);
}

/// A serializable value of any type.
pub trait Contents {
    /// Passes all fields to `reader`. The contents of an enum variant are named after the variant.
    fn read(&self, reader: &mut dyn Reader);

    /// Returns the name of the crate that defines the value's type, if it is known.
    fn crate_name(&self) -> Option<&'static str> {
        None
    }
}

impl<T: Serialize> Contents for T {
    fn read(&self, reader: &mut dyn Reader) {
        // Errors can be ignored, because a value that fails to serialize was never encoded or sent.
        self.serialize(FieldSerializer { reader, name: "" }).ok();
    }

    fn crate_name(&self) -> Option<&'static str> {
        Some(std::any::type_name::<T>().trim_start_matches('&').split_once("::")?.0)
    }
}

/// Serializes one field into a [`Reader`].
struct FieldSerializer<'r> {
    reader: &'r mut dyn Reader,
    name: &'static str,
}

/// Serializes the parts of a compound field.
struct CompoundFieldSerializer<'r>(&'r mut dyn Reader);

impl<'r> FieldSerializer<'r> {
    /// Passes this field to the reader as a primitive value.
    fn emit_primitive(self, value: Value<'_>) -> Result<(), fmt::Error> {
        self.reader.value(self.name, value);
        Ok(())
    }

    /// Starts this field as a compound field, and returns the serializer for its parts.
    fn begin_compound(self, is_list: bool) -> Result<CompoundFieldSerializer<'r>, fmt::Error> {
        self.reader.begin(self.name, is_list);
        Ok(CompoundFieldSerializer(self.reader))
    }

    /// Replaces the name of the field with the name of its enum variant.
    fn with_variant_name(self, name: &'static str) -> FieldSerializer<'r> {
        FieldSerializer { reader: self.reader, name }
    }
}

impl CompoundFieldSerializer<'_> {
    /// Passes one part of the compound field to the reader.
    fn serialize_part<T: Serialize + ?Sized>(
        &mut self,
        name: &'static str,
        value: &T,
    ) -> Result<(), fmt::Error> {
        value.serialize(FieldSerializer { reader: &mut *self.0, name })
    }

    /// Tells the reader that the compound field has no more parts.
    fn finish(self) -> Result<(), fmt::Error> {
        self.0.end();
        Ok(())
    }
}

macro_rules! values {
    ($($method:ident $type:ty => $value:expr;)*) => {
        $(fn $method(self, value: $type) -> Result<(), fmt::Error> {
            self.emit_primitive($value(value))
        })*
    };
}

impl<'r> Serializer for FieldSerializer<'r> {
    type Ok = ();
    type Error = fmt::Error;
    type SerializeSeq = CompoundFieldSerializer<'r>;
    type SerializeTuple = CompoundFieldSerializer<'r>;
    type SerializeTupleStruct = CompoundFieldSerializer<'r>;
    type SerializeTupleVariant = CompoundFieldSerializer<'r>;
    type SerializeMap = CompoundFieldSerializer<'r>;
    type SerializeStruct = CompoundFieldSerializer<'r>;
    type SerializeStructVariant = CompoundFieldSerializer<'r>;

    values! {
        serialize_bool bool => Value::Flag;
        serialize_u8 u8 => |number| Value::Number(u64::from(number));
        serialize_u16 u16 => |number| Value::Number(u64::from(number));
        serialize_u32 u32 => |number| Value::Number(u64::from(number));
        serialize_u64 u64 => Value::Number;
        serialize_i8 i8 => |number| signed_integer_value(i64::from(number));
        serialize_i16 i16 => |number| signed_integer_value(i64::from(number));
        serialize_i32 i32 => |number| signed_integer_value(i64::from(number));
        serialize_i64 i64 => signed_integer_value;
        serialize_f32 f32 => |number| Value::Real(f64::from(number));
        serialize_f64 f64 => Value::Real;
        serialize_str &str => Value::Text;
        serialize_bytes &[u8] => Value::Bytes;
    }

    fn serialize_char(self, value: char) -> Result<(), fmt::Error> {
        self.emit_primitive(Value::Text(value.encode_utf8(&mut [0; 4])))
    }

    fn serialize_none(self) -> Result<(), fmt::Error> {
        self.emit_primitive(Value::Nothing)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), fmt::Error> {
        value.serialize(self)
    }

    fn serialize_unit(self) -> Result<(), fmt::Error> {
        self.emit_primitive(Value::Nothing)
    }

    fn serialize_unit_struct(self, name: &'static str) -> Result<(), fmt::Error> {
        // The name is all that an error such as `NotLeader` says.
        self.emit_primitive(if name == "PhantomData" { Value::Nothing } else { Value::Text(name) })
    }

    fn serialize_unit_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
    ) -> Result<(), fmt::Error> {
        self.emit_primitive(Value::Text(variant))
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        value: &T,
    ) -> Result<(), fmt::Error> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        value: &T,
    ) -> Result<(), fmt::Error> {
        value.serialize(self.with_variant_name(variant))
    }

    fn serialize_seq(self, _: Option<usize>) -> Result<CompoundFieldSerializer<'r>, fmt::Error> {
        self.begin_compound(true)
    }

    fn serialize_tuple(self, _: usize) -> Result<CompoundFieldSerializer<'r>, fmt::Error> {
        self.begin_compound(false)
    }

    fn serialize_tuple_struct(
        self,
        _: &'static str,
        _: usize,
    ) -> Result<CompoundFieldSerializer<'r>, fmt::Error> {
        self.begin_compound(false)
    }

    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<CompoundFieldSerializer<'r>, fmt::Error> {
        self.with_variant_name(variant).begin_compound(false)
    }

    fn serialize_map(self, _: Option<usize>) -> Result<CompoundFieldSerializer<'r>, fmt::Error> {
        self.begin_compound(true)
    }

    fn serialize_struct(
        self,
        _: &'static str,
        _: usize,
    ) -> Result<CompoundFieldSerializer<'r>, fmt::Error> {
        self.begin_compound(false)
    }

    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        variant: &'static str,
        _: usize,
    ) -> Result<CompoundFieldSerializer<'r>, fmt::Error> {
        self.with_variant_name(variant).begin_compound(false)
    }

    /// Returns false, so that types serialize as they do for the binary encoding.
    fn is_human_readable(&self) -> bool {
        false
    }
}

/// Converts a signed integer to `Value::Number`, or to `Value::Negative` if it is below zero.
fn signed_integer_value(number: i64) -> Value<'static> {
    u64::try_from(number).map_or(Value::Negative(number), Value::Number)
}

macro_rules! lists {
    ($($kind:ident $method:ident;)*) => {
        $(impl $kind for CompoundFieldSerializer<'_> {
            type Ok = ();
            type Error = fmt::Error;

            fn $method<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), fmt::Error> {
                self.serialize_part("", value)
            }

            fn end(self) -> Result<(), fmt::Error> {
                self.finish()
            }
        })*
    };
}

lists! {
    SerializeSeq serialize_element;
    SerializeTuple serialize_element;
    SerializeTupleStruct serialize_field;
    SerializeTupleVariant serialize_field;
}

impl SerializeMap for CompoundFieldSerializer<'_> {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Result<(), fmt::Error> {
        self.serialize_part("", key)
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Result<(), fmt::Error> {
        self.serialize_part("", value)
    }

    fn end(self) -> Result<(), fmt::Error> {
        self.finish()
    }
}

macro_rules! structs {
    ($($kind:ident)*) => {
        $(impl $kind for CompoundFieldSerializer<'_> {
            type Ok = ();
            type Error = fmt::Error;

            fn serialize_field<T: Serialize + ?Sized>(&mut self, name: &'static str, value: &T) -> Result<(), fmt::Error> {
                self.serialize_part(name, value)
            }

            fn end(self) -> Result<(), fmt::Error> {
                self.finish()
            }
        })*
    };
}

structs! { SerializeStruct SerializeStructVariant }
