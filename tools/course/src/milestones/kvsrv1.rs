//! The milestones of the lab whose solution is the crate `kvsrv1`.

use super::{Check, Milestone};

pub(crate) const PUTS: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];

pub(crate) const LOCK: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];
