//! Lab 4B: harness, the 13 official tests, and extra tests.
//!
//! For a test of one's own (the page *A test of your own* has an example):
//!
//! * [`Config`] is the harness: a controller, and groups that join, leave, crash and settle. The course's tests have three groups;
//!   [`Config::with_groups`] takes another number.
//! * [`Script`] puts a list of configurations in the place of the controller.
//! * [`Client`] is a clerk; [`Values`] are the keys of a test and what they should be; [`Appending`] and [`RandomOps`] are clients that
//!   go on while shards move.
//!
//! This crate must not know how shards are transferred: it moves them through the controller, and looks from outside; all that it needs of a solution
//! is in [`interface`], and what else it would like to see, in `views.rs`. Start reading at `basic.rs`, then `group.rs`.

#![warn(clippy::disallowed_methods)]

mod agreement;
mod appenders;
mod basic;
mod bounded;
mod challenge;
mod client;
mod concurrent;
mod config;
mod config_extra;
mod extra;
mod fixtures;
mod group;
pub mod interface;
#[cfg_attr(not(feature = "inside"), path = "language_unknown.rs")]
mod language;
mod play;
mod random_ops;
mod script;
mod sight;
mod unreliable;
mod views;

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
    [&official.concat(), &extra::cases(), bounded::CASES, play::CASES, fixtures::CASES].concat()
}

const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}
