//! Connects the tests of Lab 4A to the crate `shardctrler`.
//!
//! The tests and their harness are in the crate `shardctrler-tests`, which depends on no lab. An edit of
//! the solution therefore recompiles only this crate. [`interface`] has the methods that the tests
//! require, and `inside` has the tests that depend on the reference solution's design.
//!
//! To write your own test, use [`Config`], [`Client`] and the checks of a configuration, such as
//! [`check_groups_and_balance`]. The page *A test of your own* has an example.

#![warn(clippy::disallowed_methods)]

mod inside;
pub mod interface;
mod solution;

pub use shardctrler_tests::*;
pub use solution::LinkedSolution;

// `inside/history.rs` also runs on the real servers, so it takes this name from the crate.
#[cfg(feature = "inside")]
use shardctrler::ShardCtrlerServer;

/// Makes [`Config`] run on the crate `shardctrler`.
pub fn register() {
    shardctrler_tests::register(&LinkedSolution);
}

/// The tests of Lab 4A, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    register();
    [shardctrler_tests::cases(), inside::cases()].concat()
}
