//! Lab 4B: harness, the 13 official tests, and extra tests.
//!
//! * [`Config`] has a controller and groups that join, leave, crash and settle.
//!   The course's tests have three groups, and [`Settings::with_groups`] takes any other number.
//! * [`ScriptedController`] replaces the controller with a list of configurations.
//! * [`Client`] is a clerk, and [`ExpectedValues`] holds the expected values of a test's keys.
//!   [`AppenderSettings`] and [`RandomOpClients`] run background clients while shards move.
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It calls a
//! solution through [`Adapter`], which the crate `shardkv-suite` implements. It moves shards
//! through the controller and observes them from outside. Start reading at `official/part_4b.rs`,
//! and continue with `harness/group.rs`.

#![warn(clippy::disallowed_methods)]

mod extra;
mod fixtures;
mod harness;
mod official;
mod scenarios;

pub use extra::LARGE_SHARD_CASES;
pub use harness::*;

use std::time::Duration;

use simulator::Case;

/// Returns the tests of Lab 4B, in the course's order. They run on the solution that was passed to
/// [`register`], and on the controller that was passed to [`shardctrler_tests::register`].
pub fn cases() -> Vec<Case> {
    [&official::cases(), &extra::cases(), &scenarios::cases(), fixtures::CASES].concat()
}

const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}
