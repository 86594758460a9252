//! Records the clients' operations and checks that the history is linearizable.

use std::sync::Arc;

use linearizability::{
    Annotation, AnnotationKind, Budget, Caption, Model, Operation, Report, Verdict, check,
    kv::{Input, KvModel, Op},
    write_html,
};
use run_protocol::FailureKind;
use simulator::{Lock, Sim};
use trace::view_page_path;

use super::moments::TimestampSource;

/// How many characters of an operation a failure message shows.
const SHOWN_CHARACTERS_MAX: usize = 160;

/// The operations of a history that is still being recorded.
type Operations<M> = Vec<Operation<<M as Model>::Input, <M as Model>::Output>>;

/// The history of one test: the clients' completed operations, to be checked against the model `M`.
/// This is not a Raft log. Clones share the same operations.
pub struct OperationLog<M: Model = KvModel> {
    model: Arc<M>,
    moments: TimestampSource,
    operations: Arc<Lock<Operations<M>>>,
    annotations: Arc<Lock<Vec<Annotation>>>,
}

/// Forces the key/value check to be compiled once in this crate instead of in every suite that
/// calls it.
#[doc(hidden)]
pub static CHECK_OF_KEYS: fn(&OperationLog, &Sim, &str, &Budget) =
    OperationLog::must_be_linearizable_within;

impl<M: Model> Clone for OperationLog<M> {
    fn clone(&self) -> Self {
        let (model, moments) = (self.model.clone(), self.moments.clone());
        OperationLog {
            model,
            moments,
            operations: self.operations.clone(),
            annotations: self.annotations.clone(),
        }
    }
}

impl Default for OperationLog {
    fn default() -> Self {
        OperationLog {
            model: Arc::default(),
            moments: TimestampSource::default(),
            operations: Arc::default(),
            annotations: Arc::default(),
        }
    }
}

impl OperationLog {
    /// Records an operation that has just returned. `texts` holds the key, the value and the
    /// output.
    pub fn record_kv_operation(&self, client: usize, call: u64, op: Op, texts: [&str; 3]) {
        let [key, value, output] = texts.map(str::to_owned);
        self.record_completed_operation(client, call, Input { op, key, value }, output);
    }

    /// Returns an empty log for another model. The new log shares this log's timestamps and its
    /// annotations, such as crashes and partitions. Use it for state machines that are not
    /// key/value maps.
    pub fn with_model<M: Model>(&self, model: M) -> OperationLog<M> {
        let (moments, annotations) = (self.moments.clone(), self.annotations.clone());
        OperationLog { model: Arc::new(model), moments, operations: Arc::default(), annotations }
    }
}

impl<M: Model> OperationLog<M> {
    /// Returns the next timestamp. Timestamps are unique, because operations with equal timestamps
    /// would count as concurrent and could hide a violation.
    pub fn next_timestamp(&self) -> u64 {
        self.moments.next()
    }

    /// Records an operation that has just returned. `call` is the timestamp of its call.
    pub fn record_completed_operation(
        &self,
        client: usize,
        call: u64,
        input: M::Input,
        output: M::Output,
    ) {
        let ret = self.next_timestamp();
        let operation = Operation { client, input, output, call, ret };
        self.operations.lock().push(operation);
    }

    /// Records an operation that will never return. It may have taken effect, or may still do so.
    /// `output` must be an output that is valid in every state.
    pub fn record_abandoned_operation(
        &self,
        client: usize,
        call: u64,
        input: M::Input,
        output: M::Output,
    ) {
        self.operations.lock().push(Operation::pending(client, input, output, call));
    }

    /// Records something that happened to the servers, for the page that explains a
    /// non-linearizable history.
    pub fn add_annotation(&self, kind: AnnotationKind, text: String) {
        let at = self.next_timestamp();
        self.annotations.lock().push(Annotation { at, until: None, text, kind });
    }

    /// Records that the latest partition ends now, because the network has healed or has been
    /// partitioned differently.
    pub fn end_partition(&self) {
        let at = self.next_timestamp();
        let is_open =
            |note: &&mut Annotation| note.kind == AnnotationKind::Partition && note.until.is_none();
        if let Some(partition) = self.annotations.lock().iter_mut().rfind(is_open) {
            partition.until = Some(at);
        }
    }

