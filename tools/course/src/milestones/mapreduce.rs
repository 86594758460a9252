//! The milestones of the lab whose solution is the crate `mapreduce`.

use super::{Check, Milestone};

pub(crate) const SPRING_2022: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];

pub(crate) const SPRING_2026: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];
