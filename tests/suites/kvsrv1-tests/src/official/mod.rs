//! The course's tests. Their steps, parameters and limits must never change.

pub(crate) mod part_kvsrv1;
pub(crate) mod part_lock1;

use simulator::Case;

pub(crate) fn cases() -> Vec<Case> {
    [part_kvsrv1::CASES, part_lock1::CASES].concat()
}
