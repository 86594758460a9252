//! Connects the tests of Lab 2 of Spring 2026 to the crate `kvsrv1`.
//!
//! The tests and their harness are in the crate `kvsrv1-tests`, which depends on no lab. An edit of
//! the solution therefore recompiles only this crate. `interface.rs` calls the methods that the
//! tests require.
//!
//! To write your own test in another crate, use [`Tester`] and [`Client`].

#![warn(clippy::disallowed_methods)]

mod client;
mod interface;
mod solution;

pub use client::{Client, spawn_concurrent_writers};
pub use kvsrv1_tests::{
    CALL_TIME_LIMIT, CallDetector, CountingAllocator, Endpoints, OpaqueCall, Operation, Outcome,
    PutCounts, Reliability, SERVER_NAME, StatedCause, UncertainPut, numbered_keys, opaque_call,
    trace_call, trace_configuration,
};
pub use solution::{LinkedClerk, LinkedSolution, link_clerk, linked_clerk};

/// One test's network, history and statistics.
pub type Tester = kvsrv1_tests::TesterOf<LinkedSolution>;

/// Returns the tests of Lab 2, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    kvsrv1_tests::register(&LinkedSolution);
    kvsrv1_tests::cases()
}
