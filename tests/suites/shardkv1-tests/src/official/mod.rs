//! The course's tests. Their steps, parameters and limits must never change.

pub(crate) mod part_5a;
pub(crate) mod part_5b;
pub(crate) mod part_5c;

use simulator::Case;

pub(crate) fn cases() -> Vec<Case> {
    [part_5a::CASES, part_5b::CASES, part_5c::CASES].concat()
}
