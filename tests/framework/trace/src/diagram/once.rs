//! Interning, which stores each value once and identifies it by its index.

use std::{borrow::Borrow, collections::HashMap, hash::Hash};

use serde::{Serialize, Serializer};

/// A list of distinct values.
#[derive(Debug)]
pub(super) struct Interner<T> {
    pub(super) list: Vec<T>,
    places: HashMap<T, usize>,
}

impl<T> Default for Interner<T> {
    fn default() -> Self {
        Interner { list: Vec::new(), places: HashMap::new() }
    }
}

impl<T: Clone + Eq + Hash> Interner<T> {
    /// Returns the value's index, adding the value to the list if it is new.
    pub(super) fn intern<Q: ToOwned<Owned = T> + Eq + Hash + ?Sized>(&mut self, value: &Q) -> usize
    where
        T: Borrow<Q>,
    {
        if let Some(&place) = self.places.get(value) {
            return place;
        }
        self.list.push(value.to_owned());
        self.places.insert(value.to_owned(), self.list.len() - 1);
        self.list.len() - 1
    }
}

impl<T: Serialize> Serialize for Interner<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.list.serialize(serializer)
    }
}

/// Interned strings.
pub(super) type Strings = Interner<String>;
