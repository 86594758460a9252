//! One bucket of the map. Its short key/value pairs are stored inline, which means together in a
//! single string. A separate allocation for each key and value would double the memory use and make
//! snapshots slower.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

/// The maximum size of a key/value pair that is stored inline. Longer pairs are stored separately,
/// because each change to the inline text would move them.
const INLINE_BYTES_MAX: usize = 4096;

/// One bucket of the map. Callers supply the hash of each key.
#[derive(Clone, Debug, Default)]
pub(super) struct Bucket {
    /// The inline pairs, concatenated as key, value, key, value and so on.
    text: String,
    pairs: Vec<InlinePairHeader>,
    long: BTreeMap<Arc<str>, Arc<LongValue>>,
}

/// A long value, which has its own allocation. Appending to it takes amortised constant time per
/// byte, which matters because a restart may replay a million appends.
#[derive(Clone, Debug, Default)]
struct LongValue {
    text: String,
    two_byte_chars: usize,
}

impl LongValue {
    fn append(&mut self, more: &str) {
        let length = self.text.len() + more.len();
        if length > self.text.capacity() {
            self.text.reserve_exact(capacity_for_growing_string(length) - self.text.len());
        }
        self.text.push_str(more);
        self.two_byte_chars += two_byte_chars(more);
    }
}

/// Returns the capacity for a growing string of this length. `String` would double its capacity,
/// which could waste half the memory of a large store.
fn capacity_for_growing_string(length: usize) -> usize {
    length + length / 8
}

/// Counts the characters from U+0080 to U+00FF. Each stands for one byte of a Redis value, but
/// takes two bytes in UTF-8.
fn two_byte_chars(text: &str) -> usize {
    text.bytes().filter(|byte| matches!(byte, 0xC2 | 0xC3)).count()
}

/// Describes an inline pair: the upper half of its key's hash, and the lengths of its key and
/// value.
#[derive(Clone, Copy, Debug)]
struct InlinePairHeader {
    hash: u32,
    key: u16,
    value: u16,
}

impl InlinePairHeader {
    fn new(hash: u64, key: &str, value_bytes: usize) -> Option<InlinePairHeader> {
        let is_short = key.len() + value_bytes <= INLINE_BYTES_MAX;
        is_short.then_some(InlinePairHeader {
            hash: (hash >> 32) as u32,
            key: key.len() as u16,
            value: value_bytes as u16,
        })
    }
}

impl Bucket {
    /// Returns the value of a key.
    pub(super) fn get(&self, hash: u64, key: &str) -> Option<&str> {
        match self.find_inline_pair(hash, key) {
            Some((_, range)) => Some(&self.text[range]),
            None => self.long.get(key).map(|value| &*value.text),
        }
    }

    /// Returns how many characters of a key's value take two bytes in the stored UTF-8 string, but
    /// only one byte for a Redis client.
    pub(super) fn two_byte_chars(&self, hash: u64, key: &str) -> usize {
        self.long.get(key).map_or_else(
            || self.get(hash, key).map_or(0, two_byte_chars),
            |value| value.two_byte_chars,
        )
    }

    /// If the key's value is stored separately rather than inline, appends to it and returns
    /// `true`. Otherwise, returns `false` without appending.
    pub(super) fn append_if_stored_separately(&mut self, key: &str, more: &str) -> bool {
        let value = self.long.get_mut(key);
        value.map(|value| Arc::make_mut(value).append(more)).is_some()
    }

    /// Sets the value of a key. Returns the length of the old value, if there was one.
    pub(super) fn insert(&mut self, hash: u64, key: &str, value: &str) -> Option<usize> {
        let Some(pair) = InlinePairHeader::new(hash, key, value.len()) else {
            let before = self.remove(hash, key);
            let mut long = LongValue::default();
            long.append(value);
            self.long.insert(key.into(), long.into());
            return before;
        };
        if let Some((number, range)) = self.find_inline_pair(hash, key) {
            let before = range.len();
            self.replace_inline_text(range, value);
            self.pairs[number] = pair;
            return Some(before);
        }
        for text in [key, value] {
            let end = self.text.len();
            self.replace_inline_text(end..end, text);
        }
        self.pairs.push(pair);
        self.long.remove(key).map(|value| value.text.len())
    }

