//! Connects the tests of Lab 5 of Spring 2026 to the crate `shardkv1`.
//!
//! The tests and their harness are in the crate `shardkv1-tests`, which depends on no lab. An edit of
//! the solution therefore recompiles only this crate. `interface.rs` calls the methods that the
//! tests require.

#![warn(clippy::disallowed_methods)]

mod interface;
mod solution;

/// Returns the tests of Lab 5, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    kvsrv1_tests::register(&kvsrv1_suite::LinkedSolution);
    shardkv1_tests::register(&solution::LinkedSolution);
    shardkv1_tests::cases()
}
