//! The course's tests. Their steps, parameters and limits must never change.

pub(crate) mod generic;
mod part_3a;
mod part_3b;

use simulator::Case;

pub(crate) fn cases() -> Vec<Case> {
    [part_3a::CASES, part_3b::CASES].concat()
}
