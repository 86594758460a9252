//! Code shared by the suites of Labs 3 and 4: the clients' history and its linearizability check
//! ([`OperationLog`]), client events in the trace ([`CallRecorder`]), a check that a clerk contacts
//! a server at all ([`CallsPerInstantCounter`]), and the statistics of a titled section of a test
//! ([`SectionStartCounters`]).
//!
//! This crate is separate from `cluster` because Lab 2 does not need the linearizability checker. A
//! Cargo feature would not help, because `make` builds with the features of the whole workspace.
//!
//! This crate must not depend on any solution or test. Start reading at [`OperationLog`].

#![warn(clippy::disallowed_methods)]

mod caller;
mod difference;
mod events;
mod history;
mod moments;
mod opaque;
mod pace;
pub mod play;
mod preempted;
mod section;
mod story;

pub use caller::CallRecorder;
pub use difference::describe_first_difference;
pub use events::{
    trace_command_call, trace_command_return, trace_configuration, trace_kv_call, trace_kv_return,
    trace_operation_call, trace_operation_return,
};
pub use history::{CHECK_OF_KEYS, OperationLog};
pub use opaque::{OpaqueCall, opaque_call};
pub use pace::CallsPerInstantCounter;
pub use preempted::PreemptedLeader;
pub use section::SectionStartCounters;
pub use story::{Story, wait_until};
pub use trace::{Operation, Outcome};

/// How long a call may take if the servers that it needs are available. This allows for several
/// elections and shard transfers, even with a slow Raft.
const CALL_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(30);
