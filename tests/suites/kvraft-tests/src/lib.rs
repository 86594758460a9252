//! Lab 3: harness, the 23 official tests, extra tests, and scenarios.
//!
//! * [`Config`] starts, crashes and partitions the servers of the key/value service, or of any
//!   other service on Raft. The harness of Lab 4A builds on it.
//! * [`Client`] is a clerk whose calls the tests can record: `get`, `put`, `append` and `check`.
//! * [`GenericTest`] is the body of most official tests. Clients work while the configured faults
//!   happen.
//! * [`text_to_append`] builds the text that clients append, and [`check_appends`] checks that all
//!   of it is present.
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It calls a
//! solution through [`Adapter`], which the crate `kvraft-suite` implements. Start reading at
//! `official/generic.rs`, the body of most tests.

#![warn(clippy::disallowed_methods)]

mod extra;
mod fixtures;
mod harness;
mod official;
mod scenarios;

pub use harness::*;
pub use official::generic::{ELECTION_TIMEOUT, GenericTest, RECOVERY_TIMEOUT};

use simulator::Case;

/// Returns the tests of Lab 3, in the course's order. They run on the solution that was passed to
/// [`register`].
pub fn cases() -> Vec<Case> {
    [official::cases(), extra::cases(), scenarios::cases(), fixtures::cases()].concat()
}
