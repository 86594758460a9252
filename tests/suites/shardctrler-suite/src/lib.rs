//! Lab 4A: harness, the two official tests, and extra tests.
//!
//! To write your own test, use these items. The page *A test of your own* has an example.
//!
//! * [`Config`] is the harness. It starts, crashes and partitions the controller's servers.
//! * [`Client`] is a clerk. [`group`] and [`numbered`] build the arguments of its joins.
//! * [`check_groups_and_balance`] and the related functions check a configuration as the course's
//!   tests do. [`Config::check_config_history`] compares the configurations of all servers.
//!
//! This crate must not depend on how a configuration is computed, only on the properties that it
//! must have. Everything that it needs from a solution is in [`interface`]. Start reading at
//! `basic.rs`, and continue with `checks.rs`.

#![warn(clippy::disallowed_methods)]

mod basic;
mod bounded;
mod checks;
mod client;
mod compat;
mod config;
mod extra;
mod fixtures;
#[cfg(feature = "inside")]
mod inside;
pub mod interface;
mod multi;
mod play;

pub use checks::{check_groups_and_balance, check_same_config, check_servers};
pub use client::{Client, Groups, group, group_with_gid_prefixed_servers};
#[doc(hidden)]
pub use compat::*;
pub use config::{Config, start_server};

use simulator::Case;

/// The tests of Lab 4A, in the course's order.
pub fn cases() -> Vec<Case> {
    [basic::CASES, multi::CASES, &extra::cases(), bounded::CASES, play::CASES, fixtures::CASES]
        .concat()
}
