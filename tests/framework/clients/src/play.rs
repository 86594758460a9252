//! Client calls in `lab play`. In a schedule, such a call is written as `put x 1`, for example.

use run_protocol::schedule::DecisionOutcome;
use simulator::Lock;
use std::sync::Arc;

use linearizability::kv::Op;

use super::OperationLog;

/// A client's call to a key/value service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// The operation.
    pub op: Op,
    /// The key.
    pub key: String,
    /// The value, which is empty for a Get.
    pub value: String,
}

impl Call {
    /// Parses a call.
    ///
    /// # Errors
    /// Returns a message that shows the valid forms.
    pub fn parse(text: &str) -> Result<Call, String> {
        let mut words = text.split_whitespace();
        let (op, key, value) = (words.next(), words.next(), words.collect::<Vec<_>>().join(" "));
        let op = match (op, value.is_empty()) {
            (Some("get"), true) => Op::Get,
            (Some("put"), false) => Op::Put,
            (Some("append"), false) => Op::Append,
            _ => return Err(syntax_error(text)),
        };
        Ok(Call { op, key: key.ok_or_else(|| syntax_error(text))?.to_owned(), value })
    }
}

fn syntax_error(text: &str) -> String {
    format!("expected a call such as `put x 1`, `append x 1` or `get x`, but found `{text}`")
}

/// Traces a client's request to the shard controller, and returns its outcome. `answer` makes the
/// request, and returns the number of the resulting configuration, or the reason for a refusal.
pub async fn trace_controller_call(
    client: &str,
    call: &str,
    answer: impl Future<Output = Result<u64, String>>,
) -> DecisionOutcome {
    super::trace_command_call(client, call);
    match answer.await {
        Ok(num) => {
            let output = format!("configuration {num}");
            super::trace_command_return(client, call, &format_args!("{output}"));
            DecisionOutcome::Done(output)
        }
        Err(why) => {
            tracing::trace!(target: "tests", topic = "CLIENT", client, op = call, key = "", output = "refused", why, "return");
            DecisionOutcome::Refused(why)
        }
    }
}

/// Calls that have not returned yet. Their writes may already have taken effect, and another client
/// may have read them.
#[derive(Clone)]
pub struct PendingCalls {
    log: OperationLog,
    calls: Arc<Lock<Vec<(usize, u64, Call)>>>,
}

impl PendingCalls {
    /// Creates an empty set of pending calls for this log.
    pub fn new(log: &OperationLog) -> Self {
        PendingCalls { log: log.clone(), calls: Arc::default() }
    }

    /// Records the start of a call. A client has at most one call in progress.
    pub fn record_call_start(&self, client: usize, call: &Call) {
        self.calls.lock().push((client, self.log.next_timestamp(), call.clone()));
    }

    /// Records that the client's call has returned.
    pub fn record_call_return(&self, client: usize) {
        self.calls.lock().retain(|(other, _, _)| *other != client);
    }

    /// Adds the writes that are still pending at the end of the run to the log. Each may take
    /// effect at any time after its call.
    pub fn add_pending_writes_to_log(&self) {
        for (client, since, Call { op, key, value }) in
            self.calls.lock().drain(..).filter(|(_, _, call)| call.op != Op::Get)
        {
            self.log.record_kv_operation(client, since, op, [&key, &value, ""]);
        }
    }
}

#[cfg(test)]
mod tests {
    use simulator::Sim;

    use super::*;

    /// A write may be read before it returns. The test has a write that never returns, a write that
    /// does, and a Get that is still pending.
    #[tokio::test(start_paused = true)]
    async fn a_pending_write_may_be_read() {
        let log = OperationLog::default();
        let open = PendingCalls::new(&log);
        let call = |text: &str| Call::parse(text).expect("a call");
        open.record_call_start(0, &call("put x a"));
        open.record_call_start(1, &call("append x b"));
        let since = log.next_timestamp();
        open.record_call_return(1);
        log.record_kv_operation(1, since, Op::Append, ["x", "b", ""]);
        let read = |value: &str| {
            log.record_kv_operation(2, log.next_timestamp(), Op::Get, ["x", "", value]);
        };
        read("b");
        read("a");
        open.record_call_start(3, &call("get x"));
        open.add_pending_writes_to_log();
        read("a");
        log.must_be_linearizable(&Sim::new_without_watchdog(1), "an open call");
    }

    #[test]
    fn calls_are_parsed() {
        let call = |op, key: &str, value: &str| {
            Ok(Call { op, key: key.to_owned(), value: value.to_owned() })
        };
        assert_eq!(Call::parse("put x a b"), call(Op::Put, "x", "a b"));
        assert_eq!(Call::parse("get x"), call(Op::Get, "x", ""));
        for text in ["", "get", "get x 1", "put x", "start a"] {
            assert!(Call::parse(text).is_err_and(|why| why.contains("`put x 1`")), "{text}");
        }
    }
}
