//! Connects the tests of Lab 4B to the crate `shardkv`.
//!
//! The tests and their harness are in the crate `shardkv-tests`, which depends on no lab. An edit of
//! the solution therefore recompiles only this crate. [`interface`] has the methods that the tests
//! require, and `views.rs` has the optional ones.
//!
//! To write your own test, use [`Config`], [`Client`], [`ExpectedValues`] and
//! [`ScriptedController`]. The page *A test of your own* has an example.

#![warn(clippy::disallowed_methods)]

#[cfg(feature = "inside")]
mod controller_protocol;
pub mod interface;
mod solution;
mod views;

pub use shardkv_tests::*;
pub use solution::LinkedSolution;

/// Makes [`Config`] run on the crates `shardkv` and `shardctrler`.
pub fn register() {
    shardctrler_suite::register();
    shardkv_tests::register(&LinkedSolution);
}

/// The tests of Lab 4B, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    register();
    shardkv_tests::cases()
}
