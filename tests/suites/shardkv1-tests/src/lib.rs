//! Lab 5 of Spring 2026: the 23 official tests of the sharded service, and extra tests.
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It calls a
//! solution through [`Adapter`], which the crate `shardkv1-suite` implements. Start reading at
//! `harness/mod.rs`, then `official/part_5a.rs`.

#![warn(clippy::disallowed_methods)]

mod extra;
mod harness;
mod official;

pub use harness::{
    shardcfg::{Gid, SHARDS, ShardConfig},
    solution::{Adapter, MakeEnd, SolutionController, register},
};

/// Returns the tests of Lab 5, in the course's order. They run on the solutions that were passed to
/// [`register`] and [`kvsrv1_tests::register`].
pub fn cases() -> Vec<simulator::Case> {
    [official::cases(), extra::cases()].concat()
}
