//! Some pairs of a map, in a row: with memory of its own for each string, a million of them would take twice as much,
//! and every snapshot would have to look for each.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

/// Longer pairs are kept apart, or each change in the row would move them.
const IN_ROW_BYTES_MAX: usize = 4096;

/// A part of the map. Callers bring the hash of each key.
#[derive(Clone, Debug, Default)]
pub(super) struct Part {
    /// Key, value, key, value, …
    text: String,
    pairs: Vec<Pair>,
    long: BTreeMap<Arc<str>, Arc<Long>>,
}

/// A value that is kept apart. To append to it costs no more than what is appended: a log may have a million of
/// these, and a restart does them all again.
#[derive(Clone, Debug, Default)]
struct Long {
    text: String,
    latin: usize,
}

impl Long {
    fn append(&mut self, more: &str) {
        let length = self.text.len() + more.len();
        if length > self.text.capacity() {
            self.text.reserve_exact(with_room(length) - self.text.len());
        }
        self.text.push_str(more);
        self.latin += latin(more);
    }
}

/// How much memory a text of this length gets when it grows. A vector would double its room, and half of a large
/// store would be empty.
fn with_room(length: usize) -> usize {
    length + length / 8
}

/// How many characters stand for one byte of a Redis value and take two here: U+0080 to U+00FF.
fn latin(text: &str) -> usize {
    text.bytes().filter(|byte| matches!(byte, 0xC2 | 0xC3)).count()
}

/// A pair in the row: half of its key's hash, and two lengths.
#[derive(Clone, Copy, Debug)]
struct Pair {
    hash: u32,
    key: u16,
    value: u16,
}

impl Pair {
    fn new(hash: u64, key: &str, value_bytes: usize) -> Option<Pair> {
        let is_short = key.len() + value_bytes <= IN_ROW_BYTES_MAX;
        is_short.then_some(Pair {
            hash: (hash >> 32) as u32,
            key: key.len() as u16,
            value: value_bytes as u16,
        })
    }
}

impl Part {
    /// The value of a key.
    pub(super) fn get(&self, hash: u64, key: &str) -> Option<&str> {
        match self.find(hash, key) {
            Some((_, place)) => Some(&self.text[place]),
            None => self.long.get(key).map(|value| &*value.text),
        }
    }

    /// How many characters of a value are Latin ones beyond ASCII.
    pub(super) fn latin(&self, hash: u64, key: &str) -> usize {
        self.long.get(key).map_or_else(|| self.get(hash, key).map_or(0, latin), |value| value.latin)
    }

    /// Appends to a value, if it is one that is kept apart.
    pub(super) fn append_to_long(&mut self, key: &str, more: &str) -> bool {
        let value = self.long.get_mut(key);
        value.map(|value| Arc::make_mut(value).append(more)).is_some()
    }

    /// Replaces a value. How many bytes the old one had, if there was one.
    pub(super) fn insert(&mut self, hash: u64, key: &str, value: &str) -> Option<usize> {
        let Some(pair) = Pair::new(hash, key, value.len()) else {
            let before = self.remove(hash, key);
            let mut long = Long::default();
            long.append(value);
            self.long.insert(key.into(), long.into());
            return before;
        };
        if let Some((number, place)) = self.find(hash, key) {
            let before = place.len();
            self.replace(place, value);
            self.pairs[number] = pair;
            return Some(before);
        }
        for text in [key, value] {
            let end = self.text.len();
            self.replace(end..end, text);
        }
        self.pairs.push(pair);
        self.long.remove(key).map(|value| value.text.len())
    }

    /// Removes a key. How many bytes its value had, if there was one.
    pub(super) fn remove(&mut self, hash: u64, key: &str) -> Option<usize> {
        let Some((number, place)) = self.find(hash, key) else {
            return self.long.remove(key).map(|value| value.text.len());
        };
        let before = place.len();
        self.replace(place.start - key.len()..place.end, "");
        self.pairs.remove(number);
        Some(before)
    }

    pub(super) fn len(&self) -> usize {
        self.pairs.len() + self.long.len()
    }

    /// All pairs, in any order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        let mut rest = &self.text[..];
        let in_row = self.pairs.iter().map(move |pair| {
            let (key, after) = rest.split_at(pair.key.into());
            let (value, after) = after.split_at(pair.value.into());
            rest = after;
            (key, value)
        });
        in_row.chain(self.long.iter().map(|(key, value)| (&**key, &*value.text)))
    }

    /// Which pair of the row has this key, and where its value stands.
    fn find(&self, hash: u64, key: &str) -> Option<(usize, Range<usize>)> {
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

    /// Puts `new` into the place of some of the text.
    fn replace(&mut self, place: Range<usize>, new: &str) {
        let length = self.text.len() - place.len() + new.len();
        if length > self.text.capacity() {
            self.text.reserve_exact(with_room(length) - self.text.len());
        }
        // `replace_range` goes byte by byte.
        let start = place.start;
        self.text.drain(place);
        self.text.insert_str(start, new);
    }
}

/// Whatever the order.
impl PartialEq for Part {
    fn eq(&self, other: &Part) -> bool {
        let pairs = |part: &Part| {
            part.iter().map(|(key, value)| (key.to_owned(), value.to_owned())).collect()
        };
        let (ours, its): (BTreeMap<String, String>, BTreeMap<String, String>) =
            (pairs(self), pairs(other));
        ours == its
    }
}

impl Eq for Part {}

#[cfg(test)]
mod tests {
    use rand::{RngExt, SeedableRng, rngs::SmallRng};

    use super::*;

    /// Goal: it is a map, whatever is long or short, and however often that changes. Method: the same steps with the
    /// standard library's; few hashes, so that many keys have the same.
    #[test]
    fn it_is_a_map() {
        let (mut part, mut map) = (Part::default(), BTreeMap::<String, String>::new());
        let mut rng = SmallRng::seed_from_u64(1);
        for step in 0..20_000 {
            let key = "kä".repeat(rng.random_range(0..9));
            let hash = (key.len() as u64 % 2) << 32;
            let length = if rng.random_ratio(1, 5) { IN_ROW_BYTES_MAX - 20 } else { 0 }
                + rng.random_range(0..40);
            let (ours, its) = if rng.random_ratio(1, 3) {
                (part.remove(hash, &key), map.remove(&key))
            } else if rng.random_ratio(1, 2) && part.append_to_long(&key, "ü") {
                map.get_mut(&key).expect("it is there, too").push('ü');
                continue;
            } else {
                let value = char::from(b'a' + (step % 26) as u8).to_string().repeat(length);
                (part.insert(hash, &key, &value), map.insert(key.clone(), value))
            };
            assert_eq!(ours, its.map(|value| value.len()));
            assert_eq!(part.get(hash, &key), map.get(&key).map(String::as_str));
            assert!(
                part.len() == map.len() && part.text.capacity() <= 9 * IN_ROW_BYTES_MAX * 9 / 8
            );
            if step % 100 == 0 {
                assert!(part.iter().eq(part.clone().iter()));
                let all: BTreeMap<String, String> =
                    part.iter().map(|(key, value)| (key.into(), value.into())).collect();
                assert_eq!(all, map);
            }
        }
    }
}
