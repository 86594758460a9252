//! Tests of the foundation of all labs: the codec, the network, and the simulator itself.
//!
//! | folder | what it tests |
//! | --- | --- |
//! | `labgob` | values to bytes and back |
//! | `labrpc` | what the network may do to a message, and how often |
//! | `sim` | fixtures for every way in which a run can fail |
//!
//! For your own tests, [`NetworkWithProbe`] provides a network with one server, which records when
//! its handlers start and end. [`make_connected_end`] creates more endpoints.
//!
//! This crate must not depend on Raft or anything above it, so that it compiles and passes whatever
//! state a student's lab is in. Start reading at `labrpc/basic.rs`.

mod labgob;
mod labrpc;
mod sim;

pub use self::labrpc::{
    make_connected_end,
    probe::{CallOutcome, Client, NetworkWithProbe, ProbeServer, await_call_outcomes},
};

use simulator::Case;

/// All foundation tests, in the course's order.
pub fn cases() -> Vec<Case> {
    [labgob::cases(), labrpc::cases(), sim::cases()].concat()
}
