//! Lab 2 of Spring 2026: the 4 official tests of the server and the 6 of the lock.
//!
//! The tests of Labs 4 and 5 use this crate's tester too:
//!
//! * [`Tester`] holds the network, the history of client operations and the printed statistics.
//! * [`Endpoints`] connects one client to the servers.
//! * [`Client`] wraps any clerk, and counts, records and checks its calls.
//! * [`spawn_concurrent_writers`] is the workload of most tests with concurrent clients.
//!
//! This crate must not depend on any lab, so that an edit does not recompile it. It calls a
//! solution through [`Adapter`], which the crate `kvsrv1-suite` implements. Start reading at
//! `server_tests.rs`.

#![warn(clippy::disallowed_methods)]

pub mod api;
mod client;
mod directed;
mod endpoints;
mod events;
mod extra;
mod lock_tests;
mod lost_messages;
mod memory;
mod server_tests;
mod solution;
mod tester;
mod workload;

pub use client::Client;
pub use clients::{OpaqueCall, Operation, Outcome, opaque_call};
pub use directed::{CALL_TIME_LIMIT, StatedCause};
pub use endpoints::{CallDetector, Endpoints};
pub use events::{trace_call, trace_configuration};
pub use extra::UncertainPut;
pub use memory::CountingAllocator;
pub use solution::{Adapter, Lock, RegisteredSolution, Solution, register};
pub use tester::{Reliability, SERVER_NAME, Tester, TesterOf};
pub use workload::{PutCounts, numbered_keys, spawn_concurrent_writers};

/// Returns the tests of Lab 2, in the course's order. They run on the [`RegisteredSolution`].
pub fn cases() -> Vec<simulator::Case> {
    [server_tests::CASES, lock_tests::CASES, lost_messages::CASES, &extra::cases()].concat()
}
