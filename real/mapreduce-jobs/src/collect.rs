//! Groups the key/value pairs of one map task by key.

use std::collections::HashMap;

use rustc_hash::FxBuildHasher;

use crate::{Application, Combiner, Values, files::partition};

/// Collects pairs and returns them partitioned and sorted.
///
/// This uses a hash table rather than a list because nine in ten words of a book are repetitions.
/// Each key is stored once, so only one word in ten has to be sorted.
pub(crate) struct Collector {
    groups: Vec<(Box<str>, Values)>,
    /// Finds the group of a key. Keys of up to 15 bytes are packed into integers, so that a lookup
    /// does not have to compare strings.
    short: HashMap<PackedKey, Entry, FxBuildHasher>,
    long: HashMap<Box<str>, Entry, FxBuildHasher>,
    combiner: Option<Combiner>,
    /// The first value emitted, if it is short and a combiner is in use. It may be the most common
    /// value, like "1" in a word count, so its repetitions are counted now and merged later.
    common: Option<(PackedKey, String)>,
}

/// The table entry for a key, which can be updated without touching the key's group.
struct Entry {
    group: u32,
    /// The number of occurrences of the collector's `common` value that have not been merged yet.
    common: u64,
}

/// A key with all its values.
pub(crate) type Group<'a> = (&'a str, &'a Values);

impl Collector {
    /// Creates a collector. If `combine` is true and the application has a combiner, values are
    /// merged as they arrive.
    pub(crate) fn new(app: &dyn Application, combine: bool) -> Self {
        let combiner = app.combiner().filter(|_| combine);
        Self {
            groups: Vec::new(),
            short: HashMap::default(),
            long: HashMap::default(),
            combiner,
            common: None,
        }
    }

    #[inline]
    pub(crate) fn emit(&mut self, key: &str, value: &str) {
        let Self { groups, short, long, .. } = self;
        let entry = match pack_short_key(key.as_bytes()) {
            Some(packed) => short.entry(packed).or_insert_with(|| new_group(groups, key)),
            None => entry_for_long_key(long, groups, key),
        };
        if let Some((common, _)) = &self.common
            && pack_short_key(value.as_bytes()).is_some_and(|value| value == *common)
        {
            entry.common += 1;
            return;
        }
        let values = &mut groups[entry.group as usize].1;
        match (self.combiner, &self.common) {
            (None, _) => values.push(value),
            (Some(combine), Some(_)) => values.merge(value, 1, combine),
            (Some(combine), None) => {
                self.common =
                    pack_short_key(value.as_bytes()).map(|packed| (packed, value.to_owned()));
                values.merge(value, 1, combine);
            }
        }
    }

    /// Merges the values that have only been counted. Call this after the last pair is emitted.
    fn merge_counted_values(&mut self) {
        let (Some(combine), Some((_, common))) = (self.combiner, &self.common) else { return };
        for entry in
            self.short.values_mut().chain(self.long.values_mut()).filter(|entry| entry.common > 0)
        {
            self.groups[entry.group as usize].1.merge(common, entry.common, combine);
            entry.common = 0;
        }
    }

    /// Returns the groups of each of `count` partitions, sorted by key.
    pub(crate) fn partitions(&mut self, count: u32) -> Vec<Vec<Group<'_>>> {
        self.merge_counted_values();
        let mut partitions = vec![Vec::new(); count as usize];
        for (key, values) in &self.groups {
            partitions[partition(key, count) as usize].push((&**key, values));
        }
        for groups in &mut partitions {
            groups.sort_unstable_by_key(|(key, _)| *key);
        }
        partitions
    }
}

/// Adds an empty group with a copy of `key`, and returns the table entry that refers to it. A key
/// is copied into `groups` only this once.
#[cold]
fn new_group(groups: &mut Vec<(Box<str>, Values)>, key: &str) -> Entry {
    let group = u32::try_from(groups.len()).expect("a map task has less than 4 billion keys");
    groups.push((key.into(), Values::default()));
    Entry { group, common: 0 }
}

