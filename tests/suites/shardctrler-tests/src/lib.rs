//! Lab 4A: harness, the two official tests, and extra tests.
//!
//! * [`Config`] runs the controller's servers on the harness of Lab 3.
//! * [`Client`] is a clerk. [`group`] and its siblings build the arguments of its joins.
//! * [`check_groups_and_balance`] and the related functions check a configuration as the course's
//!   tests do. [`Config::check_config_history`] compares the configurations of all servers.
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It calls a
//! solution through [`Adapter`], which the crate `shardctrler-suite` implements. Start reading at
//! `official/part_4a_basic.rs`, and continue with `harness/checks.rs`.

#![warn(clippy::disallowed_methods)]

mod extra;
mod fixtures;
mod harness;
mod official;
mod scenarios;

pub use extra::{check_balanced_with_fewest_moves, make_random_change};
pub use harness::*;

use simulator::Case;

/// Returns the tests of Lab 4A, in the course's order. They run on the solution that was passed to
/// [`register`].
pub fn cases() -> Vec<Case> {
    [&official::cases(), &extra::cases(), &scenarios::cases(), fixtures::CASES].concat()
}
