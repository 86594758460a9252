//! Connects the tests of Lab 1 to the crate `mapreduce`.
//!
//! The tests and their harness are in the crate `mapreduce-tests`, which depends on no lab. An edit
//! of the solution therefore recompiles only this crate. [`interface`] has the programs that the
//! tests require.
//!
//! To write your own test, use [`JobHarness`] and [`Case::on_real_clock`]. The page *A test of your
//! own* has an example.

mod solution;

pub use mapreduce_tests::{Process, interface};
pub use solution::LinkedSolution;

use simulator::Case;

/// Sets up one test of Lab 1. It creates the input files and a working directory, and starts the
/// coordinator and the workers there.
pub type JobHarness = mapreduce_tests::Harness<LinkedSolution>;

/// Returns all tests of Lab 1, in the order of the course's script.
pub fn cases() -> Vec<Case> {
    mapreduce_tests::register(&LinkedSolution);
    mapreduce_tests::cases()
}
