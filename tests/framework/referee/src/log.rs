//! The entries that a server's log is certain to contain, judging by what it has accepted and sent.

use crate::messages::{Entry, LogPosition};

/// The known part of a server's log, as the terms of consecutive entries. Entries that may have
/// changed are dropped, so every entry here is certainly in the real log.
#[derive(Debug, Default)]
pub(crate) struct KnownLog {
    /// The index of the first entry in `terms`.
    first: i64,
    terms: Vec<u64>,
    /// The last index that the server has acknowledged. Its storage must contain the log up to
    /// there.
    stored: i64,
    /// The latest term whose leader may have changed the log.
    pub(crate) by: u64,
    /// How many times entries may have been removed from the log. An unchanged count proves that no
    /// known entry was lost in between.
    pub(crate) cuts: u64,
    /// The incarnation in which the server last acknowledged entries.
    pub(crate) incarnation: u64,
    /// Whether a snapshot that matches the log has arrived since the server last acknowledged
    /// entries.
    pub(crate) has_snapshot: bool,
}

impl KnownLog {
    /// Returns the last entry that the log certainly contains.
    pub(crate) fn last_known_entry(&self) -> Option<LogPosition> {
        let term = *self.terms.last()?;
        Some(LogPosition { term, index: self.index_after_last() - 1 })
    }

    /// Returns the index after the last known entry.
    fn index_after_last(&self) -> i64 {
        self.first + self.terms.len() as i64
    }

    /// Returns the term of an entry, if it is known.
    pub(crate) fn term(&self, index: i64) -> Option<u64> {
        self.terms.get(usize::try_from(index.checked_sub(self.first)?).ok()?).copied()
    }

    /// Returns the index and term of the first known entry that conflicts with `prev` or `entries`.
    pub(crate) fn first_conflict(
        &self,
        prev: LogPosition,
        entries: &[Entry],
    ) -> Option<LogPosition> {
        let terms = std::iter::once(prev.term).chain(entries.iter().map(|entry| entry.term));
        let skipped = (self.first - prev.index).max(0);
        let mut both = (prev.index..self.index_after_last()).zip(terms).skip(skipped as usize);
        both.find_map(|(index, theirs)| {
            let term = self.term(index)?;
            (term != theirs).then_some(LogPosition { term, index })
        })
    }

    /// Returns whether a request with `prev` and `entries` ends before the first known entry. If
    /// so, the referee cannot tell whether the request conflicts with the log and so removes all
    /// known entries.
    pub(crate) fn request_ends_before_known_entries(
        &self,
        prev: LogPosition,
        entries: &[Entry],
    ) -> bool {
        prev.index + (entries.len() as i64) < self.first
    }

    /// Forgets the entries from this index on.
    pub(crate) fn truncate_from(&mut self, from: i64) {
        if from < self.index_after_last() {
            self.terms.truncate((from - self.first).max(0) as usize);
            self.stored = self.stored.min(from - 1);
            self.cuts += 1;
        }
    }

    /// Records that the log contains these entries. The caller has already cut any conflicting
    /// entries.
    pub(crate) fn record_entries(&mut self, prev: LogPosition, entries: &[Entry]) {
        if self.terms.is_empty() || !(self.first..=self.index_after_last()).contains(&prev.index) {
            (self.first, self.stored) = (prev.index, prev.index - 1);
            self.terms.clear();
        }
        if prev.index == self.index_after_last() {
            self.terms.push(prev.term);
        }
        let known = usize::try_from(self.index_after_last() - prev.index - 1).unwrap_or(0);
        self.terms.extend(entries.iter().skip(known).map(|entry| entry.term));
    }

    /// Records that the server has acknowledged its log up to `index` in this incarnation.
    pub(crate) fn record_acknowledgement(&mut self, index: i64, incarnation: u64) {
        self.stored = self.stored.max(index);
        (self.incarnation, self.has_snapshot) = (incarnation, false);
    }

    /// Returns whether the server has acknowledged this entry.
    pub(crate) fn is_acknowledged(&self, index: i64) -> bool {
        index <= self.stored
    }

    /// Records that the log ends with `last`.
    pub(crate) fn record_last_entry(&mut self, last: LogPosition) {
        let from = self.first_conflict(last, &[]).map_or(last.index + 1, |conflict| conflict.index);
        self.truncate_from(from);
        self.record_entries(last, &[]);
    }

    /// Forgets all entries.
    pub(crate) fn forget_entries(&mut self) {
        self.truncate_from(self.first);
    }

    /// Forgets all entries and stops tracking the log for good.
    pub(crate) fn stop_tracking(&mut self) {
        self.forget_entries();
        self.by = u64::MAX;
    }

    /// Keeps only the entries that were certainly stored before the crash.
    pub(crate) fn drop_unacknowledged_entries(&mut self) {
        self.truncate_from(self.stored + 1);
    }
}
