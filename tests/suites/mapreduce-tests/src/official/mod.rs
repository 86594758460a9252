//! The course's tests. Their steps, parameters and limits must never change.

mod part_1;
pub(crate) mod spring_2026;

use simulator::Case;

pub(crate) fn cases() -> Vec<Case> {
    [part_1::CASES, spring_2026::CASES].concat()
}
