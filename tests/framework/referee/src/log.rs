//! What a server's log certainly holds, by what it has accepted and sent.

use crate::messages::{Entry, Place};

/// The part of a log that is known: terms of neighbouring entries. Whatever may have changed is forgotten, so all of it is true at any time.
#[derive(Debug, Default)]
pub(crate) struct Log {
    /// Index of the first term.
    first: i64,
    terms: Vec<u64>,
    /// The last index that it has acknowledged: up to there its storage has the log.
    stored: i64,
    /// The latest term whose leader may have changed anything.
    pub(crate) by: u64,
    /// How often something may have been taken away.
    pub(crate) cuts: u64,
    /// In which of its server's incarnations it was acknowledged last.
    pub(crate) incarnation: u64,
    /// A snapshot that agrees with it has come since then.
    pub(crate) has_snapshot: bool,
}

impl Log {
    /// The last entry that it certainly has.
    pub(crate) fn last(&self) -> Option<Place> {
        let term = *self.terms.last()?;
        Some(Place { term, index: self.end() - 1 })
    }

    /// The index behind that.
    fn end(&self) -> i64 {
        self.first + self.terms.len() as i64
    }

    /// The term of an entry, if that is known.
    pub(crate) fn term(&self, index: i64) -> Option<u64> {
        self.terms.get(usize::try_from(index.checked_sub(self.first)?).ok()?).copied()
    }

    /// The first of these entries in whose place it has another one: its index, and the term there.
    pub(crate) fn conflict(&self, prev: Place, entries: &[Entry]) -> Option<Place> {
        let terms = std::iter::once(prev.term).chain(entries.iter().map(|entry| entry.term));
        let skipped = (self.first - prev.index).max(0);
        let mut both = (prev.index..self.end()).zip(terms).skip(skipped as usize);
        both.find_map(|(index, theirs)| {
            let term = self.term(index)?;
            (term != theirs).then_some(Place { term, index })
        })
    }

    /// These entries end before the part that is known: whether one of them conflicts, and takes all of it away, nobody can say.
    pub(crate) fn is_beyond(&self, prev: Place, entries: &[Entry]) -> bool {
        prev.index + (entries.len() as i64) < self.first
    }

    /// From this index on, nothing is certain any more.
    pub(crate) fn cut(&mut self, from: i64) {
        if from < self.end() {
            self.terms.truncate((from - self.first).max(0) as usize);
            self.stored = self.stored.min(from - 1);
            self.cuts += 1;
        }
    }

    /// It has these entries, and nothing in their place.
    pub(crate) fn has(&mut self, prev: Place, entries: &[Entry]) {
        if self.terms.is_empty() || !(self.first..=self.end()).contains(&prev.index) {
            (self.first, self.stored) = (prev.index, prev.index - 1);
            self.terms.clear();
        }
        if prev.index == self.end() {
            self.terms.push(prev.term);
        }
        let known = usize::try_from(self.end() - prev.index - 1).unwrap_or(0);
        self.terms.extend(entries.iter().skip(known).map(|entry| entry.term));
    }

    /// It has acknowledged its log up to there, in this incarnation.
    pub(crate) fn acknowledged(&mut self, index: i64, incarnation: u64) {
        self.stored = self.stored.max(index);
        (self.incarnation, self.has_snapshot) = (incarnation, false);
    }

    /// Whether it has acknowledged this entry.
    pub(crate) fn is_acknowledged(&self, index: i64) -> bool {
        index <= self.stored
    }

    /// This is its last entry.
    pub(crate) fn ends(&mut self, last: Place) {
        let from = self.conflict(last, &[]).map_or(last.index + 1, |conflict| conflict.index);
        self.cut(from);
        self.has(last, &[]);
    }

    /// Nothing about it is certain any more.
    pub(crate) fn forget(&mut self) {
        self.cut(self.first);
    }

    /// Nothing about it is certain, now or later.
    pub(crate) fn is_lost(&mut self) {
        self.forget();
        self.by = u64::MAX;
    }

    /// It starts again with what it has stored for certain.
    pub(crate) fn crashed(&mut self) {
        self.cut(self.stored + 1);
    }
}
