//! Values that are kept once, and known by their places.

use std::{borrow::Borrow, collections::HashMap, hash::Hash};

use serde::{Serialize, Serializer};

/// Every value once.
#[derive(Debug)]
pub(super) struct Once<T> {
    pub(super) list: Vec<T>,
    places: HashMap<T, usize>,
}

impl<T> Default for Once<T> {
    fn default() -> Self {
        Once { list: Vec::new(), places: HashMap::new() }
    }
}

impl<T: Clone + Eq + Hash> Once<T> {
    /// The place of this value in the list.
    pub(super) fn of<Q: ToOwned<Owned = T> + Eq + Hash + ?Sized>(&mut self, value: &Q) -> usize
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

impl<T: Serialize> Serialize for Once<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.list.serialize(serializer)
    }
}

/// Texts.
pub(super) type Strings = Once<String>;