    /// Fails the run unless the history is linearizable. If the checker exceeds its budget, an
    /// official test prints a note and passes, as it does in the course. A strict run (one in which
    /// warnings are failures) fails instead, and the failure is attributed to the test framework.
    #[track_caller]
    pub fn must_be_linearizable(&self, sim: &Sim, title: &str) {
        self.must_be_linearizable_within(sim, title, &Budget::default());
    }

    /// Like `must_be_linearizable`, but with the given budget for the search.
    #[track_caller]
    pub fn must_be_linearizable_within(&self, sim: &Sim, title: &str, budget: &Budget) {
        let operations = self.operations.lock().clone();
        let report = {
            // The checker has its own budget, so its CPU time is not charged to the code under
            // test.
            let _own = sim.begin_framework_work();
            simulator::clock::with_real_time(|| check(&*self.model, &operations, budget))
        };
        match report.verdict {
            Verdict::Ok => {}
            Verdict::Illegal => {
                let micros = self.moments.times_in_micros(sim);
                let bad = report.first_bad().map(|bad| &operations[bad]);
                let message = bad
                    .map(|bad| self.describe_illegal_operation(bad, &operations, &micros))
                    .unwrap_or_default();
                self.write_history_page(sim, title, &operations, &report, micros);
                sim.fail(format!("history is not linearizable{message}"));
            }
            Verdict::Unknown => {
                let message = undecided_history_message(operations.len(), &report);
                if sim.checks().is_strict() {
                    sim.fail_at(FailureKind::Harness, message, std::panic::Location::caller());
                }
                // The course's tests print exactly this message.
                println!("info: linearizability check timed out, assuming history is ok");
                sim.checks().report_undecided_check(message);
            }
        }
    }

    /// Records in the trace which operation cannot be linearized and when it ran, and returns the
    /// same information as lines for the failure message. These include the last write before the
    /// operation, because that write's value is usually what the operation should have seen.
    fn describe_illegal_operation(
        &self,
        bad: &Operation<M::Input, M::Output>,
        all: &[Operation<M::Input, M::Output>],
        micros: &[u64],
    ) -> String {
        let at = |stamp: u64| {
            usize::try_from(stamp - 1)
                .ok()
                .and_then(|place| micros.get(place).copied())
                .unwrap_or(0)
        };
        let (client, since, until) = (bad.client, at(bad.call), at(bad.ret));
        let described = |one: &Operation<M::Input, M::Output>| {
            keep_last_characters(&self.model.describe_operation(&one.input, &one.output))
        };
        let op = described(bad);
        tracing::trace!(target: "tests", topic = "TEST", client = client as u64, op, since, until, "not linearizable");
        let seconds = |micros: u64| micros as f64 / 1e6;
        let written = |one: &&Operation<M::Input, M::Output>| {
            one.ret < bad.call
                && self.model.partition(&one.input) == self.model.partition(&bad.input)
                && !self.model.only_reads(&one.input, &one.output)
        };
        let before = all.iter().filter(written).max_by_key(|one| one.ret).map(|one| {
            let (client, op) = (one.client, described(one));
            format!(
                "\nthe last attempted write before that call: client {client}, {op}, answered at {:.3} s",
                seconds(at(one.ret))
            )
        });
        format!(
            "\nnot linearizable: client {client}, {op}, called at {:.3} s, answered at {:.3} s{}",
            seconds(since),
            seconds(until),
            before.unwrap_or_default()
        )
    }

    /// Writes the history page next to the trace. An error such as a full disk does not fail the
    /// run.
    fn write_history_page(
        &self,
        sim: &Sim,
        title: &str,
        operations: &[Operation<M::Input, M::Output>],
        report: &Report,
        micros: Vec<u64>,
    ) {
        let page = sim.history_page();
        let view = sim.trace_file().map(|trace| view_page_path(&trace));
        let view = view.and_then(|view| Some(view.file_name()?.to_string_lossy().into_owned()));
        let (run, replay) = (sim.describe_run(), sim.replay_command());
        let caption = Caption { title: title.to_owned(), run, replay, micros, view };
        let folder = page.parent().map_or(Ok(()), std::fs::create_dir_all);
        let written = folder.and_then(|()| {
            write_html(&page, &*self.model, operations, report, &self.annotations.lock(), &caption)
        });
        match written {
            Ok(()) => println!("info: wrote history visualization to {}", page.display()),
            Err(error) => println!("info: failed to write history visualization: {error}"),
        }
    }
}

