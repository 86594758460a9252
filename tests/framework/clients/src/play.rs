//! Client calls in `lab play`. In a schedule, such a call is written as `put x 1`, for example.

use run_protocol::schedule::DecisionOutcome;
use simulator::{Lock, Sim, TimedAction};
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

/// The requests of a run to the shard controller, which begins without any groups.
///
/// A correct controller may refuse a join only if the group is present, and a leave or a move only
/// if the group is absent. The order of overlapping requests is unknown, so a refusal fails the run
/// only if it is wrong in every order.
#[derive(Clone, Default)]
pub struct ControllerCalls {
    changes: Arc<Lock<Vec<MembershipChange>>>,
}

/// A join or a leave. Even if it is refused, the group is present or absent afterwards.
struct MembershipChange {
    gid: u64,
    is_join: bool,
    /// The number of changes that had started when this one returned, or `None` while it is pending.
    started_before_return: Option<usize>,
}

impl ControllerCalls {
    /// Makes a scheduled request, records its outcome, and fails the run if it is wrongly refused.
    /// `answer` makes the request, and returns the number of the resulting configuration, or the
    /// reason for a refusal.
    pub async fn run_and_check(
        &self,
        sim: &Sim,
        due: &TimedAction,
        client: &str,
        call: &str,
        answer: impl Future<Output = Result<u64, String>>,
    ) {
        let (outcome, is_valid) =
            self.run_and_validate(call, trace_controller_call(client, call, answer)).await;
        sim.record_action_outcome(due, outcome.clone());
        if let (DecisionOutcome::Refused(why), true) = (outcome, is_valid) {
            sim.fail(format!(
                "`{call}` is valid, but was refused: {why}\n\
                 if the request was sent again, the controller may have executed it twice"
            ));
        }
    }

    /// Awaits `answer`, and also returns whether `call` is a change that was certainly valid.
    async fn run_and_validate<T>(&self, call: &str, answer: impl Future<Output = T>) -> (T, bool) {
        let words: Vec<&str> = call.split_whitespace().collect();
        let Some(gid) = words.last().and_then(|gid| gid.parse().ok()) else {
            return (answer.await, false);
        };
        let (is_join, is_change) = (words[0] == "join", words[0] != "move");
        // A join needs an earlier leave, and any other request needs an earlier join.
        let last_enabling = self.changes.lock().iter().rposition(|other| {
            other.gid == gid && other.is_join != is_join && other.started_before_return.is_some()
        });
        let own = is_change.then(|| {
            let mut changes = self.changes.lock();
            changes.push(MembershipChange { gid, is_join, started_before_return: None });
            changes.len() - 1
        });
        let answer = answer.await;
        let mut changes = self.changes.lock();
        let may_conflict = |(place, other): (usize, &MembershipChange)| {
            let is_undone = (other.started_before_return.zip(last_enabling))
                .is_some_and(|(started, enabling)| started <= enabling);
            Some(place) != own && other.gid == gid && other.is_join == is_join && !is_undone
        };
        let is_valid =
            (is_join || last_enabling.is_some()) && !changes.iter().enumerate().any(may_conflict);
        if let Some(own) = own {
            changes[own].started_before_return = Some(changes.len());
        }
        (answer, is_valid)
    }
}

/// Traces a client's request to the shard controller, and returns its outcome.
async fn trace_controller_call(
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
    use std::time::Duration;

    use super::*;

    /// A controller that does not recognise a retry refuses the only join of a group.
    #[tokio::test(start_paused = true)]
    async fn a_wrong_refusal_fails_the_run() {
        let sim = Sim::new_with_schedule("client at 0 ms: calls join 1\n");
        let run = tokio::spawn(async move {
            let (due, refusal) = (&sim.timed_actions()[0], async { Err("present".to_owned()) });
            ControllerCalls::default().run_and_check(&sim, due, "client", "join 1", refusal).await;
        });
        assert!(run.await.is_err_and(|error| error.is_panic()));
    }

    /// Each request has the times of its start and its return. The last request is the one to judge.
    #[tokio::test(start_paused = true)]
    async fn a_request_is_valid_only_if_it_is_valid_in_every_order() {
        for (requests, expected) in [
            (&[("join 1", 1, 2)][..], true),
            (&[("join 2", 1, 2), ("leave 1", 3, 9), ("join 1", 7, 8), ("join 1", 4, 5)], true),
            (&[("join 1", 1, 2), ("leave 1", 3, 4), ("join 1", 5, 6)], true),
            (&[("join 1", 1, 2), ("move 3 1", 3, 4), ("leave 1", 5, 6)], true),
            (&[("leave 1", 1, 2), ("join 1", 3, 4), ("move 3 1", 5, 6)], true),
            (&[("leave 1", 1, 2)], false),
            (&[("join 1", 1, 2), ("move 1 2", 3, 4)], false),
            (&[("join 01", 1, 2), ("join 1", 3, 4)], false),
            (&[("join 1", 2, 9), ("join 1", 1, 3)], false),
            (&[("join 1", 1, 3), ("leave 1", 2, 4)], false),
            (&[("join 1", 1, 3), ("leave 1", 2, 4), ("join 1", 5, 6)], false),
            (&[("join 1", 1, 2), ("leave 1", 3, 5), ("join 1", 4, 6)], false),
            (&[("join 1", 1, 2), ("leave 1", 4, 5), ("move 3 1", 3, 6)], false),
        ] {
            let calls = ControllerCalls::default();
            let sleep = |seconds| tokio::time::sleep(Duration::from_secs(seconds));
            let tasks = requests.iter().map(|&(call, start, end)| {
                let calls = calls.clone();
                tokio::spawn(async move {
                    sleep(start).await;
                    calls.run_and_validate(call, sleep(end - start)).await.1
                })
            });
            let last = tasks.collect::<Vec<_>>().pop().expect("there is a request");
            assert_eq!(last.await.expect("it does not panic"), expected, "{requests:?}");
        }
    }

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
