//! The course's tests. Their steps, parameters and limits must never change.

mod part_4a_basic;
mod part_4a_multi;

use simulator::Case;

pub(crate) fn cases() -> Vec<Case> {
    [part_4a_basic::CASES, part_4a_multi::CASES].concat()
}
