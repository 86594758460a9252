//! Connects the tests of Lab 2 of Spring 2026 to the crate `kvsrv1`.
//!
//! The tests and their harness are in the crate `kvsrv1-tests`, which depends on no lab. An edit of
//! the solution therefore recompiles only this crate. `interface.rs` calls the methods that the
//! tests require.

#![warn(clippy::disallowed_methods)]

mod interface;
mod solution;

pub use kvsrv1_tests::CountingAllocator;
pub use solution::{LinkedSolution, link_clerk, linked_clerk};

/// Returns the tests of Lab 2, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    kvsrv1_tests::register(&LinkedSolution);
    kvsrv1_tests::cases()
}
