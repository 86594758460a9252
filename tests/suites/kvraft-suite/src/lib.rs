//! Connects the tests of Lab 3 to the crate `kvraft`.
//!
//! The tests and their harness are in the crate `kvraft-tests`, which depends on no lab. An edit of
//! the solution therefore recompiles only this crate. [`interface`] has the methods that the tests
//! require, and `inside` has the tests that depend on the reference solution's design.
//!
//! To write your own test, use [`Config`], [`Client`] and [`GenericTest`]. [`Harness`] runs any
//! other service that implements [`interface::Server`]. The page *A test of your own* has examples.

#![warn(clippy::disallowed_methods)]

mod inside;
pub mod interface;
mod solution;

pub use kvraft_tests::*;
pub use solution::Harness;

// The tests in `inside` also run on the real servers, so they take these names from the crate.
#[cfg(feature = "inside")]
use kvraft::{Kv, kv::Command};

/// Returns server `i`, which must be running.
#[cfg(feature = "inside")]
#[track_caller]
fn server(cfg: &Config, i: usize) -> kvraft::KvServer {
    cfg.server(i).downcast::<kvraft::KvServer>().clone()
}

/// Makes [`Config`] and [`GenericTest`] run on the crate `kvraft`.
pub fn register() {
    kvraft_tests::register(&solution::LinkedSolution);
}

/// The tests of Lab 3, in the course's order.
pub fn cases() -> Vec<simulator::Case> {
    register();
    [kvraft_tests::cases(), inside::cases()].concat()
}
