//! Says where an impossible value may have come from, by comparing it with all attempts to write.

use std::hash::{BuildHasher, RandomState};

use super::{
    json::Json,
    lines::{HistoryLine, Outcome},
};

/// A hash of a key and a value. The values themselves would double the memory use.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct ValueHash(u64);

/// An operation that tried to write a value, whatever its outcome.
struct WriteAttempt {
    value: ValueHash,
    line: usize,
    call: u64,
    has_failed: bool,
}

/// What the history shows about the origin of a value that an operation has found.
#[derive(Clone, Copy)]
pub(crate) enum Origin {
    /// No operation tried to write the value to this key.
    NeverWritten,
    /// All earlier attempts to write it have failed. The last of them is in this line.
    FailedWrite { line: usize },
}

/// The attempts to write in a history.
#[derive(Default)]
pub(crate) struct WriteAttempts {
    hasher: RandomState,
    attempts: Vec<WriteAttempt>,
}

impl WriteAttempts {
    /// Records the operation in `line` if it tries to write a value.
    pub(crate) fn record(&mut self, line: &HistoryLine, outcome: Outcome) {
        let value = match (line.canonical_op_name(), &line.value) {
            ("write", Some(value)) => Some(value),
            ("cas", Some(values)) => values.as_pair().map(|[_, new]| new),
            _ => None,
        };
        let attempt = value.map(|value| WriteAttempt {
            value: self.hash(&line.key, value),
            line: line.number,
            call: line.call,
            has_failed: matches!(outcome, Outcome::NotDone { .. }),
        });
        self.attempts.extend(attempt);
    }

    /// Returns the value that a successful read or compare-and-set has found, unless it is the
    /// `initial` value, which needs no write.
    pub(crate) fn value_found_by(&self, line: &HistoryLine, initial: &Json) -> Option<ValueHash> {
        let value = match (line.canonical_op_name(), line.outcome) {
            ("read", Outcome::Done) => line.returned_value(),
            ("cas", Outcome::Done) => &line.value.as_ref()?.as_pair()?[0],
            _ => return None,
        };
        (value != initial).then(|| self.hash(&line.key, value))
    }

    /// Returns the origin of a value that was found by an operation that returned at `returned`.
    /// Returns `None` if a write may have succeeded, or if all writes were called later.
    pub(crate) fn origin(&self, value: ValueHash, returned: u64) -> Option<Origin> {
        let all = self.attempts.iter().filter(|attempt| attempt.value == value);
        if all.clone().next().is_none() {
            return Some(Origin::NeverWritten);
        }
        let mut earlier = all.filter(|attempt| attempt.call <= returned);
        let line = earlier.clone().max_by_key(|attempt| attempt.call)?.line;
        earlier.all(|attempt| attempt.has_failed).then_some(Origin::FailedWrite { line })
    }

    fn hash(&self, key: &str, value: &Json) -> ValueHash {
        ValueHash(self.hasher.hash_one((key, value)))
    }
}
