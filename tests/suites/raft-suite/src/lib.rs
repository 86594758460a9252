//! Connects the tests of Raft to the crate `raft`.
//!
//! The tests and their harness are in the crate `raft-tests`, which does not depend on `raft`. An
//! edit of Raft therefore recompiles only this crate. [`interface`] has the methods that the tests
//! require.
//!
//! To write your own test, use [`Config`], [`Submitters`] and [`Value`]. The page *A test of your
//! own* has an example.

#![warn(clippy::disallowed_methods)]

pub mod interface;
mod solution;

pub use raft_tests::*;
pub use solution::LinkedSolution;

/// The harness of one test. Its method `raft` returns the solution's own type.
pub type Config = Harness<LinkedSolution>;

/// The tests of Raft, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    cases_for::<LinkedSolution>()
}
