//! Records client calls and returns as trace events.

use std::fmt::{Debug, Display};

use linearizability::kv::Op;
use trace::{Operation, OperationFields, Outcome};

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

/// Records the beginning of a typed operation. `op` describes it for people.
pub fn trace_operation_call(client: &str, op: &str, operation: &Operation<'_>) {
    let OperationFields { operation, object, written, number, user, in_minority, shards } =
        operation.fields();
    let shards = shards.as_deref();
    tracing::trace!(
        target: "tests", topic = "CLIENT", client, op, key = "", value = "",
        operation, object, written, number, user, in_minority, shards, "call"
    );
}

/// Records the result of a typed operation. `op` and `output` describe both for people.
pub fn trace_operation_return(client: &str, op: &str, output: &str, outcome: Outcome<'_>) {
    let (outcome, value, number) = outcome.fields();
    tracing::trace!(target: "tests", topic = "CLIENT", client, op, key = "", output, outcome, value, number, "return");
}

/// Records in the trace that configuration `num` exists, with the group of each shard.
pub fn trace_configuration(num: u64, shards: &[u64]) {
    tracing::trace!(target: "tests", topic = "SHARD", num, ?shards, "configuration");
}
