//! Describes how labgob encodes a type, as text. A test or a server on a disk compares this text
//! with a recorded copy, to detect any change of the format. No lab uses this crate.
//!
//! When serde deserializes a type, the type asks for each of its parts in turn. This crate records
//! those requests, and answers them with zeros and empty strings. An enum can take only one variant
//! per pass, so the type is deserialized repeatedly until all variants have been seen.
//!
//! A pass fails if a part rejects its value, as `NonZeroU64` rejects zero. Each part counts its
//! failures, and is answered differently after each one. A number or a string gets another value,
//! an enum another variant, and a collection no elements. A struct is offered a single field, so
//! that the fields after a failing one are recorded too.

mod change;

use std::any::type_name;
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};

use serde::de::value::{Error, U32Deserializer};
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, Error as _, IntoDeserializer,
    MapAccess, SeqAccess, VariantAccess, Visitor,
};

pub use change::check_layout_change;

/// The names of a struct's fields, or of an enum's variants.
type FieldOrVariantNames = &'static [&'static str];

/// The kind of an enum in a layout.
const ENUM_KIND: &str = "one of";
/// The kind of a part that no pass has reached.
const UNKNOWN_KIND: &str = "unknown";
/// The kind of the surplus parts of a type with `#[serde(alias)]`, which has more names than parts.
const ALIAS_KIND: &str = "alias";
/// The parts that are left after this many failed passes remain unknown.
const FAILED_PASSES_MAX: usize = 4096;
/// The strings that a part is offered in turn. Types such as URLs and dates are encoded as strings.
const TEXTS: [&str; 6] = ["", "1", "a", "http://a", "2000-01-01", "2000-01-01T00:00:00Z"];
/// The byte strings that a part is offered in turn. A UUID has 16 bytes.
const BYTE_STRINGS: [&[u8]; 3] = [&[], &[1; 16], &[1; 32]];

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
/// let layout = labgob_layout::layout::<Vote>();
/// assert_eq!(layout, "fields\n  term: u64\n  voted_for: option\n    text\n");
/// ```
///
/// # Panics
/// Panics if a part cannot be described. That happens in a tuple, after an element that rejects
/// every value that this function tries.
pub fn layout<T: DeserializeOwned>() -> String {
    let layout = partial_layout::<T>();
    assert!(!has_unknown_parts(&layout), "{} has no complete layout:\n{layout}", type_name::<T>());
    layout
}

/// Returns whether a layout contains parts that could not be described.
pub fn has_unknown_parts(layout: &str) -> bool {
    layout.lines().any(|line| line.ends_with(UNKNOWN_KIND))
}

thread_local! {
    static IS_PROBING: Cell<bool> = const { Cell::new(false) };
}

/// Returns whether this thread is finding a layout. A panic is then caught, so a panic hook should
/// not end the process.
pub fn is_finding_layout() -> bool {
    IS_PROBING.get()
}

/// Like [`layout`], but lists a part that cannot be described as unknown.
fn partial_layout<T: DeserializeOwned>() -> String {
    let (mut whole, mut failed_passes) = (LayoutNode::default(), 0);
    IS_PROBING.set(true);
    while !whole.is_fully_recorded() && failed_passes < FAILED_PASSES_MAX {
        let before = whole.recorded_count();
        let has_failed = whole.record(None, |recorder| T::deserialize(recorder)).is_err();
        failed_passes += usize::from(has_failed || whole.recorded_count() == before);
    }
    IS_PROBING.set(false);
    whole.indented_lines(0)
}

/// One part of a type, with the parts that it contains.
#[derive(Default)]
struct LayoutNode {
    name: &'static str,
    /// The kind of this part, such as `list` or `option`. Empty until the type's `Deserialize`
    /// implementation has requested this part.
    what: String,
    parts: Vec<LayoutNode>,
    /// If an enclosing type has the same type as this part, how many types further out it is. The
    /// layout then omits `parts`.
    repeats: Option<usize>,
    /// How many passes have failed in this part.
    failures: usize,
}

