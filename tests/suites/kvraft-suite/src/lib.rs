//! Connects the tests of Lab 3 to the crate `kvraft`.
//!
//! The tests and their harness are in the crate `kvraft-tests`, which depends on no lab. An edit of
//! the solution therefore recompiles only this crate. [`interface`] has the methods that the tests
//! require, and `inside` has the tests that depend on the reference solution's design.
//!
//! To write your own test, use [`Config`], [`Client`] and [`GenericTest`]. [`Harness`] runs any
//! other service that implements [`interface::Server`]. The page *A test of your own* has examples.

#![warn(clippy::disallowed_methods)]

mod generic;
mod inside;
pub mod interface;
mod solution;

pub use generic::GenericTest;
pub use kvraft_tests::{ELECTION_TIMEOUT, Settings, check_appends, text_to_append};
pub use solution::LinkedSolution;

use kvraft::KvServer;
#[cfg(feature = "inside")]
use kvraft::{Kv, kv::Command};

/// The harness of one test, with a group of servers of type `S`.
pub type Harness<S> = kvraft_tests::Harness<LinkedSolution<S>>;

/// The harness of the key/value service. The name is the course's.
pub type Config = Harness<KvServer>;

/// A clerk whose calls a test can record. Its method `inner_clerk` returns the solution's own type.
pub type Client = kvraft_tests::Client<LinkedSolution<KvServer>>;

/// The tests of Lab 3, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    solution::register();
    [kvraft_tests::cases(), inside::cases()].concat()
}
