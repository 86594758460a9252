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
//! `official/part_kvsrv1.rs`.

#![warn(clippy::disallowed_methods)]

mod extra;
mod harness;
mod official;
mod scenarios;

pub use clients::trace_configuration;
pub use clients::{OpaqueCall, Operation, Outcome, opaque_call};
pub use extra::UncertainPut;
pub use harness::{
    api,
    client::Client,
    directed::{CALL_TIME_LIMIT, StatedCause},
    endpoints::{CallDetector, Endpoints},
    events::trace_call,
    memory::CountingAllocator,
    solution::{Adapter, Lock, register},
    tester::{SERVER_NAME, Tester},
    workload::{PutCounts, numbered_keys, spawn_concurrent_writers},
};
pub use simulator::Reliability;

/// Returns the tests of Lab 2, in the course's order. They run on the solution that was passed to
/// [`register`].
pub fn cases() -> Vec<simulator::Case> {
    [&official::cases(), &extra::cases(), scenarios::CASES].concat()
}
