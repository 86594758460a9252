//! The map that the key/value service uses in the labs. The real servers use a different map, which
//! is cheap to copy and has the same snapshot format.

use std::collections::BTreeMap;

use labgob::{DecodeError, Decoder, EncodeError, Tag};
use serde::{Deserialize, Serialize};

/// The type tag of the map in a snapshot. It must keep the name `HashMap`, because existing
/// snapshots contain that tag.
const VALUES_TAG: Tag =
    Tag::new("std::collections::hash::map::HashMap<alloc::string::String, alloc::string::String>");

/// Keys and their values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Values(BTreeMap<String, String>);

impl Values {
    /// Returns the value of a key.
    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        self.0.get(key).map(String::as_str)
    }

    /// Sets the value of a key. An existing key keeps its strings, which saves two allocations.
    pub(crate) fn insert(&mut self, key: &str, value: &str) {
        if let Some(stored) = self.0.get_mut(key) {
            value.clone_into(stored);
            stored.shrink_to_fit();
        } else {
            self.0.insert(key.into(), value.into());
        }
    }

    /// Appends to the value of a key, creating the key if it does not exist.
    pub(crate) fn append(&mut self, key: &str, more: &str) {
        self.0.entry(key.into()).or_default().push_str(more);
    }

    /// Returns the total size of all keys and values, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.0.iter().map(|(key, value)| key.len() + value.len()).sum()
    }

    /// Appends the map to a snapshot.
    pub(crate) fn write(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        VALUES_TAG.encode_into(self, out)
    }

    /// Reads what [`Values::write`] has written.
    pub(crate) fn read(from: &mut Decoder<'_>) -> Result<Values, DecodeError> {
        from.get_tagged(VALUES_TAG)
    }
}
