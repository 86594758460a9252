//! The map of a real server. It is cheap to clone, so that a snapshot can be made from a clone
//! while the service keeps running.
//!
//! Keys are hashed into buckets, which clones share. A write first copies its bucket if that is
//! shared, which means copying up to a few hundred pairs.

mod bucket;

use std::{fmt, iter, mem, ops::Range, sync::Arc};

use bytes::Bytes;
use labgob::{DecodeError, Decoder, EncodeError, Tag};
use rustc_hash::FxHashMap;
use serde::{
    Deserialize, Deserializer, Serialize, Serializer,
    de::{MapAccess, Visitor},
    ser::SerializeMap,
};

use bucket::Bucket;

/// The number of buckets. With a million keys, each bucket holds about 61.
pub(crate) const BUCKETS: u64 = 1 << 14;
/// The maximum number of bytes that a snapshot needs to encode the lengths of one key and its
/// value.
pub(crate) const PAIR_OVERHEAD_BYTES: usize = 10;

/// A part of a snapshot ends with the bucket that takes it to this size. Most parts then fit into
/// one of the disk's slices of 2 MiB.
const SNAPSHOT_PART_BYTES: usize = 1792 << 10;

/// The type tag of the map in a snapshot. It must keep the name `HashMap`, because existing
/// snapshots contain that tag.
const VALUES_TAG: Tag =
    Tag::new("std::collections::hash::map::HashMap<alloc::string::String, alloc::string::String>");

/// The map from keys to values, divided into buckets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Values {
    /// The non-empty buckets, by number.
    buckets: FxHashMap<u64, Arc<Bucket>>,
    bytes: usize,
}

/// Returns the FNV-1a hash of a key, whose low bits select the bucket. This must never change,
/// because the chunks of one shard may come from different servers.
fn hash_of(key: &str) -> u64 {
    key.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3)
    })
}

/// Returns buckets in the order of their numbers, which is the same on every server.
fn in_order<N: Ord, B>(numbered: impl Iterator<Item = (N, B)>) -> impl Iterator<Item = B> {
    let mut buckets: Vec<_> = numbered.collect();
    buckets.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
    buckets.into_iter().map(|(_, bucket)| bucket)
}

impl Values {
    /// Returns the value of a key.
    pub(crate) fn get(&self, key: &str) -> Option<&str> {
        let hash = hash_of(key);
        self.buckets.get(&(hash % BUCKETS))?.get(hash, key)
    }

    /// Sets the value of a key.
    pub(crate) fn insert(&mut self, key: &str, value: &str) {
        let hash = hash_of(key);
        let bucket = Arc::make_mut(self.buckets.entry(hash % BUCKETS).or_default());
        match bucket.insert(hash, key, value) {
            Some(before) => self.bytes -= before,
            None => self.bytes += key.len() + PAIR_OVERHEAD_BYTES,
        }
        self.bytes += value.len();
    }

    /// Appends to the value of a key, creating the key if it does not exist.
    pub(crate) fn append(&mut self, key: &str, more: &str) {
        let hash = hash_of(key);
        let bucket = Arc::make_mut(self.buckets.entry(hash % BUCKETS).or_default());
        if bucket.append_if_stored_separately(key, more) {
            self.bytes += more.len();
        } else {
            let value = [bucket.get(hash, key).unwrap_or_default(), more].concat();
            self.insert(key, &value);
        }
    }

    /// Returns an upper bound for the size of a snapshot, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Returns the number of keys.
    pub(crate) fn len(&self) -> usize {
        self.buckets.values().map(|bucket| bucket.len()).sum()
    }

    /// Returns all keys and their values, in no particular order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        in_order(self.buckets.iter()).flat_map(|bucket| bucket.iter())
    }

    /// Returns the keys in the buckets with these numbers.
    pub(crate) fn keys_in_buckets(&self, numbers: Range<u64>) -> impl Iterator<Item = &str> {
        let buckets = numbers.filter_map(|number| self.buckets.get(&number));
        buckets.flat_map(|bucket| bucket.iter()).map(|(key, _)| key)
    }

    /// Appends the map to a snapshot.
    pub(crate) fn write(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        VALUES_TAG.encode_into(self, out)
    }

    /// Returns the bytes of [`Values::write`] in parts. Each bucket is released once it is encoded,
    /// so that a later write to the original map need not copy it.
    pub(crate) fn into_snapshot_parts(self) -> impl Iterator<Item = Bytes> + Send {
        // A map is encoded as its length, followed by its pairs.
        let mut part = VALUES_TAG.encode(&(self.len() as u64)).expect("a number can be encoded");
        let mut buckets = in_order(self.buckets.into_iter());
        iter::from_fn(move || {
            part.reserve(SNAPSHOT_PART_BYTES + SNAPSHOT_PART_BYTES / 8);
            while part.len() < SNAPSHOT_PART_BYTES
                && let Some(bucket) = buckets.next()
            {
                for pair in bucket.iter() {
                    let start = part.len();
                    VALUES_TAG.encode_into(&pair, &mut part).expect("strings can be encoded");
                    // labgob puts a tag before every value, but a map's pairs have none.
                    part.drain(start..start + VALUES_TAG.bytes().len());
                }
            }
            (!part.is_empty()).then(|| mem::take(&mut part).into())
        })
    }

    /// Reads what [`Values::write`] has written.
    pub(crate) fn read(from: &mut Decoder<'_>) -> Result<Values, DecodeError> {
        from.get_tagged(VALUES_TAG)
    }
}

