//! The replicated log, without the entries that a snapshot has replaced.

use std::collections::VecDeque;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{Index, Term};

/// A log entry: a command for the state machine, and the term in which the leader received it
/// (Figure 2).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Term in which a leader appended the entry.
    pub term: Term,
    /// The command, opaque to Raft.
    #[serde(with = "labgob::lent")]
    pub command: Bytes,
}

/// The entries after `last_included_index`. Earlier entries exist only in the snapshot (§7).
///
/// Invariants:
/// 1. The entry at position `k` of `entries` has index `last_included_index + 1 + k`.
/// 2. Terms never decrease from one entry to the next, and none is below `last_included_term`.
/// 3. Without a snapshot, `last_included_index` and `last_included_term` are 0, so the first entry
///    has index 1.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Log {
    last_included_index: Index,
    last_included_term: Term,
    entries: VecDeque<Entry>,
}

impl Log {
    /// Rebuilds a saved log from the snapshot's last index and term, and the entries after it.
    pub fn restore(
        last_included_index: Index,
        last_included_term: Term,
        entries: Vec<Entry>,
    ) -> Self {
        let log = Log { last_included_index, last_included_term, entries: entries.into() };
        let terms = log.entries.iter().map(|entry| entry.term);
        debug_assert!(
            std::iter::once(last_included_term).chain(terms).is_sorted(),
            "terms decrease in the saved log"
        );
        log
    }

    /// Returns the index of the last entry in the snapshot, or 0 if there is no snapshot.
    pub fn last_included_index(&self) -> Index {
        self.last_included_index
    }

    /// Returns the term of the last entry in the snapshot, or 0 if there is no snapshot.
    pub fn last_included_term(&self) -> Term {
        self.last_included_term
    }

    /// Returns the index of the last entry, or `last_included_index` if no entry follows the
    /// snapshot.
    pub fn last_index(&self) -> Index {
        self.last_included_index + self.entries.len() as Index
    }

    /// Returns the term of the last entry, or `last_included_term` if no entry follows the
    /// snapshot.
    pub fn last_term(&self) -> Term {
        self.entries.back().map_or(self.last_included_term, |e| e.term)
    }

    /// Returns the entry at `index`, or `None` if it is in the snapshot or beyond the end of the
    /// log.
    pub fn entry(&self, index: Index) -> Option<&Entry> {
        self.entries.get(self.position(index)?)
    }

    /// Returns the term of the entry at `index`. The term is known for every entry in the log, and
    /// for the last entry in the snapshot.
    pub fn term(&self, index: Index) -> Option<Term> {
        if index == self.last_included_index {
            return Some(self.last_included_term);
        }
        self.entry(index).map(|e| e.term)
    }

    /// Returns up to `count_max` entries, starting at index `from`. Their commands total at most
    /// `bytes_max` bytes, except that the first entry is included whatever its size.
    pub fn slice(&self, from: Index, count_max: usize, bytes_max: usize) -> Vec<Entry> {
        let Some(start) = self.position(from) else { return Vec::new() };
        let entries = self.entries.range(start.min(self.entries.len())..).take(count_max);
        let mut bytes = 0;
        let fits = |entry: &&Entry| {
            let is_first = bytes == 0;
            bytes += entry.command.len() + 1;
            is_first || bytes <= bytes_max
        };
        // Count the entries first, so that the result needs only one allocation.
        let count = entries.clone().take_while(fits).count();
        entries.take(count).cloned().collect()
    }

    // lab: 2C
    /// Returns the greatest index, up to `index`, whose term is at most `term` (end of §5.3). Terms
    /// never decrease, so another log that has `term` at `index` cannot match this log at any index
    /// after the result, up to `index`. The result may lie inside the snapshot, where the terms are
    /// no longer known.
    pub fn last_index_of_term_at_most(&self, index: Index, term: Term) -> Index {
        if index < self.last_included_index {
            return index;
        }
        let not_above = self.entries.partition_point(|e| e.term <= term) as Index;
        if not_above == 0 && self.last_included_term > term {
            return self.last_included_index.saturating_sub(1);
        }
        index.min(self.last_included_index + not_above)
    }

    /// Appends one entry, and returns its index.
    pub fn append(&mut self, entry: Entry) -> Index {
        debug_assert!(
            entry.term >= self.last_term(),
            "an entry of an older term cannot follow a newer one"
        );
        self.entries.push_back(entry);
        self.last_index()
    }

    /// Deletes the entry at `index` and all that follow it.
    pub fn truncate_from(&mut self, index: Index) {
        let position = self.position(index).expect("an entry inside a snapshot is never deleted");
        self.entries.truncate(position);
    }

    // lab: 2D
    /// Discards the entries up to and including `index`, which a snapshot now covers. Discards all
    /// entries if the log has none with this index and term (Figure 13, steps 6 and 7).
    pub fn compact(&mut self, index: Index, term: Term) {
        debug_assert!(index > self.last_included_index, "a snapshot never goes back");
        if self.term(index) == Some(term) {
            self.entries.drain(..(index - self.last_included_index) as usize);
        } else {
            self.entries.clear();
        }
        // Free the memory that a burst of entries has left unused.
        if self.entries.capacity() > 4 * self.entries.len().max(64) {
            self.entries.shrink_to_fit();
        }
        self.last_included_index = index;
        self.last_included_term = term;
    }

    /// Converts a log index to a position in `entries`. Returns `None` for an index that the
    /// snapshot covers.
    fn position(&self, index: Index) -> Option<usize> {
        index.checked_sub(self.last_included_index + 1).map(|p| p as usize)
    }
}
