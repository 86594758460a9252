//! What the checker found.
use std::collections::HashSet;
use std::fmt;
use std::time::Duration;

use super::search::LINEARIZATIONS_MAX;

/// How long to search. All limits count over all parts of a history together; the first to be reached ends the check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// Explored states (distinct pairs of placed operations and model state). A verdict under this limit alone does not depend on
    /// the machine.
    pub states: u64,
    /// What the explored states may take, in bytes: 100 to 250 each for the key/value model. The history and what is made of
    /// it once come on top. Does not depend on the machine either.
    pub memory: usize,
    /// Wall time. A safety net: whether it is reached depends on the machine.
    pub wall: Duration,
}

impl Default for Budget {
    /// Generous: four million states, 400 MB or a minute. An official test's history needs hardly any.
    fn default() -> Self {
        Self { states: 4_000_000, memory: 400 << 20, wall: Duration::from_secs(60) }
    }
}

/// The answer, for a part or for the whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// An order was found.
    Ok,
    /// No order exists.
    Illegal,
    /// The search ended before it knew. Never a pass.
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

/// What ended a search before it knew.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// [`Budget::states`].
    States,
    /// [`Budget::memory`].
    Memory,
    /// [`Budget::wall`].
    Wall,
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::States => "the limit of explored states is reached",
            Self::Memory => "the limit of memory is reached",
            Self::Wall => "the time is over",
        })
    }
}

/// The verdict on a history, with its reasons.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// Illegal if any part is; else Unknown if any part is; else Ok.
    pub verdict: Verdict,
    /// One report for every part, sorted by key.
    pub parts: Vec<PartReport>,
    /// Explored states, all parts together.
    pub states_explored: u64,
    /// Why the verdict is Unknown, if it is.
    pub stopped_by: Option<Limit>,
}

impl Report {
    /// The part that made the history illegal.
    pub fn illegal_part(&self) -> Option<&PartReport> {
        self.parts.iter().find(|part| part.verdict == Verdict::Illegal)
    }

    /// The first operation that cannot be placed (an index into the history), if the history is illegal.
    pub fn first_bad(&self) -> Option<usize> {
        self.illegal_part().and_then(|part| part.first_bad)
    }
}

/// The verdict on one part. All operations are named by their index in the history given to [`check`](super::check()).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartReport {
    /// The part's key; `None` if the model does not partition.
    pub key: Option<String>,
    /// The part's operations, by call.
    pub operations: Vec<usize>,
    /// Unknown also for a part that was still under way when another one turned out illegal.
    pub verdict: Verdict,
    /// Explored states of this part.
    pub states_explored: u64,
    /// The order found if the verdict is Ok; else the longest of the orders that explain all that was seen before
    /// [`first_bad`](Self::first_bad) returned. Pending operations that need not have happened are absent.
    pub best: Vec<usize>,
    /// Maximal partial orders, longest first: for every operation the longest one found that contains it, without doubles (at most
    /// [`LINEARIZATIONS_MAX`](super::search::LINEARIZATIONS_MAX)). If the verdict is Ok, only the full order; if it did not
    /// take a search, only the best one: [`explain`](super::explain()) looks for more.
    pub linearizations: Vec<Vec<usize>>,
    /// The first operation that cannot be placed: all that was seen before it returned can be explained, its own
    /// answer cannot. Set if the verdict is Illegal, unless the budget was spent before it was found.
    pub first_bad: Option<usize>,
}

impl PartReport {
    /// The report on a part about which nothing is known: its key, and its operations by call.
    pub(super) fn unknown(key: Option<&str>, operations: &[u32]) -> Self {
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

    /// Names the first operation that fits nowhere, and the longest order known of what was seen before. Of the maximal orders those remain
    /// that are, with this one added, still the longest for one of their operations.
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
