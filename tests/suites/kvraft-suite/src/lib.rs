//! Lab 3: harness, the 23 official tests, extra tests, and scenarios.
//!
//! To write your own test, use these items. The page *A test of your own* has an example.
//!
//! * [`Config`] is the harness. It starts, crashes and partitions the servers of the key/value
//!   service. [`Harness`] does the same for any other service on Raft that implements
//!   [`interface::Server`].
//! * [`Client`] is a clerk whose calls the tests can record: `get`, `put`, `append` and `check`.
//! * [`GenericTest`] is the body of most official tests. Clients work while the configured faults
//!   happen.
//! * [`text_to_append`] builds the text that clients append, and [`check_appends`] checks that all
//!   of it is present.
//!
//! This crate must not depend on how Raft or the service is built. Everything that it needs from a
//! solution is in [`interface`]. Start reading at `generic.rs`, the body of most tests.

#![warn(clippy::disallowed_methods)]

mod bounded;
mod client;
mod compat;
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

pub use client::{Client, check_appends, text_to_append};
#[doc(hidden)]
pub use compat::*;
pub use config::{Config, Harness};
pub use generic::{ELECTION_TIMEOUT, GenericTest};

use simulator::Case;

/// The tests of Lab 3, in the course's order.
pub fn cases() -> Vec<Case> {
    let official = [part_3a::CASES, part_3b::CASES].concat();
    let ours = [&extra::cases(), bounded::CASES, play::CASES].concat();
    [
        &official,
        &ours,
        inside::REDIS_CLIENT_CASES,
        &inside::cases(),
        fixtures::CASES,
        fixtures_slow::CASES,
    ]
    .concat()
}