    /// Removes a key. Returns the length of its value, if there was one.
    pub(super) fn remove(&mut self, hash: u64, key: &str) -> Option<usize> {
        let Some((number, range)) = self.find_inline_pair(hash, key) else {
            return self.long.remove(key).map(|value| value.text.len());
        };
        let before = range.len();
        self.replace_inline_text(range.start - key.len()..range.end, "");
        self.pairs.remove(number);
        Some(before)
    }

    pub(super) fn len(&self) -> usize {
        self.pairs.len() + self.long.len()
    }

    /// Returns all pairs, in no particular order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        let mut rest = &self.text[..];
        let inline = self.pairs.iter().map(move |pair| {
            let (key, after) = rest.split_at(pair.key.into());
            let (value, after) = after.split_at(pair.value.into());
            rest = after;
            (key, value)
        });
        inline.chain(self.long.iter().map(|(key, value)| (&**key, &*value.text)))
    }

    /// Returns the position of an inline pair in `pairs`, and the range of its value in `text`.
    fn find_inline_pair(&self, hash: u64, key: &str) -> Option<(usize, Range<usize>)> {
        let mut start = 0;
        for (number, pair) in self.pairs.iter().enumerate() {
            let value = start + usize::from(pair.key);
            let end = value + usize::from(pair.value);
            if pair.hash == (hash >> 32) as u32
                && &self.text.as_bytes()[start..value] == key.as_bytes()
            {
                return Some((number, value..end));
            }
            start = end;
        }
        None
    }

    /// Replaces a range of the inline text with `new`.
    fn replace_inline_text(&mut self, range: Range<usize>, new: &str) {
        let length = self.text.len() - range.len() + new.len();
        if length > self.text.capacity() {
            self.text.reserve_exact(capacity_for_growing_string(length) - self.text.len());
        }
        // This is faster than `replace_range`, which copies byte by byte.
        let start = range.start;
        self.text.drain(range);
        self.text.insert_str(start, new);
    }
}

/// Buckets are equal if they hold the same pairs, in any order.
impl PartialEq for Bucket {
    fn eq(&self, other: &Bucket) -> bool {
        let pairs = |bucket: &Bucket| {
            bucket.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
        };
        let (ours, theirs): (BTreeMap<String, String>, BTreeMap<String, String>) =
            (pairs(self), pairs(other));
        ours == theirs
    }
}

impl Eq for Bucket {}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng, rngs::SmallRng};

    use super::*;

    /// Applies the same random operations to a bucket and to a `BTreeMap`. Values switch between
    /// inline and separate storage, and many keys have the same hash.
    #[test]
    fn a_bucket_behaves_like_a_map() {
        let (mut bucket, mut map) = (Bucket::default(), BTreeMap::<String, String>::new());
        let mut rng = SmallRng::seed_from_u64(1);
        for step in 0..20_000 {
            let key = "kä".repeat(rng.random_range(0..9));
            let hash = (key.len() as u64 % 2) << 32;
            let length = if rng.random_ratio(1, 5) { INLINE_BYTES_MAX - 20 } else { 0 }
                + rng.random_range(0..40);
            let (ours, theirs) = if rng.random_ratio(1, 3) {
                (bucket.remove(hash, &key), map.remove(&key))
            } else if rng.random_ratio(1, 2) && bucket.append_if_stored_separately(&key, "ü") {
                map.get_mut(&key).expect("it is there, too").push('ü');
                continue;
            } else {
                let value = char::from(b'a' + (step % 26) as u8).to_string().repeat(length);
                (bucket.insert(hash, &key, &value), map.insert(key.clone(), value))
            };
            assert_eq!(ours, theirs.map(|value| value.len()));
            assert_eq!(bucket.get(hash, &key), map.get(&key).map(String::as_str));
            assert!(
                bucket.len() == map.len() && bucket.text.capacity() <= 9 * INLINE_BYTES_MAX * 9 / 8
            );
            if step % 100 == 0 {
                assert!(bucket.iter().eq(bucket.clone().iter()));
                let all: BTreeMap<String, String> =
                    bucket.iter().map(|(key, value)| (key.into(), value.into())).collect();
                assert_eq!(all, map);
            }
        }
    }
}