impl LayoutNode {
    /// Calls `deserialize` with a recorder for this part, and counts a failure. A panic is a
    /// failure too, because a type may assume that it reads only its own encoding.
    fn record<T>(
        &mut self,
        inside: Option<&EnclosingType<'_>>,
        deserialize: impl FnOnce(LayoutRecorder<'_>) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let recorder = LayoutRecorder { part: self, inside };
        let result = catch_unwind(AssertUnwindSafe(|| deserialize(recorder)));
        let result = result.unwrap_or_else(|_| Err(Error::custom("it has panicked")));
        result.inspect_err(|_| self.failures += 1)
    }

    /// Returns whether the kinds of this part and of all parts inside it have been recorded.
    fn is_fully_recorded(&self) -> bool {
        self.repeats.is_some()
            || !self.what.is_empty() && self.parts.iter().all(LayoutNode::is_fully_recorded)
    }

    /// Returns the position of an inner part that is not fully recorded. Consecutive values of
    /// `turn` select each such part.
    fn unfinished_part(&self, turn: usize) -> Option<usize> {
        let positions = 0..self.parts.len();
        let unfinished: Vec<_> =
            positions.filter(|&at| !self.parts[at].is_fully_recorded()).collect();
        turn.checked_rem(unfinished.len()).map(|turn| unfinished[turn])
    }

    /// Returns whether this option or collection gets no element in this pass.
    fn stays_empty(&self) -> bool {
        self.failures % 2 == 1 && self.unfinished_part(0).is_none()
    }

    /// Returns how many kinds have been recorded, for this part and the parts inside it.
    fn recorded_count(&self) -> usize {
        let inside: usize = self.parts.iter().map(LayoutNode::recorded_count).sum();
        inside + usize::from(!self.what.is_empty())
    }

    /// Returns one line for this part, indented by `depth`, followed by the lines for the parts
    /// that it contains.
    fn indented_lines(&self, depth: usize) -> String {
        let between = if self.name.is_empty() { "" } else { ": " };
        let start = format!("{}{}{between}", "  ".repeat(depth), self.name);
        if let Some(levels) = self.repeats {
            return format!("{start}enclosing type {levels}\n");
        }
        let mut parts: Vec<_> = self.parts.iter().map(|it| it.indented_lines(depth + 1)).collect();
        // Print one line for all the elements of an array.
        if parts.windows(2).all(|pair| pair[0] == pair[1]) {
            parts.truncate(1);
        }
        let what = if self.what.is_empty() { UNKNOWN_KIND } else { &self.what };
        format!("{start}{what}\n{}", parts.concat())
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
    /// The name of the type's visitor, which identifies the type.
    visitor: &'static str,
    outer: Option<&'a EnclosingType<'a>>,
}

impl<'a> LayoutRecorder<'a> {
    /// Records the kind of this part, and how many parts it contains.
    fn record_kind(&mut self, what: &str, count: usize) -> Result<(), Error> {
        if self.part.what.is_empty() {
            self.part.what = what.into();
            self.part.parts.resize_with(count, LayoutNode::default);
        }
        // A hand-written implementation may request something else in a later pass.
        if self.part.parts.len() != count {
            return Err(Error::custom("its parts vary"));
        }
        Ok(())
    }

    /// Like `record_kind`, for a part that contains others. The name of the `visitor` is not
    /// recorded, because it does not affect the layout.
    fn record_container(
        &mut self,
        what: &str,
        count: usize,
        visitor: &'static str,
    ) -> Result<EnclosingType<'a>, Error> {
        self.record_kind(what, count)?;
        let types = std::iter::successors(self.inside, |inside| inside.outer).zip(1..);
        let mut same = types.filter(|(inside, _)| inside.visitor == visitor);
        self.part.repeats = same.next().map(|(_, levels)| levels);
        // The first repetition may yield a value, which a tuple needs before its next element.
        match same.next() {
            None => Ok(EnclosingType { visitor, outer: self.inside }),
            Some(_) => Err(Error::custom("it contains itself")),
        }
    }

    /// Like `record_container`, for a part with named fields or variants.
    fn record_named(
        &mut self,
        what: &str,
        names: FieldOrVariantNames,
        visitor: &'static str,
    ) -> Result<EnclosingType<'a>, Error> {
        let inside = self.record_container(what, names.len(), visitor)?;
        self.part.parts.iter_mut().zip(names).for_each(|(part, name)| part.name = name);
        Ok(inside)
    }

    /// Yields the one element of a list or a map, unless it stays empty in this pass.
    fn elements(self, inside: &'a EnclosingType<'a>) -> ChildNodeAccess<'a> {
        let parts = if self.part.stays_empty() { &mut [][..] } else { &mut self.part.parts };
        ChildNodeAccess { left: parts.iter_mut(), inside }
    }
}

/// Implements the methods for primitive types, which are offered the given values in turn.
macro_rules! plain {
    ($($ask:ident, $give:ident($values:expr), $what:literal;)*) => {
        $(fn $ask<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
            self.record_kind($what, 0)?;
            let values = $values;
            visitor.$give(values[self.part.failures % values.len()])
        })*
    };
}

