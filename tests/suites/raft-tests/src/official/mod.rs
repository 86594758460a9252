//! The course's tests. Their steps, parameters and limits must never change.

mod part_2a;
mod part_2b;
mod part_2c;
pub(crate) mod part_2d;
pub(crate) mod spring_2026;

use simulator::Case;

pub(crate) fn cases() -> Vec<Case> {
    [part_2a::CASES, part_2b::CASES, part_2c::CASES, part_2d::CASES, spring_2026::CASES].concat()
}
