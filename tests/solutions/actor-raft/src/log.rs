//! The log, which starts after `base`.

use serde::{Deserialize, Serialize};

use crate::wire::{Entry, Epoch, LogId, Slot};

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Log {
    /// The last entry that the snapshot covers.
    pub(crate) base: LogId,
    entries: Vec<Entry>,
}

impl Log {
    /// Returns the number of stored entries up to and including `index`.
    fn count_through(&self, index: Slot) -> usize {
        (index.0 - self.base.index.0) as usize
    }

    pub(crate) fn last(&self) -> LogId {
        let index = Slot(self.base.index.0 + self.entries.len() as u64);
        LogId { term: self.entries.last().map_or(self.base.term, |entry| entry.term), index }
    }

    pub(crate) fn get(&self, index: Slot) -> Option<&Entry> {
        self.entries.get(index.0.checked_sub(self.base.index.0 + 1)? as usize)
    }

    pub(crate) fn id(&self, index: Slot) -> Option<LogId> {
        if index == self.base.index {
            return Some(self.base);
        }
        self.get(index).map(|entry| LogId { term: entry.term, index })
    }

    pub(crate) fn contains(&self, id: LogId) -> bool {
        self.id(id.index) == Some(id)
    }

    pub(crate) fn after(&self, index: Slot) -> &[Entry] {
        &self.entries[self.count_through(index)..]
    }

    /// Returns the first stored index whose term is at least `term`.
    pub(crate) fn start_of(&self, term: Epoch) -> Slot {
        Slot(self.base.index.0 + 1 + self.entries.partition_point(|entry| entry.term < term) as u64)
    }

    pub(crate) fn push(&mut self, entry: Entry) {
        self.entries.push(entry);
    }

    pub(crate) fn keep_through(&mut self, index: Slot) {
        self.entries.truncate(self.count_through(index));
    }

    /// Discards the entries up to `base`, or all entries if the log does not contain `base`.
    pub(crate) fn compact(&mut self, base: LogId) {
        self.entries = if self.contains(base) { self.after(base.index).to_vec() } else { vec![] };
        self.base = base;
    }
}
