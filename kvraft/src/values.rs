//! The map of the key/value service. Real servers have one that can be copied cheaply, with the same snapshots.

use std::collections::BTreeMap;

use labgob::{DecodeError, Decoder, EncodeError, Tag};
use serde::{Deserialize, Serialize};

/// The name in front of a snapshot: what it was in the first release, a `HashMap`.
const VALUES: Tag =
    Tag::new("std::collections::hash::map::HashMap<alloc::string::String, alloc::string::String>");

/// Keys and their values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Values(BTreeMap<String, String>);

impl Values {
    /// The value of a key.
    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// Replaces a value.
    pub(crate) fn insert(&mut self, key: &str, value: &str) {
        self.0.insert(key.into(), value.into());
    }

    /// Appends to a value. A missing key gets this one.
    pub(crate) fn append(&mut self, key: &str, more: &str) {
        self.0.entry(key.into()).or_default().push_str(more);
    }

    /// How many bytes keys and values have.
    pub(crate) fn bytes(&self) -> usize {
        self.0.iter().map(|(key, value)| key.len() + value.len()).sum()
    }

    /// Appends the map to a snapshot.
    pub(crate) fn write(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        VALUES.encode_into(self, out)
    }

    /// Reads what [`Values::write`] has written.
    pub(crate) fn read(from: &mut Decoder<'_>) -> Result<Values, DecodeError> {
        from.get_tagged(VALUES)
    }
}
