//! The configurations already explored. A configuration is a set of placed operations and the state
//! that they lead to.
//!
//! This is Lowe's addition to Wing and Gong's algorithm. The key is the set *and* the state. With
//! the set alone, an order that leads to another state would be skipped, and legal histories would
//! be rejected. Keys are compared in full; hashes only find candidates.
use std::collections::HashMap;
use std::hash::{BuildHasherDefault, Hash, Hasher};

use super::bitset::Bitset;

/// The number of an explored configuration, in the order of discovery.
pub type ConfigId = u32;

/// The initial search configuration, in which no operation has been linearized yet.
pub const ROOT: ConfigId = 0;

/// Marks the end of a chain of configurations with the same hash.
const END_OF_CHAIN: ConfigId = u32::MAX;

/// The operations linearized so far, as two sets: those that returned and those that are pending.
/// The sets are separate because few pending operations are linearized. A combined set would have
/// many gaps, which [`Bitset::window`] cannot compress.
pub type Placed<'a> = [&'a Bitset; 2];

/// One explored configuration. `parent` and `operation` link all configurations into a tree. The
/// path from the root to a configuration is the order that first led to it, so partial orders do
/// not have to be copied when they are found.
#[derive(Debug)]
struct ExploredConfig<S> {
    state: S,
    full_words: [u32; 2],
    /// The offset in the cache's `words` at which this configuration's two bit sets are stored, one
    /// after the other. Only each set's [`Bitset::window`] is stored, and `lengths` holds their
    /// lengths.
    begin: u32,
    lengths: [u32; 2],
    same_hash: ConfigId,
    parent: ConfigId,
    operation: u32,
}

/// The configurations (pairs of linearized operations and model state) that the search of one part
/// of the history has explored.
#[derive(Debug)]
pub struct Cache<S> {
    configs: Vec<ExploredConfig<S>>,
    words: Vec<u64>,
    newest: HashMap<u64, ConfigId, BuildHasherDefault<IdentityHasher>>,
    /// The heap memory that the states own, in bytes. It excludes the memory of `configs` itself.
    in_states: usize,
}

impl<S: Eq + Hash> Cache<S> {
    /// Creates a cache that contains only the root. `placed` must be empty, and `init` is the
    /// initial state, which uses `size` bytes of heap memory.
    pub fn new(placed: Placed<'_>, init: S, size: usize) -> Self {
        let mut cache = Self {
            configs: Vec::new(),
            words: Vec::new(),
            newest: HashMap::default(),
            in_states: 0,
        };
        assert_eq!(
            cache.insert(placed, init, END_OF_CHAIN, 0, size),
            Some(ROOT),
            "the first configuration in the cache must get the ID of the root"
        );
        cache
    }

    /// Returns the number of explored configurations, excluding the root.
    pub fn explored(&self) -> u64 {
        self.configs.len() as u64 - 1
    }

    /// Returns the state of a configuration.
    pub fn state(&self, id: ConfigId) -> &S {
        &self.configs[id as usize].state
    }

    /// Returns the peak memory in bytes that adding one more configuration may need. A full vector
    /// is copied to one twice as large.
    pub fn memory(&self) -> usize {
        let list = |length: usize, capacity: usize, size: usize, reserve: usize| {
            (if length + reserve > capacity { 3 * capacity } else { capacity }) * size
        };
        // A hash map has up to 16 slots for 7 keys, and one control byte per slot.
        let place = (size_of::<(u64, ConfigId)>() + 1) * 16 / 7;
        list(self.configs.len(), self.configs.capacity(), size_of::<ExploredConfig<S>>(), 1)
            + list(self.words.len(), self.words.capacity(), size_of::<u64>(), 1 << 10)
            + list(self.newest.len(), self.newest.capacity(), place, 1)
            + self.in_states
    }

    /// Adds the configuration that results from placing `operation` after `parent`. Returns `None`
    /// if it is already known. Its state uses `size` bytes of heap memory.
    pub fn insert(
        &mut self,
        placed: Placed<'_>,
        state: S,
        parent: ConfigId,
        operation: u32,
        size: usize,
    ) -> Option<ConfigId> {
        let hash = hash_configuration(placed, &state);
        let same_hash = self.newest.get(&hash).copied().unwrap_or(END_OF_CHAIN);
        if self.chain_contains(same_hash, placed, &state) {
            return None;
        }
        let begin = u32::try_from(self.words.len()).expect("fewer than 2^32 words");
        let windows = placed.map(Bitset::window);
        windows.iter().for_each(|(_, window)| self.words.extend_from_slice(window));
        let id = ConfigId::try_from(self.configs.len()).expect("fewer than 2^32 configurations");
        self.configs.push(ExploredConfig {
            state,
            full_words: windows.map(|(full_words, _)| full_words as u32),
            begin,
            lengths: windows.map(|(_, window)| window.len() as u32),
            same_hash,
            parent,
            operation,
        });
        self.newest.insert(hash, id);
        self.in_states += size;
        Some(id)
    }

