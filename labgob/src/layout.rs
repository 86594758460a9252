//! Describes the encoding of a type as text. A test can compare this text with a recorded copy to
//! detect any change of the format.
//!
//! When serde deserializes a type, the type asks for each of its parts in turn. This module records
//! those requests, and answers them with zeros and empty strings. An enum can take only one variant
//! per pass, so the type is deserialized repeatedly until all variants have been seen.

use std::any::type_name;
use std::fmt::Write;

use serde::de::value::{Error, U32Deserializer};
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, Error as _, IntoDeserializer,
    MapAccess, SeqAccess, VariantAccess, Visitor,
};

/// The names of a struct's fields, or of an enum's variants.
type FieldOrVariantNames = &'static [&'static str];

/// The kind of an enum in a layout.
pub(crate) const ENUM_KIND: &str = "one of";
/// A type with more levels than this is taken to be recursive.
const LEVELS_MAX: usize = 64;

/// Lists the parts of `T` in the order in which they are encoded, one per line. Use it in tests: if
/// the result changes, the format has changed.
///
/// ```
/// # use serde::Deserialize;
/// #[derive(Deserialize)]
/// struct Vote {
///     term: u64,
///     voted_for: Option<String>,
/// }
/// assert_eq!(labgob::layout::<Vote>(), "fields\n  term: u64\n  voted_for: option\n    text\n");
/// ```
///
/// # Panics
/// Panics if the type is recursive, has aliases, or rejects zeros or empty strings.
pub fn layout<T: DeserializeOwned>() -> String {
    try_layout::<T>().unwrap_or_else(|error| panic!("{} has no layout: {error}", type_name::<T>()))
}

/// Like [`layout`], but returns an error if the type has none.
pub(crate) fn try_layout<T: DeserializeOwned>() -> Result<String, Error> {
    let mut whole = LayoutNode::default();
    while !whole.is_fully_recorded() {
        let before = whole.recorded_count();
        T::deserialize(LayoutRecorder { part: &mut whole, inside: None })?;
        if whole.recorded_count() == before {
            return Err(Error::custom("it names a part that it does not read"));
        }
    }
    let mut lines = String::new();
    whole.write_indented_lines(&mut lines);
    Ok(lines)
}

/// One part of a type, with the parts that it contains.
#[derive(Default, PartialEq)]
struct LayoutNode {
    name: &'static str,
    /// The number of parts that enclose this one.
    depth: usize,
    /// The kind of this part, such as `list` or `option`. Empty until the type's `Deserialize`
    /// implementation has requested this part.
    what: String,
    parts: Vec<LayoutNode>,
}

impl LayoutNode {
    /// Returns whether the kinds of this part and of all parts inside it have been recorded.
    fn is_fully_recorded(&self) -> bool {
        !self.what.is_empty() && self.parts.iter().all(LayoutNode::is_fully_recorded)
    }

    /// Returns how many kinds have been recorded, for this part and the parts inside it.
    fn recorded_count(&self) -> usize {
        let inside: usize = self.parts.iter().map(LayoutNode::recorded_count).sum();
        inside + usize::from(!self.what.is_empty())
    }

    /// Appends one line for this part to `lines`, indented by its depth, followed by the lines for
    /// the parts that it contains.
    fn write_indented_lines(&self, lines: &mut String) {
        let between = if self.name.is_empty() { "" } else { ": " };
        writeln!(lines, "{:1$}{2}{between}{3}", "", 2 * self.depth, self.name, self.what)
            .expect("writing to a string cannot fail");
        // Print one line for all the elements of an array.
        let is_array = self.parts.windows(2).all(|pair| pair[0] == pair[1]);
        let parts = if is_array { self.parts.get(..1).unwrap_or_default() } else { &self.parts };
        parts.iter().for_each(|part| part.write_indented_lines(lines));
    }
}

/// A deserializer that records, in `part`, which kind of data a type's `Deserialize` implementation
/// requests.
struct LayoutRecorder<'a> {
    part: &'a mut LayoutNode,
    inside: Option<&'a EnclosingType<'a>>,
}

/// One of the types that enclose the current part, used to detect recursion.
struct EnclosingType<'a> {
    names: FieldOrVariantNames,
    outer: Option<&'a EnclosingType<'a>>,
}

impl LayoutRecorder<'_> {
    /// Records the kind of this part, and how many parts it contains.
    fn record_kind(&mut self, what: &str, count: usize) -> Result<(), Error> {
        let depth = self.part.depth + 1;
        if depth > LEVELS_MAX {
            return Err(Error::custom("it contains itself"));
        }
        if self.part.what.is_empty() {
            self.part.what = what.into();
            self.part.parts.resize_with(count, || LayoutNode { depth, ..LayoutNode::default() });
        }
        // A hand-written implementation may request something else in a later pass.
        if self.part.parts.len() != count {
            return Err(Error::custom("its parts vary"));
        }
        Ok(())
    }

    /// Like `record_kind`, for a part with named fields or variants. The name of the type itself is
    /// not recorded, because it does not affect the layout.
    fn record_named(&mut self, what: &str, names: FieldOrVariantNames) -> Result<(), Error> {
        let mut types = std::iter::successors(self.inside, |inside| inside.outer);
        if !names.is_empty() && types.any(|inside| std::ptr::eq(inside.names, names)) {
            return Err(Error::custom("it contains itself"));
        }
        self.record_kind(what, names.len())?;
        self.part.parts.iter_mut().zip(names).for_each(|(part, name)| part.name = name);
        Ok(())
    }
}

