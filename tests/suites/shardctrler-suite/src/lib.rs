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

pub use shardctrler_tests::{Groups, Settings, group, group_with_gid_prefixed_servers};
pub use solution::LinkedSolution;

use cluster::Cluster;
use shardctrler::{Config as ShardConfig, Gid, ShardCtrlerServer};
use simulator::{Case, Sim};

use interface::to_common;

/// The harness of one test. Its method `cluster` returns the solution's own servers.
pub type Config = shardctrler_tests::Harness<LinkedSolution>;

/// A clerk whose calls return the solution's own type of configuration.
pub type Client = shardctrler_tests::Client<LinkedSolution>;

/// The tests of Lab 4A, in the course's order.
pub fn cases() -> Vec<Case> {
    shardctrler_tests::register(&LinkedSolution);
    [shardctrler_tests::cases(), inside::cases()].concat()
}

/// Starts controller server `i` from its storage, crashing it first if it is running. This does not
/// connect it.
// With `inline`, only a test that calls this function compiles `Cluster` for the solution's type.
#[inline]
pub fn start_server(cluster: &Cluster<ShardCtrlerServer>, i: usize) {
    shardctrler_tests::start_server::<LinkedSolution>(cluster, i);
}

/// Checks that exactly these groups exist, and that the shards are divided evenly among them.
#[track_caller]
pub fn check_groups_and_balance(sim: &Sim, groups: &[Gid], config: &ShardConfig) {
    shardctrler_tests::check_groups_and_balance(sim, groups, &to_common(config));
}

/// Checks that two configurations are equal.
#[track_caller]
pub fn check_same_config(sim: &Sim, one: &ShardConfig, other: &ShardConfig) {
    shardctrler_tests::check_same_config(sim, &to_common(one), &to_common(other));
}

/// Checks that a group has exactly these servers, in this order.
#[track_caller]
pub fn check_servers(sim: &Sim, config: &ShardConfig, gid: Gid, wanted: &[&str]) {
    shardctrler_tests::check_servers(sim, &to_common(config), gid, wanted);
}
