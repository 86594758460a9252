//! The course's tests. Their steps, parameters and limits must never change.

mod part_4b;

use simulator::Case;

pub(crate) fn cases() -> Vec<Case> {
    part_4b::CASES.to_vec()
}
