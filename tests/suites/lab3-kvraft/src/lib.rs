//! Lab 3: harness, the 23 official tests, extra tests, and scenarios.
//!
//! For a test of one's own (the page *A test of your own* has an example):
//!
//! * [`Config`] is the harness: servers of the key/value service, crashes and partitions. [`Harness`] is the same for any other service on Raft that
//!   has an [`interface::Server`].
//! * [`Client`] is a clerk that the tests can follow: `get`, `put`, `append` and `check`.
//! * [`Generic`] is what most official tests consist of: clients at work, with what its flags say happening meanwhile.
//! * [`element`] and [`check_appends`] are what clients append, and whether all of it is there.
//!
//! This crate must not know how Raft agrees, nor how the service is built: all that it needs of a solution is in [`interface`]. Start reading
//! at `generic.rs`: the body of most tests.

#![warn(clippy::disallowed_methods)]

mod bounded;
mod client;
mod config;
mod extra;
mod fixtures;
mod fixtures_slow;
mod generic;
mod inside;
pub mod interface;
mod part_3a;
mod part_3b;
mod play;
mod quiet;

pub use client::{Client, check_appends, element};
pub use config::{Config, Harness};
pub use generic::{ELECTION_TIMEOUT, Generic};

use simulator::Case;

/// The tests of Lab 3, in the course's order.
pub fn cases() -> Vec<Case> {
    let official = [part_3a::CASES, part_3b::CASES].concat();
    let ours = [&extra::cases(), bounded::CASES, play::CASES].concat();
    [&official, &ours, inside::REDIS, inside::CASES, fixtures::CASES, fixtures_slow::CASES].concat()
}
