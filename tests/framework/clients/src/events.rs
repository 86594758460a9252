//! Records client calls and returns as trace events.

use std::fmt::{Debug, Display};

use linearizability::kv::Op;

/// Records a key/value client's call in the trace. If the value is long, the trace keeps only its
/// end.
pub fn trace_kv_call(client: impl Display, op: Op, key: &str, value: &str) {
    tracing::trace!(target: "tests", topic = "CLIENT", %client, ?op, key, value, "call");
}

/// Records in the trace that a key/value client's call returned.
pub fn trace_kv_return(client: impl Display, op: Op, key: &str, output: &str) {
    tracing::trace!(target: "tests", topic = "CLIENT", %client, ?op, key, output, "return");
}

/// Records in the trace that a client has submitted a command, for any kind of state machine.
/// `command` describes the whole operation.
pub fn trace_command_call(client: impl Display, command: &str) {
    tracing::trace!(target: "tests", topic = "CLIENT", %client, op = command, key = "", value = "", "call");
}

/// Records in the trace that a call by a client of any state machine has returned. `command`
/// describes the whole operation.
pub fn trace_command_return(client: impl Display, command: &str, output: &impl Debug) {
    tracing::trace!(target: "tests", topic = "CLIENT", %client, op = command, key = "", ?output, "return");
}
