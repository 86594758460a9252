//! Tests of the test framework itself: every way to fail is reported as what it is. That careless code replays, every suite can show:
//! `TestCarelessCode` comes with the simulator.

mod bounded;
mod fixtures;

use simulator::Case;

/// Fixtures that fail on purpose, and bounded scenarios that can be made to.
pub(crate) fn cases() -> Vec<Case> {
    [fixtures::CASES, bounded::CASES, &[bounded::saved()]].concat()
}
