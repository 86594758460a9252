//! Lab 4B: harness, the 13 official tests, and extra tests.
//!
//! * [`Harness`], or `Config` in a test, has a controller and groups that join, leave, crash and settle.
//!   The course's tests have three groups, and [`Harness::with_groups`] takes any other number.
//! * [`Script`] replaces the controller with a list of configurations.
//! * [`Client`] is a clerk, and [`ExpectedValues`] holds the expected values of a test's keys.
//!   [`AppenderSettings`] and [`RandomOpClients`] run background clients while shards move.
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It calls a
//! solution through [`Adapter`], which the crate `shardkv-suite` implements. It moves shards through
//! the controller and observes them from outside. Start reading at `basic.rs`, and continue with
//! `group.rs`.

#![warn(clippy::disallowed_methods)]

mod agreement;
mod appenders;
mod basic;
mod bounded;
mod challenge;
mod client;
mod compat;
mod concurrent;
mod config;
mod config_extra;
mod extra;
mod fixtures;
mod group;
mod play;
mod random_ops;
mod script;
mod shard_observer;
mod solution;
mod unreliable;

pub use appenders::{AppenderSettings, Appenders};
pub use client::{Client, ExpectedValues, join_first_group_and_put_ten_keys};
#[doc(hidden)]
pub use compat::*;
pub use config::Harness;
pub use extra::LARGE_SHARD_CASES;
pub use group::{Group, SERVERS_PER_GROUP};
pub use random_ops::RandomOpClients;
pub use script::Script;
pub use solution::{
    Adapter, Clerk, ConfigurationLookup, ConfigurationOf, MakeEnd, Place, RegisteredSolution,
    Solution, register,
};

use std::time::Duration;

use simulator::Case;

/// Returns the tests of Lab 4B, in the course's order. They run on the [`RegisteredSolution`].
pub fn cases() -> Vec<Case> {
    let official = [basic::CASES, concurrent::CASES, unreliable::CASES, challenge::CASES];
    [&official.concat(), &extra::cases(), bounded::CASES, play::CASES, fixtures::CASES].concat()
}

const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}
