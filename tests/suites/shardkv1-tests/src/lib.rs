//! Lab 5 of Spring 2026: the 23 official tests of the sharded service, and extra tests.
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It calls a
//! solution through [`Adapter`], which the crate `shardkv1-suite` implements. Start reading at
//! `harness.rs`, then `part_5a.rs`.

#![warn(clippy::disallowed_methods)]

mod extra;
mod harness;
mod part_5a;
mod part_5b_5c;
mod shardcfg;
mod solution;

pub use shardcfg::{Gid, SHARDS, ShardConfig};
pub use solution::{Adapter, MakeEnd, SolutionController, register};

/// Returns the tests of Lab 5, in the course's order. They run on the solutions that were passed to
/// [`register`] and [`kvsrv1_tests::register`].
pub fn cases() -> Vec<simulator::Case> {
    [part_5a::CASES, part_5b_5c::CASES, &extra::cases()].concat()
}