impl<'a> LayoutRecorder<'a> {
    fn into_child_access(self) -> ChildNodeAccess<'a> {
        ChildNodeAccess { left: self.part.parts.iter_mut(), inside: self.inside }
    }
}

/// Implements the methods for primitive types.
macro_rules! plain {
    ($($ask:ident, $give:ident($value:expr), $what:literal;)*) => {
        $(fn $ask<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
            self.record_kind($what, 0)?;
            visitor.$give($value)
        })*
    };
}

impl<'de> Deserializer<'de> for LayoutRecorder<'_> {
    type Error = Error;

    plain! {
        deserialize_bool, visit_bool(false), "bool";
        deserialize_i8, visit_i8(0), "i8";
        deserialize_i16, visit_i16(0), "i16";
        deserialize_i32, visit_i32(0), "i32";
        deserialize_i64, visit_i64(0), "i64";
        deserialize_i128, visit_i128(0), "i128";
        deserialize_u8, visit_u8(0), "u8";
        deserialize_u16, visit_u16(0), "u16";
        deserialize_u32, visit_u32(0), "u32";
        deserialize_u64, visit_u64(0), "u64";
        deserialize_u128, visit_u128(0), "u128";
        deserialize_f32, visit_f32(0.0), "f32";
        deserialize_f64, visit_f64(0.0), "f64";
        deserialize_char, visit_char('0'), "char";
        deserialize_str, visit_borrowed_str(""), "text";
        deserialize_string, visit_borrowed_str(""), "text";
        deserialize_bytes, visit_borrowed_bytes(b""), "bytes";
        deserialize_byte_buf, visit_borrowed_bytes(b""), "bytes";
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'de>>(self, _: V) -> Result<V::Value, Error> {
        Err(Error::custom("it needs a self-describing format"))
    }

    fn deserialize_identifier<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_any(visitor)
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_any(visitor)
    }

    fn deserialize_unit<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
        self.record_kind("nothing", 0)?;
        visitor.visit_unit()
    }

    fn deserialize_unit_struct<V: Visitor<'de>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_unit(visitor)
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_option<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
        self.record_kind("option", 1)?;
        visitor.visit_some(LayoutRecorder { part: &mut self.part.parts[0], inside: self.inside })
    }

    fn deserialize_seq<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
        self.record_kind("list", 1)?;
        visitor.visit_seq(self.into_child_access())
    }

    fn deserialize_map<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
        self.record_kind("map", 2)?;
        visitor.visit_map(self.into_child_access())
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        mut self,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.record_kind(&format!("{len} parts"), len)?;
        visitor.visit_seq(self.into_child_access())
    }

    fn deserialize_tuple_struct<V: Visitor<'de>>(
        self,
        _: &str,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_tuple(len, visitor)
    }

    fn deserialize_struct<V: Visitor<'de>>(
        mut self,
        _: &str,
        names: FieldOrVariantNames,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.record_named("fields", names)?;
        let inside = EnclosingType { names, outer: self.inside };
        visitor
            .visit_seq(ChildNodeAccess { left: self.part.parts.iter_mut(), inside: Some(&inside) })
    }

    fn deserialize_enum<V: Visitor<'de>>(
        mut self,
        _: &str,
        names: FieldOrVariantNames,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.record_named(ENUM_KIND, names)?;
        let inside = EnclosingType { names, outer: self.inside };
        let number =
            self.part.parts.iter().position(|part| !part.is_fully_recorded()).unwrap_or_default();
        let part = self.part.parts.get_mut(number).ok_or(Error::custom("it has no variants"))?;
        visitor.visit_enum(Variant {
            number,
            question: LayoutRecorder { part, inside: Some(&inside) },
        })
    }
}

/// Yields the parts of one value in order.
struct ChildNodeAccess<'a> {
    left: std::slice::IterMut<'a, LayoutNode>,
    inside: Option<&'a EnclosingType<'a>>,
}

impl<'de> SeqAccess<'de> for ChildNodeAccess<'_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        let inside = self.inside;
        self.left.next().map(|part| seed.deserialize(LayoutRecorder { part, inside })).transpose()
    }
}

impl<'de> MapAccess<'de> for ChildNodeAccess<'_> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, Error> {
        self.next_element_seed(seed)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Error> {
        let value = self.next_element_seed(seed)?;
        value.ok_or_else(|| Error::custom("a key has one value"))
    }
}

/// One variant of an enum.
struct Variant<'a> {
    number: usize,
    question: LayoutRecorder<'a>,
}

impl<'a, 'de> EnumAccess<'de> for Variant<'a> {
    type Error = Error;
    type Variant = LayoutRecorder<'a>;

    fn variant_seed<V: DeserializeSeed<'de>>(
        self,
        seed: V,
    ) -> Result<(V::Value, LayoutRecorder<'a>), Error> {
        let number: U32Deserializer<Error> = (self.number as u32).into_deserializer();
        Ok((seed.deserialize(number)?, self.question))
    }
}

impl<'de> VariantAccess<'de> for LayoutRecorder<'_> {
    type Error = Error;

    fn unit_variant(mut self) -> Result<(), Error> {
        self.record_kind("nothing", 0)
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Error> {
        seed.deserialize(self)
    }

    fn tuple_variant<V: Visitor<'de>>(self, len: usize, visitor: V) -> Result<V::Value, Error> {
        self.deserialize_tuple(len, visitor)
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        names: FieldOrVariantNames,
        visitor: V,
    ) -> Result<V::Value, Error> {
        self.deserialize_struct("", names, visitor)
    }
}