impl<'de> Deserializer<'de> for LayoutRecorder<'_> {
    type Error = Error;

    plain! {
        deserialize_bool, visit_bool([false, true]), "bool";
        deserialize_i8, visit_i8([0, 1]), "i8";
        deserialize_i16, visit_i16([0, 1]), "i16";
        deserialize_i32, visit_i32([0, 1]), "i32";
        deserialize_i64, visit_i64([0, 1]), "i64";
        deserialize_i128, visit_i128([0, 1]), "i128";
        deserialize_u8, visit_u8([0, 1]), "u8";
        deserialize_u16, visit_u16([0, 1]), "u16";
        deserialize_u32, visit_u32([0, 1]), "u32";
        deserialize_u64, visit_u64([0, 1]), "u64";
        deserialize_u128, visit_u128([0, 1]), "u128";
        deserialize_f32, visit_f32([0.0, 1.0]), "f32";
        deserialize_f64, visit_f64([0.0, 1.0]), "f64";
        deserialize_char, visit_char(['0', 'a']), "char";
        deserialize_str, visit_borrowed_str(TEXTS), "text";
        deserialize_string, visit_borrowed_str(TEXTS), "text";
        deserialize_bytes, visit_borrowed_bytes(BYTE_STRINGS), "bytes";
        deserialize_byte_buf, visit_borrowed_bytes(BYTE_STRINGS), "bytes";
    }

    fn is_human_readable(&self) -> bool {
        false
    }

    fn deserialize_any<V: Visitor<'de>>(mut self, _: V) -> Result<V::Value, Error> {
        self.record_kind("unreadable", 0)?;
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
        let inside = self.record_container("option", 1, type_name::<V>())?;
        if self.part.stays_empty() {
            return visitor.visit_none();
        }
        self.part.parts[0].record(Some(&inside), |recorder| visitor.visit_some(recorder))
    }

    fn deserialize_seq<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
        let inside = self.record_container("list", 1, type_name::<V>())?;
        visitor.visit_seq(self.elements(&inside))
    }

    fn deserialize_map<V: Visitor<'de>>(mut self, visitor: V) -> Result<V::Value, Error> {
        let inside = self.record_container("map", 2, type_name::<V>())?;
        visitor.visit_map(self.elements(&inside))
    }

    fn deserialize_tuple<V: Visitor<'de>>(
        mut self,
        len: usize,
        visitor: V,
    ) -> Result<V::Value, Error> {
        let inside = &self.record_container(&format!("{len} parts"), len, type_name::<V>())?;
        visitor.visit_seq(ChildNodeAccess { left: self.part.parts.iter_mut(), inside })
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
        let inside = &self.record_named("fields", names, type_name::<V>())?;
        let LayoutRecorder { part, .. } = self;
        if part.failures % 2 == 1
            && let Some(number) = part.unfinished_part(part.failures / 2)
        {
            let value = ChildNodeAccess { left: part.parts[number..].iter_mut(), inside };
            return visitor.visit_map(SingleField { number: Some(number as u64), value });
        }
        let mut fields = ChildNodeAccess { left: part.parts.iter_mut(), inside };
        let value = visitor.visit_seq(&mut fields)?;
        fields.left.for_each(|unread| unread.what = ALIAS_KIND.into());
        Ok(value)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        mut self,
        _: &str,
        names: FieldOrVariantNames,
        visitor: V,
    ) -> Result<V::Value, Error> {
        let inside = self.record_named(ENUM_KIND, names, type_name::<V>())?;
        let turn = self.part.failures;
        let number = self.part.unfinished_part(turn).or(turn.checked_rem(names.len()));
        let number = number.ok_or_else(|| Error::custom("it has no variants"))?;
        self.part.parts[number]
            .record(Some(&inside), |question| visitor.visit_enum(Variant { number, question }))
    }
}

/// Yields the parts of one value in order.
struct ChildNodeAccess<'a> {
    left: std::slice::IterMut<'a, LayoutNode>,
    inside: &'a EnclosingType<'a>,
}

impl<'de> SeqAccess<'de> for ChildNodeAccess<'_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Error> {
        let Some(part) = self.left.next() else { return Ok(None) };
        part.record(Some(self.inside), |recorder| seed.deserialize(recorder)).map(Some)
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

    /// Records the value even if the key fails.
    fn next_entry_seed<K: DeserializeSeed<'de>, V: DeserializeSeed<'de>>(
        &mut self,
        key: K,
        value: V,
    ) -> Result<Option<(K::Value, V::Value)>, Error> {
        let (key, value) = (self.next_element_seed(key), self.next_element_seed(value));
        Ok(key?.zip(value?))
    }
}

/// Yields one field of a struct, as a map whose only key is the field's number.
struct SingleField<'a> {
    number: Option<u64>,
    value: ChildNodeAccess<'a>,
}

impl<'de> MapAccess<'de> for SingleField<'_> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, Error> {
        self.number.take().map(|number| seed.deserialize(number.into_deserializer())).transpose()
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Error> {
        self.value.next_value_seed(seed)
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
        let variant = seed.deserialize(number);
        let variant = variant.inspect_err(|_| self.question.part.what = ALIAS_KIND.into())?;
        Ok((variant, self.question))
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
