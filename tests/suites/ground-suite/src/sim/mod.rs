//! Tests of the test framework itself: every kind of failure must be reported as that kind.
//! `TestCarelessCode`, which shows that careless code replays too, comes with the simulator and is
//! available in every suite.

mod bounded;
mod fixtures;

use simulator::Case;

/// Returns fixtures that fail on purpose, and bounded scenarios that faults can make fail.
pub(crate) fn cases() -> Vec<Case> {
    [fixtures::CASES, bounded::CASES, &[bounded::saved()]].concat()
}
