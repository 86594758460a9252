//! The milestones of the lab whose solution is the crate `kvraft1`.

use super::{Check, Milestone};

pub(crate) const STATE_MACHINE: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];

pub(crate) const SERVICE: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];

pub(crate) const SNAPSHOTS: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];
