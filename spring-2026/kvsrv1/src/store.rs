//! The map from keys to values and versions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::{Error, Version};

/// The data of a key/value service. Lab 4 replicates a store, and Lab 5 has one store for each
/// shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Store {
    entries: BTreeMap<String, (String, Version)>,
}

impl Store {
    /// Returns the value and version of a key.
    ///
    /// # Errors
    /// Returns [`Error::NoKey`] if the key does not exist.
    pub fn get(&self, key: &str) -> Result<(String, Version), Error> {
        self.entries.get(key).cloned().ok_or(Error::NoKey)
    }

    /// Writes a key if its version is `expected`. Version 0 creates the key.
    ///
    /// # Errors
    /// Returns [`Error::Version`] if the key has another version, and [`Error::NoKey`] if it does
    /// not exist and `expected` is not 0.
    pub fn put(&mut self, key: String, value: String, expected: Version) -> Result<(), Error> {
        match self.entries.get(&key) {
            Some((_, version)) if *version != expected => Err(Error::Version),
            None if expected != 0 => Err(Error::NoKey),
            _ => {
                self.entries.insert(key, (value, expected + 1));
                Ok(())
            }
        }
    }
}