/// Keeps only the last characters of a long text, because values that grow by appending differ at
/// the end.
fn keep_last_characters(text: &str) -> String {
    match text.chars().count().checked_sub(SHOWN_CHARACTERS_MAX) {
        Some(left_out @ 1..) => ["… ".to_owned(), text.chars().skip(left_out).collect()].concat(),
        _ => text.to_owned(),
    }
}

/// Returns the message for a search that ended without a verdict.
fn undecided_history_message(operations: usize, report: &Report) -> String {
    let why = report.stopped_by.map(|limit| limit.to_string()).unwrap_or_default();
    let states = report.states_explored;
    format!(
        "could not decide whether this history of {operations} operations is linearizable: after {states} states, {why}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::CallRecorder;

    /// An abandoned operation may take effect much later. Here only the second read sees the Put.
    #[tokio::test(start_paused = true)]
    async fn an_abandoned_call_may_take_effect_later() {
        let log = OperationLog::default();
        let input = |op, value: &str| Input { op, key: "k".to_owned(), value: value.to_owned() };
        log.record_abandoned_operation(
            0,
            log.next_timestamp(),
            input(Op::Put, "new"),
            String::new(),
        );
        for output in ["", "new"] {
            log.record_completed_operation(
                1,
                log.next_timestamp(),
                input(Op::Get, ""),
                output.to_owned(),
            );
        }
        log.must_be_linearizable(&Sim::new_without_watchdog(1), "a late write");
    }

    /// A clerk's results are checked. Here a read starts after a write has ended and does not see
    /// it.
    #[tokio::test(start_paused = true)]
    async fn a_stale_read_is_not_linearizable() {
        let (sim, log) = (Sim::new_without_watchdog(1), OperationLog::default());
        let mut client = CallRecorder::new("client 0".to_owned());
        client.log = Some((log.clone(), 0));
        for (op, value) in [(Op::Put, "new"), (Op::Get, "")] {
            client.await_and_record(&sim, op, ["k", value], async { String::new() }).await;
        }
        let report = check(&*log.model, &log.operations.lock(), &Budget::default());
        assert_eq!(report.verdict, Verdict::Illegal);
    }

    /// The report of a stale read says which write it should have seen, and when that write
    /// returned. The history has writes before the read, after it and to another key, each taking
    /// one millisecond.
    #[tokio::test(start_paused = true)]
    async fn the_last_write_before_a_stale_read_is_reported() {
        let (sim, log) = (Sim::new_without_watchdog(1), OperationLog::default());
        let calls =
            [("k", "1", ""), ("k", "2", ""), ("l", "3", ""), ("k", "", "1"), ("k", "4", "")];
        for (client, (key, value, output)) in calls.into_iter().enumerate() {
            let call = log.next_timestamp();
            tokio::time::advance(std::time::Duration::from_millis(1)).await;
            let op = if value.is_empty() { Op::Get } else { Op::Put };
            log.record_kv_operation(client, call, op, [key, value, output]);
        }
        let operations = log.operations.lock().clone();
        let message = log.describe_illegal_operation(
            &operations[3],
            &operations,
            &log.moments.times_in_micros(&sim),
        );
        let [read, written] = message.trim().split('\n').collect::<Vec<_>>()[..] else {
            panic!("{message}")
        };
        assert!(
            read.contains("client 3, ") && read.ends_with("called at 0.003 s, answered at 0.004 s"),
            "{message}"
        );
        assert!(
            written.contains("client 1, ") && written.ends_with("answered at 0.002 s"),
            "{message}"
        );
    }

    /// The history page shows how long each partition lasted. The test records two consecutive
    /// partitions, and also checks that a log for another model shares the timestamp counter.
    #[tokio::test(start_paused = true)]
    async fn a_partition_is_recorded_with_its_start_and_end() {
        let log = OperationLog::default();
        for _ in 0..2 {
            log.add_annotation(AnnotationKind::Partition, String::new());
            log.end_partition();
        }
        let lasted: Vec<_> =
            log.annotations.lock().iter().map(|note| (note.at, note.until)).collect();
        assert_eq!(lasted, [(1, Some(2)), (3, Some(4))]);
        assert_eq!(
            log.with_model(KvModel).next_timestamp(),
            5,
            "both logs must share one timestamp counter"
        );
    }
}
