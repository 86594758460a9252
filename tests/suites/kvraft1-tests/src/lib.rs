//! Lab 4 of Spring 2026: the 8 official tests of `rsm` and the 22 of the replicated service.
//!
//! [`Group`] starts, crashes and partitions the servers of one Raft group. The tests of Lab 5 use
//! it too. Clients, histories and statistics come from `kvsrv1_tests`.
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It calls a
//! solution through [`Adapter`], which the crate `kvraft1-suite` implements. Start reading at
//! `official/part_4a.rs`.

#![warn(clippy::disallowed_methods)]

mod extra;
mod harness;
mod official;
mod scenarios;

pub use harness::{
    counter::{Command, Counter},
    group::{Boot, Group, Server, StartArgs},
    solution::{Adapter, register},
};

/// Returns the tests of Lab 4, in the course's order. They run on the solution that was passed to
/// [`register`].
pub fn cases() -> Vec<simulator::Case> {
    [&official::cases(), &extra::cases(), scenarios::CASES].concat()
}
