//! Lab 4A: harness, the two official tests, and extra tests.
//!
//! For a test of one's own (the page *A test of your own* has an example):
//!
//! * [`Config`] is the harness: the servers of the controller, crashes, partitions.
//! * [`Client`] is a clerk; [`group`] and [`numbered`] write down what it lets join.
//! * [`check`] and its like ask of a configuration what the course's tests ask; [`Config::same_history`] compares what all servers have.
//!
//! This crate must not know how a configuration is made, only what it must be like; all that it needs of a solution is in [`interface`]. Start
//! reading at `basic.rs`, then `checks.rs`.

#![warn(clippy::disallowed_methods)]

mod basic;
mod bounded;
mod checks;
mod client;
mod config;
mod extra;
mod fixtures;
#[cfg(feature = "inside")]
mod inside;
pub mod interface;
mod multi;
mod play;

pub use checks::{check, check_same_config, check_servers};
pub use client::{Client, Groups, group, numbered};
pub use config::{Config, start_server};

use simulator::Case;

/// The tests of Lab 4A, in the course's order.
pub fn cases() -> Vec<Case> {
    [basic::CASES, multi::CASES, &extra::cases(), bounded::CASES, play::CASES, fixtures::CASES].concat()
}