/// Returns the entry for a key that is too long to pack. This avoids `entry`, which requires a copy
/// of the key even if it is already in the table.
fn entry_for_long_key<'p>(
    long: &'p mut HashMap<Box<str>, Entry, FxBuildHasher>,
    groups: &mut Vec<(Box<str>, Values)>,
    key: &str,
) -> &'p mut Entry {
    if !long.contains_key(key) {
        long.insert(key.into(), new_group(groups, key));
    }
    long.get_mut(key).expect("the key is in the table")
}

/// Up to 15 bytes and their count, packed into two integers. Two packed values are equal if and
/// only if their bytes are.
type PackedKey = (u64, u64);

/// Packs `bytes`, or returns `None` if there are more than 15. Uses two overlapping loads instead
/// of a loop.
#[inline]
fn pack_short_key(bytes: &[u8]) -> Option<PackedKey> {
    let length = bytes.len();
    let tag = (length as u64) << 56;
    Some(match length {
        0..4 => {
            let byte =
                |index: usize| bytes.get(index).map_or(0, |byte| u64::from(*byte) << (8 * index));
            (byte(0) | byte(1) | byte(2), tag)
        }
        4..8 => {
            let first = u32::from_le_bytes(*bytes.first_chunk()?);
            let last = u32::from_le_bytes(*bytes.last_chunk()?);
            (u64::from(first) | u64::from(last) << (8 * (length - 4)), tag)
        }
        8 => (u64::from_le_bytes(*bytes.first_chunk()?), tag),
        9..16 => {
            let last = u64::from_le_bytes(*bytes.last_chunk()?);
            (u64::from_le_bytes(*bytes.first_chunk()?), tag | last >> (8 * (16 - length)))
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Concatenates values, so that a test can see every value and how often it occurred.
    struct ConcatenatingApp;

    impl Application for ConcatenatingApp {
        fn map(&self, _: &str, _: &[u8], _: &mut crate::Emit<'_>) {}
        fn reduce(&self, _: &str, _: &Values) -> String {
            String::new()
        }
        fn combiner(&self) -> Option<Combiner> {
            Some(|so_far, value, times| (0..times).for_each(|_| so_far.push_str(value)))
        }
    }

    proptest! {
        #[test]
        fn packed_keys_are_equal_if_the_keys_are(a in "[ab\\x00é]{0,17}", b in "[ab\\x00é]{0,17}") {
            let (one, two) = (pack_short_key(a.as_bytes()), pack_short_key(b.as_bytes()));
            prop_assert_eq!(one.is_none(), a.len() > 15);
            prop_assert_eq!(one.is_some() && one == two, a.len() < 16 && a == b);
        }

        /// No value is lost, with or without the combiner.
        #[test]
        fn all_values_arrive(pairs in prop::collection::vec(("[ab]{0,3}|[ab]{15,17}", "[xy]"), 0..50), combine: bool) {
            let mut collector = Collector::new(&ConcatenatingApp, combine);
            pairs.iter().for_each(|(key, value)| collector.emit(key, value));
            let mut found = 0;
            for (key, values) in collector.partitions(3).into_iter().flatten() {
                let sorted = |text: String| { let mut all: Vec<char> = text.chars().collect(); all.sort_unstable(); all };
                let expected: String = pairs.iter().filter(|(k, _)| k == key).map(|(_, value)| value.as_str()).collect();
                prop_assert_eq!(sorted(values.iter().collect()), sorted(expected));
                prop_assert!(!combine || values.len() == 1);
                found += 1;
            }
            let mut keys: Vec<&String> = pairs.iter().map(|(key, _)| key).collect();
            keys.sort_unstable();
            keys.dedup();
            prop_assert_eq!(found, keys.len());
        }
    }
}
