//! What the checker found.
use std::collections::HashSet;
use std::fmt;
use std::time::Duration;

use super::search::LINEARIZATIONS_MAX;

/// How long to search. All limits count over all parts of a history together; the first to be
/// reached ends the check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// The maximum number of explored states (distinct pairs of linearized operations and model
    /// state). If this is the only limit, the verdict does not depend on the machine.
    pub states: u64,
    /// The memory for explored states, in bytes. Each takes 100 to 250 bytes in the key/value
    /// model. The history and the structures built from it once are not counted. This limit does
    /// not depend on the machine either.
    pub memory: usize,
    /// The wall time. This is a safety net, and whether it is reached depends on the machine.
    pub wall: Duration,
}

impl Default for Budget {
    /// A generous budget of four million states, 400 MB and one minute. An official test's history
    /// needs hardly any of it.
    fn default() -> Self {
        Self { states: 4_000_000, memory: 400 << 20, wall: Duration::from_secs(60) }
    }
}

/// Whether a history, or one part of it, is linearizable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// An order was found.
    Ok,
    /// No order exists.
    Illegal,
    /// The search ended without a result. This never counts as a pass.
    Unknown,
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ok => "ok",
            Self::Illegal => "illegal",
            Self::Unknown => "unknown",
        })
    }
}

/// The limit that ended a search early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// The limit on explored states, [`Budget::states`].
    States,
    /// The limit on memory, [`Budget::memory`].
    Memory,
    /// The limit on wall time, [`Budget::wall`].
    Wall,
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::States => "the limit on explored states is reached",
            Self::Memory => "the memory limit is reached",
            Self::Wall => "the time limit is reached",
        })
    }
}

/// The verdict on a history, with its reasons.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// Illegal if any part of the history is illegal. Otherwise Unknown if any part is undecided,
    /// and Ok if all parts are linearizable.
    pub verdict: Verdict,
    /// One report for every part, sorted by key.
    pub parts: Vec<PartReport>,
    /// Explored states, all parts together.
    pub states_explored: u64,
    /// Why the verdict is Unknown, if it is.
    pub stopped_by: Option<Limit>,
}

impl Report {
    /// Returns the part that made the history illegal.
    pub fn illegal_part(&self) -> Option<&PartReport> {
        self.parts.iter().find(|part| part.verdict == Verdict::Illegal)
    }

    /// Returns the index in the history of the first operation that cannot be linearized, if the
    /// history is illegal.
    pub fn first_bad(&self) -> Option<usize> {
        self.illegal_part().and_then(|part| part.first_bad)
    }
}

/// The verdict on one part. All operations are named by their index in the history given to
/// [`check`](super::check()).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartReport {
    /// The part's key; `None` if the model does not partition.
    pub key: Option<String>,
    /// The part's operations, in call order.
    pub operations: Vec<usize>,
    /// The part's verdict. It is also Unknown if the part was still being searched when another
    /// turned out to be illegal.
    pub verdict: Verdict,
    /// Explored states of this part.
    pub states_explored: u64,
    /// If the verdict is Ok, the legal order that was found. Otherwise, the longest partial order
    /// that explains every answer received before [`first_bad`](Self::first_bad) returned. Pending
    /// operations that need not have happened are omitted.
    pub best: Vec<usize>,
    /// The longest legal sequences of operations that the search found, longest first. A sequence
    /// may contain only some of the operations. For each operation, the list has the longest
    /// sequence that contains that operation. No sequence is listed twice, and the list has at most
    /// [`LINEARIZATIONS_MAX`](super::search::LINEARIZATIONS_MAX) sequences.
    ///
    /// If the verdict is Ok, the list has only the order of the whole part. If no search was
    /// needed, the list has only [`best`](Self::best), and [`explain`](super::explain()) can look
    /// for more sequences.
    pub linearizations: Vec<Vec<usize>>,
    /// The first operation that cannot be linearized. Every answer received before it returned can
    /// be explained, but its own answer cannot. This is set if the verdict is Illegal, unless the
    /// budget ran out before the operation was found.
    pub first_bad: Option<usize>,
}

impl PartReport {
    /// Creates the report for an undecided part from its key and its operations in call order.
    pub(super) fn new_undecided(key: Option<&str>, operations: &[u32]) -> Self {
        Self {
            key: key.map(str::to_owned),
            operations: operations.iter().map(|&index| index as usize).collect(),
            verdict: Verdict::Unknown,
            states_explored: 0,
            best: Vec::new(),
            linearizations: Vec::new(),
            first_bad: None,
        }
    }

    /// Sets `bad` as the first operation that cannot be linearized, and `best` as the longest known
    /// order that explains all earlier answers. Adds `best` to `linearizations`, and keeps only the
    /// orders that are still the longest for at least one of their operations.
    pub(super) fn set_first_bad(&mut self, bad: usize, best: Vec<usize>) {
        let mut orders = std::mem::take(&mut self.linearizations);
        orders.push(best.clone());
        orders.sort_by(|a, b| b.len().cmp(&a.len()).then_with(|| a.cmp(b)));
        orders.dedup();
        let mut covered = HashSet::new();
        orders.retain(|order| order.iter().filter(|&&index| covered.insert(index)).count() > 0);
        orders.truncate(LINEARIZATIONS_MAX);
        (self.first_bad, self.best, self.linearizations) = (Some(bad), best, orders);
    }
}
