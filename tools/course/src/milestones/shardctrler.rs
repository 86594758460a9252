//! The milestones of the lab whose solution is the crate `shardctrler`.

use super::{Check, Milestone};

pub(crate) const CONFIGURATIONS: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];
