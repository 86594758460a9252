//! Reports which types a function encodes and decodes. A server on a disk thereby learns the types
//! in a snapshot, which only the code of its service knows.

use std::any::type_name;
use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};

use labgob_layout::check_layout_change;
use serde::de::DeserializeOwned;

use crate::Tag;

thread_local! {
    /// `None` unless this thread is in [`watch`].
    static MODE: Cell<Option<TagMode>> = const { Cell::new(None) };
    static SEEN: RefCell<SeenTypes> = RefCell::default();
}

/// How a watched function treats a value that has another tag than it requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TagMode {
    /// Decoding fails, as usual.
    Check,
    /// The value is decoded all the same.
    Ignore,
}

/// The types that a function has encoded and decoded. Each tag is given as its hash.
#[derive(Debug, Default)]
pub struct SeenTypes {
    /// The tags of the encoded values.
    pub encoded: BTreeSet<u32>,
    /// The types that were decoded successfully, by the tag in the input and the type's name.
    pub decoded: BTreeMap<(u32, &'static str), DecodedType>,
}

/// A type that a function has decoded.
#[derive(Clone, Copy, Debug)]
pub struct DecodedType {
    /// Whether the input had another tag than the function requested.
    pub had_other_tag: bool,
    /// [`check_layout_change`] for this type.
    pub check_layout_change: CheckLayoutChange,
}

/// The signature of [`check_layout_change`].
pub type CheckLayoutChange = fn(Option<&str>, &[u32]) -> Result<String, String>;

/// Calls `work`, and returns its result with the types that it has encoded and decoded on this
/// thread. Calls of this function must not be nested.
pub fn watch<T>(mode: TagMode, work: impl FnOnce() -> T) -> (T, SeenTypes) {
    /// Ends the watch even if `work` panics.
    struct EndOfWatch;
    impl Drop for EndOfWatch {
        fn drop(&mut self) {
            MODE.set(None);
        }
    }
    let _end = EndOfWatch;
    SEEN.take();
    MODE.set(Some(mode));
    (work(), SEEN.take())
}

/// Returns the tag that a decoder accepts at the start of `input`.
#[inline]
pub(crate) fn accepted_tag(requested: Tag, input: &[u8]) -> Tag {
    match (MODE.get(), input.first_chunk()) {
        (Some(TagMode::Ignore), Some(found)) => Tag::from_hash(u32::from_le_bytes(*found)),
        _ => requested,
    }
}

#[inline]
pub(crate) fn note_encoded(tag: Tag) {
    if MODE.get().is_some() {
        SEEN.with_borrow_mut(|seen| seen.encoded.insert(u32::from_le_bytes(tag.bytes())));
    }
}

#[inline]
pub(crate) fn note_decoded<T: DeserializeOwned>(requested: Tag, found: Tag) {
    if MODE.get().is_some() {
        let had_other_tag = requested.bytes() != found.bytes();
        let decoded = DecodedType { had_other_tag, check_layout_change: check_layout_change::<T> };
        let key = (u32::from_le_bytes(found.bytes()), type_name::<T>());
        SEEN.with_borrow_mut(|seen| seen.decoded.insert(key, decoded));
    }
}
