//! The course's tests. Their steps, parameters and limits must never change.

pub(crate) mod generic;
pub(crate) mod part_4a;
mod part_4b;
mod part_4c;

use simulator::Case;

pub(crate) fn cases() -> Vec<Case> {
    [part_4a::CASES, part_4c::RSM_CASES, part_4b::CASES, part_4c::SERVICE_CASES].concat()
}
