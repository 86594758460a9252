//! The milestones of the lab whose solution is the crate `shardkv`.

use super::{Check, Milestone};

pub(crate) const MOVING_SHARDS: &[Milestone] = &[Milestone {
    title: "The official tests pass",
    task: "Make the official tests of this part pass.",
    section: "the-official-tests",
    check: Check::Official,
}];
