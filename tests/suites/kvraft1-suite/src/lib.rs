//! Connects the tests of Lab 4 of Spring 2026 to the crate `kvraft1`.
//!
//! The tests and their harness are in the crate `kvraft1-tests`, which depends on no lab. An edit of
//! the solution therefore recompiles only this crate. `interface.rs` calls the methods that the
//! tests require.

#![warn(clippy::disallowed_methods)]

mod interface;
mod solution;

pub use interface::Counter;

/// Returns the tests of Lab 4, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    kvraft1_tests::register(&solution::LinkedSolution);
    kvraft1_tests::cases()
}
