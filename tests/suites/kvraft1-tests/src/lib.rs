//! Lab 4 of Spring 2026: the 8 official tests of `rsm` and the 22 of the replicated service.
//!
//! [`Group`] starts, crashes and partitions the servers of one Raft group. The tests of Lab 5 use
//! it too. Clients, histories and statistics come from `kvsrv1_tests`.
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It calls a
//! solution through [`Adapter`], which the crate `kvraft1-suite` implements. Start reading at
//! `rsm_tests.rs`.

#![warn(clippy::disallowed_methods)]

mod counter;
mod directed;
mod extra;
mod group;
mod leader_checks;
mod rsm_tests;
mod service;
mod service_tests;
mod solution;

pub use counter::{Command, Counter};
pub use group::{Boot, Group, Server, StartArgs};
pub use solution::{Adapter, register};

/// Returns the tests of Lab 4, in the course's order. They run on the solution that was passed to
/// [`register`].
pub fn cases() -> Vec<simulator::Case> {
    [rsm_tests::CASES, service_tests::CASES, directed::CASES, &extra::cases()].concat()
}
