//! Records client calls and returns as trace events.

use std::fmt::{Debug, Display};

use linearizability::kv::Op;

/// Records a key/value client's call in the trace. If the value is long, the trace keeps only its
/// end.
pub fn client_calls(client: impl Display, op: Op, key: &str, value: &str) {
    tracing::trace!(target: "tests", topic = "CLIENT", %client, ?op, key, value, "call");
}

/// Records in the trace that a key/value client's call returned.
pub fn client_returns(client: impl Display, op: Op, key: &str, output: &str) {
    tracing::trace!(target: "tests", topic = "CLIENT", %client, ?op, key, output, "return");
}

/// Records a call by a client of any state machine. `command` describes the whole operation.
pub fn client_submits(client: impl Display, command: &str) {
    tracing::trace!(target: "tests", topic = "CLIENT", %client, op = command, key = "", value = "", "call");
}

/// Records that a call recorded by `trace_command_call` returned.
pub fn client_is_answered(client: impl Display, command: &str, output: &impl Debug) {
    tracing::trace!(target: "tests", topic = "CLIENT", %client, op = command, key = "", ?output, "return");
}
