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

pub use shardkv_tests::{
    AppenderSettings, Appenders, ExpectedValues, RandomOpClients, SERVERS_PER_GROUP, Settings,
    join_first_group_and_put_ten_keys,
};
pub use solution::LinkedSolution;

/// The harness of one test. It returns the solution's own servers and configurations.
pub type Config = shardkv_tests::Harness<LinkedSolution>;

/// A clerk whose calls a test can record.
pub type Client = shardkv_tests::Client<LinkedSolution>;

/// The servers that replicate the same shards.
pub type Group = shardkv_tests::Group<LinkedSolution>;

/// A list of configurations that replaces the controller.
pub type ScriptedController = shardkv_tests::Script<LinkedSolution>;

/// The tests of Lab 4B, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    shardctrler_tests::register(&shardctrler_suite::LinkedSolution);
    shardkv_tests::register(&LinkedSolution);
    shardkv_tests::cases()
}