    /// Returns the operations from the root to `id`, in order.
    pub fn path(&self, id: ConfigId) -> Vec<u32> {
        let mut operations = Vec::new();
        let mut at = id;
        while at != ROOT {
            let config = &self.configs[at as usize];
            operations.push(config.operation);
            at = config.parent;
        }
        operations.reverse();
        operations
    }

    /// Returns whether the chain of equal hashes that starts at `candidate` contains a
    /// configuration with these operations and this state.
    fn chain_contains(&self, mut candidate: ConfigId, placed: Placed<'_>, state: &S) -> bool {
        let windows = placed.map(Bitset::window);
        while candidate != END_OF_CHAIN {
            let config = &self.configs[candidate as usize];
            let mut rest = &self.words[config.begin as usize..];
            let is_same = windows.iter().zip(config.full_words).zip(config.lengths).all(
                |(((full_words, window), known_full), length)| {
                    let (known, others) = rest.split_at(length as usize);
                    rest = others;
                    known_full as usize == *full_words && known == *window
                },
            );
            if is_same && config.state == *state {
                return true;
            }
            candidate = config.same_hash;
        }
        false
    }
}

/// Hashes a set and a state. The hash is not seeded, so that a history is searched in the same way
/// on every run.
fn hash_configuration<S: Hash>(placed: Placed<'_>, state: &S) -> u64 {
    let mut hasher = FastHasher::default();
    for (full_words, window) in placed.map(Bitset::window) {
        hasher.write_usize(full_words);
        window.iter().for_each(|&word| hasher.write_u64(word));
    }
    state.hash(&mut hasher);
    hasher.finish()
}

/// A fast hasher that rotates, xors and multiplies for every word, and finishes with one shift.
#[derive(Default)]
pub(super) struct FastHasher(u64);

impl Hasher for FastHasher {
    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.write_u64(u64::from_le_bytes(word));
        }
        self.write_u64(bytes.len() as u64);
    }

    fn write_u64(&mut self, word: u64) {
        self.0 = (self.0.rotate_left(23) ^ word).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }

    fn write_usize(&mut self, word: usize) {
        self.write_u64(word as u64);
    }

    fn finish(&self) -> u64 {
        self.0 ^ (self.0 >> 32)
    }
}

/// The identity hasher. The map's keys are already hashes, so hashing them again would waste time.
#[derive(Default)]
struct IdentityHasher(u64);

impl Hasher for IdentityHasher {
    fn write(&mut self, _: &[u8]) {
        unreachable!("this hasher supports only u64 keys, but was given bytes");
    }

    fn write_u64(&mut self, hash: u64) {
        self.0 = hash;
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A state whose hashes always collide, so that only equality distinguishes states.
    #[derive(Clone, Debug, PartialEq, Eq)]
    struct CollidingState(u32);

    impl Hash for CollidingState {
        fn hash<H: Hasher>(&self, hasher: &mut H) {
            hasher.write_u64(0);
        }
    }

    /// Goal: both the set and the state are compared in full. Method: use different states and sets
    /// with equal hashes.
    #[test]
    fn configurations_differ_by_set_and_state() {
        let (mut placed, mut pending) = (Bitset::new(100), Bitset::new(100));
        let mut cache = Cache::new([&placed, &pending], CollidingState(0), 0);
        placed.set(70);
        let first = cache.insert([&placed, &pending], CollidingState(1), ROOT, 70, 0).expect("new");
        let second = cache
            .insert([&placed, &pending], CollidingState(2), ROOT, 70, 0)
            .expect("the state differs");
        assert_eq!(
            cache.insert([&placed, &pending], CollidingState(1), ROOT, 70, 0),
            None,
            "known"
        );
        placed.set(3);
        let third = cache
            .insert([&placed, &pending], CollidingState(1), second, 3, 0)
            .expect("the set differs");
        placed.clear(3);
        pending.set(3);
        let fourth = cache
            .insert([&placed, &pending], CollidingState(1), second, 3, 0)
            .expect("it is pending");
        assert_eq!((cache.explored(), cache.state(first).0, cache.state(second).0), (4, 1, 2));
        assert_eq!(
            [first, third, fourth].map(|id| cache.path(id)),
            [vec![70], vec![70, 3], vec![70, 3]]
        );
    }
}
