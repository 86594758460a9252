//! Lab 4 of Spring 2026: the 8 official tests of `rsm` and the 22 of the replicated service.
//!
//! [`Group`] starts, crashes and partitions the servers of one Raft group. The suite of Lab 5 uses
//! it too. Clients, histories and statistics come from `kvsrv1_suite`.
//!
//! This crate uses only the interface of the blank solution. Start reading at `rsm_tests.rs`.

#![warn(clippy::disallowed_methods)]

mod counter;
mod directed;
mod extra;
mod group;
mod interface;
mod leader_checks;
mod rsm_tests;
mod service;
mod service_tests;

pub use counter::Counter;
pub use group::{Group, Server};

/// Returns the tests of Lab 4, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    [rsm_tests::CASES, service_tests::CASES, directed::CASES, &extra::cases()].concat()
}
