//! Lab 4B: harness, the 13 official tests, and extra tests.
//!
//! To write your own test, use these types. The page *A test of your own* has an example.
//!
//! * [`Config`] is the harness, with a controller and groups that join, leave, crash and settle.
//!   The course's tests have three groups, and [`Config::with_groups`] takes any other number.
//! * [`ScriptedController`] replaces the controller with a list of configurations.
//! * [`Client`] is a clerk, and [`ExpectedValues`] holds the expected values of a test's keys.
//!   [`AppenderSettings`] and [`RandomOpClients`] run background clients while shards move.
//!
//! This crate must not depend on how shards are transferred. It moves them through the controller
//! and observes from outside. Everything that it needs from a solution is in [`interface`], and the
//! optional inspection methods are in `views.rs`. Start reading at `basic.rs`, and continue with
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
#[cfg(feature = "inside")]
mod controller_protocol;
mod extra;
mod fixtures;
mod group;
pub mod interface;
mod play;
mod random_ops;
mod script;
mod shard_observer;
#[cfg(not(feature = "inside"))]
mod unknown_protocol;
mod unreliable;
mod views;

pub use appenders::{AppenderSettings, Appenders};
pub use client::{Client, ExpectedValues, join_first_group_and_put_ten_keys};
#[doc(hidden)]
pub use compat::*;
pub use config::Config;
pub use group::{Group, SERVERS_PER_GROUP};
pub use random_ops::RandomOpClients;
pub use script::ScriptedController;

use std::time::Duration;

use simulator::Case;

#[cfg(not(feature = "inside"))]
use unknown_protocol as controller_protocol;

/// The tests of Lab 4B, in the course's order.
pub fn cases() -> Vec<Case> {
    let official = [basic::CASES, concurrent::CASES, unreliable::CASES, challenge::CASES];
    [&official.concat(), &extra::cases(), bounded::CASES, play::CASES, fixtures::CASES].concat()
}

const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}
