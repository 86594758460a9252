//! Tests of the test framework itself: every kind of failure must be reported as that kind.
//! `TestCarelessCode`, which shows that a seed reproduces a run even if the code takes no care to
//! be deterministic, comes with the simulator and is available in every suite.

mod bounded;
mod fixtures;

use simulator::Case;

/// Returns fixtures that fail on purpose, and short scenarios for `lab explore` that fail under
/// certain faults.
pub(crate) fn cases() -> Vec<Case> {
    [fixtures::CASES, bounded::CASES, &[bounded::case_with_saved_schedule()]].concat()
}
