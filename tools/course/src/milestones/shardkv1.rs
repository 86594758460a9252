//! The milestones of the lab whose solution is the crate `shardkv1`.

use super::{Check, Milestone};

pub(crate) const MOVING_SHARDS: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];

pub(crate) const FAILING_CONTROLLERS: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];

pub(crate) const COMPETING_CONTROLLERS: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];
