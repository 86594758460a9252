//! Lab 4B: harness, the 13 official tests, and extra tests.
//!
//! For a test of one's own (the book's page *A test of your own* has an example):
//!
//! * [`Config`] is the harness: a controller, and groups that join, leave, crash and settle. The course's tests have three groups;
//!   [`Config::with_groups`] takes another number.
//! * [`Script`] puts a list of configurations in the place of the controller.
//! * [`Client`] is a clerk; [`Values`] are the keys of a test and what they should be; [`Appending`] and [`RandomOps`] are clients that
//!   go on while shards move.
//!
//! This crate must not know how shards are handed over: it moves them through the controller, and looks from outside; all that it needs of a solution
//! stands in [`interface`], and what it would like to see besides, in `views.rs`. Start reading at `basic.rs`, then `group.rs`.

#![warn(clippy::disallowed_methods)]

mod agreement;
mod appenders;
mod basic;
mod challenge;
mod client;
mod concurrent;
mod config;
mod fixtures;
mod group;
pub mod interface;
#[cfg_attr(not(feature = "inside"), path = "language_unknown.rs")]
mod language;
mod play;
mod preempted;
mod random_ops;
mod rough;
mod script;
mod scripted;
mod sight;
mod strict;
mod strict_bounds;
mod strict_config;
mod strict_faults;
mod strict_rough;
mod unreliable;
mod views;
mod worlds;

pub use appenders::{Appenders, Appending};
pub use client::{Client, Values, ten_keys};
pub use config::Config;
pub use group::{Group, SERVERS};
pub use random_ops::RandomOps;
pub use script::Script;

use std::time::Duration;

use simulator::Case;

/// The tests of Lab 4B, in the course's order.
pub fn cases() -> Vec<Case> {
    let official = [basic::CASES, concurrent::CASES, unreliable::CASES, challenge::CASES];
    let strict =
        [strict::CASES, strict_faults::CASES, strict_bounds::CASES, scripted::CASES, preempted::CASES];
    let rough = [rough::CASES, strict_rough::CASES, worlds::CASES, play::CASES];
    [official.concat(), strict.concat(), rough.concat(), fixtures::CASES.to_vec()].concat()
}

const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}
