//! The milestones into which each step is divided, for `make next`.
//!
//! A milestone prescribes behaviour and never design. Its check must fail on blank code, and must
//! pass with every correct solution that has only the work of this and the earlier milestones.
//! Milestones have no effect on official verdicts or on points.

pub(crate) mod kvraft;
pub(crate) mod kvraft1;
pub(crate) mod kvsrv1;
pub(crate) mod mapreduce;
pub(crate) mod raft;
pub(crate) mod shardctrler;
pub(crate) mod shardkv;
pub(crate) mod shardkv1;

/// A task of about an hour, with a check that shows whether it is done.
#[derive(Debug, PartialEq, Eq)]
pub struct Milestone {
    /// What works once the milestone is reached, such as `A server asks for votes`.
    pub title: &'static str,
    /// What the learner adds, in up to three sentences.
    pub task: &'static str,
    /// The anchor of the section on the step's page that explains the milestone.
    pub section: &'static str,
    /// The tests that must pass.
    pub check: Check,
}

/// The tests that decide whether a milestone is reached.
#[derive(Debug, PartialEq, Eq)]
pub enum Check {
    /// These official or extra tests of the step's parts. A name may omit the step's name at its
    /// end, so that `TestReElection` serves every edition.
    Tests(&'static [&'static str]),
    /// All tests that count towards the step's result. This is the last check of every step.
    Official,
}