/// The operations that only Redis commands and shard transfers need.
impl Values {
    /// Deletes a key, and returns its value.
    pub(crate) fn remove(&mut self, key: &str) -> Option<String> {
        let value = self.get(key)?.to_owned();
        let hash = hash_of(key);
        let bucket = Arc::make_mut(self.buckets.get_mut(&(hash % BUCKETS))?);
        bucket.remove(hash, key);
        if bucket.len() == 0 {
            self.buckets.remove(&(hash % BUCKETS));
        }
        self.bytes -= key.len() + value.len() + PAIR_OVERHEAD_BYTES;
        Some(value)
    }

    /// Returns the length of a value in bytes, as a Redis client sees it.
    pub(crate) fn value_length(&self, key: &str) -> usize {
        let hash = hash_of(key);
        self.buckets.get(&(hash % BUCKETS)).map_or(0, |bucket| {
            bucket.get(hash, key).map_or(0, |value| value.len() - bucket.two_byte_chars(hash, key))
        })
    }

    /// Returns an upper bound for the size of one bucket in a snapshot.
    pub(crate) fn bucket_bytes(&self, number: u64) -> usize {
        let bytes = |bucket: &Arc<Bucket>| {
            bucket.iter().map(|(key, value)| key.len() + value.len() + PAIR_OVERHEAD_BYTES).sum()
        };
        self.buckets.get(&number).map_or(0, bytes)
    }

    /// Returns a map that contains only the buckets with these numbers. They are shared, not
    /// copied.
    pub(crate) fn select_buckets(&self, numbers: Range<u64>) -> Values {
        let bytes = numbers.clone().map(|number| self.bucket_bytes(number)).sum();
        let shared = |number| Some((number, self.buckets.get(&number)?.clone()));
        Values { buckets: numbers.filter_map(shared).collect(), bytes }
    }

    /// Returns whether the key exists.
    pub(crate) fn contains_key(&self, key: &str) -> bool {
        self.get(key).is_some()
    }

    /// Returns all keys, in no particular order.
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
        deserializer.deserialize_map(ValuesVisitor)
    }
}

struct ValuesVisitor;

impl<'de> Visitor<'de> for ValuesVisitor {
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

    /// Returns a map whose keys are the numbers below `count`. Each value is twice its key.
    fn map_with_numeric_keys(count: usize) -> Values {
        let mut values = Values::default();
        (0..count).for_each(|number| values.insert(&number.to_string(), &(number * 2).to_string()));
        values
    }

    #[test]
    fn a_clone_is_unaffected_by_writes_and_shares_unchanged_buckets() {
        let mut values = map_with_numeric_keys(50_000);
        let copy = values.clone();
        values.append("7", "x");
        values.insert("new", "");
        assert_eq!((copy.get("7"), copy.get("new"), copy.len()), (Some("14"), None, 50_000));
        assert_eq!(
            (values.get("7"), values.get("new"), values.len()),
            (Some("14x"), Some(""), 50_001)
        );
        let shared = in_order(values.buckets.iter())
            .zip(in_order(copy.buckets.iter()))
            .filter(|(ours, theirs)| Arc::ptr_eq(ours, theirs));
        assert_eq!(shared.count(), copy.buckets.len() - 2);
    }

    #[test]
    fn a_snapshot_is_encoded_like_a_hash_map() {
        let values = map_with_numeric_keys(1000);
        let map: HashMap<String, String> =
            values.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect();
        let (mut ours, theirs) = (Vec::new(), labgob::encode(&map).expect("text can be encoded"));
        values.write(&mut ours).expect("text can be encoded");
        assert!(ours.len() == theirs.len() && ours.len() < values.bytes());
        assert_eq!(labgob::decode(&ours).as_ref(), Ok(&map));
        assert_eq!(Values::read(&mut Decoder::new(&theirs)).as_ref(), Ok(&values));
    }

    #[test]
    fn the_parts_of_a_snapshot_add_up_to_it_and_release_their_buckets() {
        for (count, part_count) in [(0, 1), (1000, 3)] {
            let (mut values, mut whole) = (Values::default(), Vec::new());
            (0..count).for_each(|key| values.insert(&key.to_string(), &"ü".repeat(key * 4)));
            values.write(&mut whole).expect("text can be encoded");
            let parts: Vec<_> = values.clone().into_snapshot_parts().collect();
            assert!(parts.concat() == whole && parts.len() == part_count, "{}", parts.len());
            let mut parts = values.clone().into_snapshot_parts();
            parts.next();
            let shared = values.buckets.values().filter(|bucket| Arc::strong_count(bucket) > 1);
            assert!(shared.count() <= values.buckets.len() * 2 / 3);
        }
    }

    /// A restart replays every append in the log, so an append must not copy the whole value. The
    /// test detects copies by counting the memory addresses that the value has had.
    #[test]
    fn a_long_value_is_not_copied_for_each_append() {
        let mut values = map_with_numeric_keys(1);
        let mut addresses = std::collections::BTreeSet::new();
        for _ in 0..100_000 {
            values.append("0", "more,");
            addresses.insert(values.get("0").map(str::as_ptr));
        }
        let moved = addresses.len();
        // Below a few kilobytes, the value is stored inline and moves more often.
        assert!(moved < 200, "the value was copied too often: it had {moved} different addresses");
        assert_eq!(values.bytes(), map_with_numeric_keys(1).bytes() + 500_000);
    }

    #[test]
    fn deleting_all_keys_frees_everything() {
        let mut values = map_with_numeric_keys(1000);
        values.append("7", "more");
        assert_eq!(values.remove("1000"), None);
        for number in 0..1000 {
            assert!(values.remove(&number.to_string()).is_some());
        }
        assert_eq!(values, Values::default());
    }
}
