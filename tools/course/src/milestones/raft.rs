//! The milestones of the lab whose solution is the crate `raft`.

use super::{Check, Milestone};

pub(crate) const ELECTION: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];

pub(crate) const LOG: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];

pub(crate) const PERSISTENCE: &[Milestone] = &[Milestone {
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
