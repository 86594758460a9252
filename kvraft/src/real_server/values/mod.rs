//! The map of the key/value service. A copy of it costs little: a real server makes its snapshots from one while the
//! service goes on.
//!
//! A hash divides the keys into parts, and copies share them. If somebody else has a part too, a change copies it
//! first: some hundred pairs.

mod bucket;

use std::{collections::BTreeMap, fmt, ops::Range, sync::Arc};

use labgob::{DecodeError, Decoder, EncodeError, Tag};
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{MapAccess, Visitor},
    ser::SerializeMap,
};

use bucket::Part;

/// With a million keys, a part has 61 of them.
pub(crate) const PARTS: u64 = 1 << 14;
/// What a snapshot has in addition to the text of a pair, at most: two lengths.
const PAIR_BYTES: usize = 10;

/// What a snapshot has them under: as the `HashMap` that they were in the first release.
const VALUES: Tag =
    Tag::new("std::collections::hash::map::HashMap<alloc::string::String, alloc::string::String>");

/// Keys and their values.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Values {
    /// By number. None is empty.
    parts: BTreeMap<u64, Arc<Part>>,
    bytes: usize,
}

/// FNV-1a. Its last bits say which part a key is in, whatever else there is. The same on every server, for ever: one
/// may be asked for the parts that another has left out.
fn hash_of(key: &str) -> u64 {
    key.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
    })
}

impl Values {
    /// The value of a key.
    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        let hash = hash_of(key);
        self.parts.get(&(hash % PARTS))?.get(hash, key)
    }

    /// Replaces a value.
    pub(crate) fn insert(&mut self, key: &str, value: &str) {
        let hash = hash_of(key);
        let part = Arc::make_mut(self.parts.entry(hash % PARTS).or_default());
        match part.insert(hash, key, value) {
            Some(before) => self.bytes -= before,
            None => self.bytes += key.len() + PAIR_BYTES,
        }
        self.bytes += value.len();
    }

    /// Appends to a value. A missing key gets this one.
    pub(crate) fn append(&mut self, key: &str, more: &str) {
        let hash = hash_of(key);
        let part = Arc::make_mut(self.parts.entry(hash % PARTS).or_default());
        if part.append_to_long(key, more) {
            self.bytes += more.len();
        } else {
            let value = [part.get(hash, key).unwrap_or_default(), more].concat();
            self.insert(key, &value);
        }
    }

    /// How many bytes a snapshot of it has, at most.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// How many keys there are.
    pub(crate) fn len(&self) -> usize {
        self.parts.values().map(|part| part.len()).sum()
    }

    /// All keys with their values, in any order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.parts.values().flat_map(|part| part.iter())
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

/// What only Redis clients ask for.
impl Values {
    /// Deletes a key, and returns its value.
    pub(crate) fn remove(&mut self, key: &str) -> Option<String> {
        let value = self.get(key)?.to_owned();
        let hash = hash_of(key);
        let part = Arc::make_mut(self.parts.get_mut(&(hash % PARTS))?);
        part.remove(hash, key);
        if part.len() == 0 {
            self.parts.remove(&(hash % PARTS));
        }
        self.bytes -= key.len() + value.len() + PAIR_BYTES;
        Some(value)
    }

    /// How many bytes a value has for Redis clients.
    pub(crate) fn length(&self, key: &str) -> usize {
        let hash = hash_of(key);
        self.parts.get(&(hash % PARTS)).map_or(0, |part| {
            part.get(hash, key).map_or(0, |value| value.len() - part.latin(hash, key))
        })
    }

    /// How many bytes a snapshot of one part has, at most.
    pub(crate) fn part_bytes(&self, number: u64) -> usize {
        let bytes = |part: &Arc<Part>| {
            part.iter().map(|(key, value)| key.len() + value.len() + PAIR_BYTES).sum()
        };
        self.parts.get(&number).map_or(0, bytes)
    }

    /// Some of the parts.
    pub(crate) fn some(&self, numbers: Range<u64>) -> Values {
        let bytes = numbers.clone().map(|number| self.part_bytes(number)).sum();
        Values {
            parts: self
                .parts
                .range(numbers)
                .map(|(number, part)| (*number, part.clone()))
                .collect(),
            bytes,
        }
    }

    /// Whether there is such a key.
    pub(crate) fn contains_key(&self, key: &str) -> bool {
        self.get(key).is_some()
    }

    /// All keys, in any order.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &str> {
        self.iter().map(|(key, _)| key)
    }
}

impl Serialize for Values {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut map = serializer.serialize_map(Some(self.len()))?;
        for (key, value) in self.iter() {
            map.serialize_entry(key, value)?;
        }
        map.end()
    }
}

impl<'de> Deserialize<'de> for Values {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Pairs)
    }
}

struct Pairs;

impl<'de> Visitor<'de> for Pairs {
    type Value = Values;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("keys and values")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut pairs: A) -> Result<Values, A::Error> {
        let mut values = Values::default();
        while let Some((key, value)) = pairs.next_entry::<&str, &str>()? {
            values.insert(key, value);
        }
        Ok(values)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use super::*;

    fn numbers(count: usize) -> Values {
        let mut values = Values::default();
        (0..count).for_each(|number| values.insert(&number.to_string(), &(number * 2).to_string()));
        values
    }

    #[test]
    fn a_copy_stays_as_it_was_and_shares_what_has_not_changed() {
        let mut values = numbers(50_000);
        let copy = values.clone();
        values.append("7", "x");
        values.insert("new", "");
        assert_eq!((copy.get("7"), copy.get("new"), copy.len()), (Some("14"), None, 50_000));
        assert_eq!(
            (values.get("7"), values.get("new"), values.len()),
            (Some("14x"), Some(""), 50_001)
        );
        let shared = values
            .parts
            .values()
            .zip(copy.parts.values())
            .filter(|(ours, its)| Arc::ptr_eq(ours, its));
        assert_eq!(shared.count(), copy.parts.len() - 2);
    }

    #[test]
    fn a_snapshot_has_the_bytes_of_a_map_and_no_more_than_counted() {
        let values = numbers(1000);
        let map: HashMap<String, String> =
            values.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        let (mut ours, its) = (Vec::new(), labgob::encode(&map).expect("text can be encoded"));
        values.write(&mut ours).expect("text can be encoded");
        assert!(ours.len() == its.len() && ours.len() < values.bytes());
        assert_eq!(labgob::decode(&ours).as_ref(), Ok(&map));
        assert_eq!(Values::read(&mut Decoder::new(&its)).as_ref(), Ok(&values));
    }

    /// Goal: a restart does all appends of the log again, and must not copy a long value for each. Method: see how
    /// often it has moved.
    #[test]
    fn a_long_value_is_not_copied_for_each_append() {
        let mut values = numbers(1);
        let mut places = std::collections::BTreeSet::new();
        for _ in 0..100_000 {
            values.append("0", "more,");
            places.insert(values.get("0").map(str::as_ptr));
        }
        let moved = places.len();
        // Below some kilobytes it is a neighbour of others.
        assert!(moved < 200, "it has been in {moved} places");
        assert_eq!(values.bytes(), numbers(1).bytes() + 500_000);
    }

    #[test]
    fn what_is_deleted_takes_no_room() {
        let mut values = numbers(1000);
        values.append("7", "more");
        assert_eq!(values.remove("1000"), None);
        for number in 0..1000 {
            assert!(values.remove(&number.to_string()).is_some());
        }
        assert_eq!(values, Values::default());
    }
}
