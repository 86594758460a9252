//! Lab 4A: harness, the two official tests, and extra tests.
//!
//! * [`Harness`], or `Config` in a test, starts, crashes and partitions the controller's servers.
//! * [`Client`] is a clerk. [`group`] and its siblings build the arguments of its joins.
//! * [`check_groups_and_balance`] and the related functions check a configuration as the course's
//!   tests do. [`Harness::check_config_history`] compares the configurations of all servers.
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It calls a
//! solution through [`Adapter`], which the crate `shardctrler-suite` implements. Start reading at
//! `basic.rs`, and continue with `checks.rs`.

#![warn(clippy::disallowed_methods)]

mod basic;
mod bounded;
mod checks;
mod client;
pub mod common;
mod compat;
mod config;
mod extra;
mod fixtures;
mod multi;
mod play;
mod solution;

pub use checks::{check_groups_and_balance, check_same_config, check_servers};
pub use client::{Client, Groups, group, group_with_gid_prefixed_servers};
#[doc(hidden)]
pub use compat::*;
pub use config::{Harness, start_server};
pub use extra::{check_balanced_with_fewest_moves, make_random_change};
pub use solution::{
    Adapter, Answer, Clerk, RegisteredSolution, RunningServers, Solution, register,
};

use simulator::Case;

/// Returns the tests of Lab 4A, in the course's order. They run on the solution that was passed to
/// [`register`].
pub fn cases() -> Vec<Case> {
    [basic::CASES, multi::CASES, &extra::cases(), bounded::CASES, play::CASES, fixtures::CASES]
        .concat()
}
