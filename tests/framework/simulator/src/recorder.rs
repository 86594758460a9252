//! Records the run's events: every `tracing` event of our own crates, stamped with the run's clock.
//!
//! Each event is one JSON object on one line: `t` (microseconds since the start of the run),
//! `target` (crate), and the event's own fields, starting with `topic`. The same line feeds the
//! trace hash, so equal hashes mean equal traces.

use std::{
    backtrace::Backtrace,
    fmt::Write as _,
    fs::File,
    hash::{DefaultHasher, Hasher},
    io::{BufWriter, Write},
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use run_protocol::{RunSpec, TraceMode};
use serde::{Serialize, Serializer as _};
use tokio::{tasks, time::Instant};
use trace::{Fields as _, Name};
use tracing::{Event, Level, Metadata, Subscriber, span};

use crate::{
    checks::{Checks, MessageStorm},
    context::Sim,
    habits,
    lock::Lock,
    places,
    row::{EventFields, Value},
};

/// The crates whose events belong to a run.
const RECORDED_CRATES: [&str; 9] = [
    "labrpc",
    "raft",
    "kvraft",
    "shardctrler",
    "shardkv",
    "kvsrv1",
    "kvraft1",
    "shardkv1",
    "tests",
];
/// The crate whose very numerous events the checks do not need.
const CRATE_IGNORED_BY_CHECKS: &str = "labrpc";
/// The target of labrpc's event for a message storm. It is always needed, because it ends the run.
const STORM_EVENT_TARGET: &str = "labrpc::storm";
/// The target of labrpc's event for a call with a deadline. Only the report of a failure uses it.
const DEADLINE_EVENT_TARGET: &str = "labrpc::deadline";

/// The number of events so far. The watchdog treats new events as progress.
static EVENTS: AtomicU64 = AtomicU64::new(0);

/// Whether the solution's own events report its servers' state.
static SOLUTION_REPORTS_STATE: AtomicBool = AtomicBool::new(false);

impl Sim {
    /// Returns whether the framework must record the servers' state, because this run is traced and
    /// the solution does not record it.
    pub fn must_record_server_states(&self) -> bool {
        tracing::event_enabled!(target: "labrpc", Level::TRACE)
            && !SOLUTION_REPORTS_STATE.load(Ordering::Relaxed)
    }
}

/// Returns the number of events so far.
pub(crate) fn event_count() -> u64 {
    EVENTS.load(Ordering::Relaxed)
}

/// Receives all events, passes them to the checks, and records them if requested. Clones share the
/// same state.
#[derive(Clone)]
pub(crate) struct Recorder {
    tape: Option<Arc<Lock<TraceWriter>>>,
    checks: Checks,
    start: Instant,
}

/// Hashes and counts a run's events, and writes them to the trace file if there is one.
struct TraceWriter {
    hash: DefaultHasher,
    events: u64,
    file: Option<BufWriter<File>>,
    line: Vec<u8>,
}

impl Recorder {
    /// Installs the recorder for the whole process. Must be called inside the runtime.
    pub(crate) fn install(
        spec: &RunSpec,
        schedule: Vec<String>,
        checks: Checks,
    ) -> std::io::Result<Recorder> {
        let tape = |file| {
            Arc::new(Lock::new(TraceWriter {
                hash: DefaultHasher::new(),
                events: 0,
                file,
                line: Vec::new(),
            }))
        };
        let tape = match &spec.trace {
            TraceMode::Off => None,
            TraceMode::Hash => Some(tape(None)),
            TraceMode::File(path) | TraceMode::Diagnosis(path) | TraceMode::Picture(path) => {
                Some(tape(Some(create_trace_file(path, spec, schedule)?)))
            }
        };
        let recorder = Recorder { tape, checks, start: Instant::now() };
        tracing::subscriber::set_global_default(recorder.clone()).map_err(std::io::Error::other)?;
        Ok(recorder)
    }

    /// Flushes the file. Returns the hash and the number of the events so far, if they are
    /// recorded.
    pub(crate) fn finish(&self) -> Option<(String, u64)> {
        let mut tape = self.tape.as_ref()?.lock();
        let flushed = tape.file.as_mut().map(BufWriter::flush);
        tape.stop_on_error(flushed);
        Some((format!("{:016x}", tape.hash.finish()), tape.events))
    }

    /// Flushes the file, unless a thread is writing an event.
    pub(crate) fn flush_if_unlocked(&self) {
        if let Some(mut tape) = self.tape.as_ref().and_then(|tape| tape.try_lock()) {
            let flushed = tape.file.as_mut().map(BufWriter::flush);
            tape.stop_on_error(flushed);
        }
    }

    /// Returns whether all events are recorded, rather than only checked.
    pub(crate) fn is_tracing(&self) -> bool {
        self.tape.is_some()
    }

    /// Processes an event from one of the run's crates.
    pub(crate) fn check_and_record_event(&self, target: &str, row: &EventFields) {
        EVENTS.fetch_add(1, Ordering::Relaxed);
        let krate = crate_of_target(target);
        if krate == "raft" && row.text(Name::Role).is_some() {
            SOLUTION_REPORTS_STATE.store(true, Ordering::Relaxed);
        }
        if krate == "tests" && row.text(Name::Event) == Some("crash") {
            tasks::record_crash(row.text(Name::Server).unwrap_or_default());
        }
        // A crashed Raft instance may still emit events. Check a Raft event only if it has an
        // incarnation number, which distinguishes the crashed instance from the restarted one.
        let is_vouched_for = krate != "raft" || row.number(Name::Incarnation).is_some();
        if krate != CRATE_IGNORED_BY_CHECKS && is_vouched_for && row.is_accepted_by_filter() {
            self.checks.observe(row);
        }
        if let Some(tape) = &self.tape {
            self.write(tape, row, target);
        }
    }

    /// Formats an event that is printed immediately, such as
    /// `0.522 s  server 0: votes for 2, term = 3`.
    fn format_for_terminal(&self, row: &EventFields) -> String {
        let seconds = self.start.elapsed().as_secs_f64();
        let sender = match row.text(Name::Server) {
            Some(number) if number.parse::<usize>().is_ok() => format!("server {number}: "),
            Some(name) => format!("{name}: "),
            None => String::new(),
        };
        let mut line =
            format!("{seconds:8.3} s  {sender}{}", row.text(Name::Event).unwrap_or_default());
        for (name, value) in
            row.fields_for_trace().filter(|(name, _)| !["event", "server", "topic"].contains(name))
        {
            write!(line, ", {name} = {value}").expect("a String takes everything");
        }
        line
    }

    /// Writes an event that already has its time and its target. The checks do not see it.
    pub(crate) fn write_complete_event(&self, event: &serde_json::Value) {
        if let (Some(tape), Some(event)) = (&self.tape, event.as_object()) {
            let mut fields: Vec<_> = event.iter().map(|(name, value)| (&**name, value)).collect();
            fields.sort_unstable_by_key(|(name, _)| *name);
            tape.lock().write(&fields);
        }
    }

    /// Adds the current time and the target to an event, and writes it to the trace.
    fn write(&self, tape: &Lock<TraceWriter>, row: &EventFields, target: &str) {
        let micros = self.start.elapsed().as_micros() as u64;
        let mut fields = vec![("t", Value::Number(micros)), ("target", Value::Text(target))];
        fields.extend(row.fields_for_trace());
        fields.sort_unstable_by_key(|(name, _)| *name);
        tape.lock().write(&fields);
    }
}

impl TraceWriter {
    /// Stops writing the trace after an error. A full disk does not fail the run, whose verdict is
    /// valid without the rest of the trace.
    fn stop_on_error(&mut self, written: Option<std::io::Result<()>>) {
        if let Some(Err(error)) = written {
            eprintln!("{}{error}", trace::INCOMPLETE_TRACE_PREFIX);
            // Discard the buffer, because dropping the writer would retry the write and fail again.
            drop(self.file.take().map(BufWriter::into_parts));
        }
    }

    /// Writes an event whose fields are sorted by name.
    fn write(&mut self, event: &[(&str, impl Serialize)]) {
        self.line.clear();
        let fields = event.iter().map(|(name, value)| (name, value));
        serde_json::Serializer::new(&mut self.line)
            .collect_map(fields)
            .expect("an event is plain JSON");
        self.line.push(b'\n');
        self.hash.write(&self.line);
        self.events += 1;
        let line = &self.line;
        let written = self.file.as_mut().map(|file| file.write_all(line));
        self.stop_on_error(written);
    }
}

impl Subscriber for Recorder {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let krate = crate_of_target(metadata.target());
        let is_wanted = self.tape.is_some()
            || krate != CRATE_IGNORED_BY_CHECKS
            || [STORM_EVENT_TARGET, DEADLINE_EVENT_TARGET].contains(&metadata.target());
        metadata.is_event() && RECORDED_CRATES.contains(&krate) && is_wanted
    }

    fn event(&self, event: &Event<'_>) {
        let target = event.metadata().target();
        if target == DEADLINE_EVENT_TARGET {
            return habits::record_call_with_deadline();
        }
        let is_printed = *event.metadata().level() <= Level::DEBUG;
        let mut row = EventFields::new(self.tape.is_some() || target == STORM_EVENT_TARGET);
        row.fill_from_event(event);
        if target == STORM_EVENT_TARGET {
            // The storm event is emitted while a request is being sent, so the current stack shows
            // the sender.
            let sender =
                places::relevant_frames_of(&Backtrace::force_capture()).places.into_iter().next();
            let places = sender
                .map(|place| format!("the last of these requests was sent at {place}"))
                .into_iter()
                .collect();
            self.checks.record_storm(MessageStorm { whose: row.describe_storm(), places });
        }
        if !["labrpc", "tests"].contains(&crate_of_target(target)) {
            add_missing_fields(&mut row);
        }
        if is_printed {
            println!("{}", self.format_for_terminal(&row));
        }
        self.check_and_record_event(target, &row);
    }

    // Spans are ignored.
    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }
    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}

/// Returns the crate name in an event's target.
fn crate_of_target(target: &str) -> &str {
    target.split("::").next().unwrap_or_default()
}

/// Adds the fields that a lab's event may omit: the topic, and the server that owns the current
/// task.
fn add_missing_fields(row: &mut EventFields) {
    if row.text(Name::Topic).is_none() {
        row.add_text("topic", "NOTE");
    }
    if row.text(Name::Server).is_none()
        && let Some(server) = tasks::current()
    {
        row.add_text("server", &server);
    }
}

/// Creates the trace file and writes its header.
fn create_trace_file(
    path: &Path,
    spec: &RunSpec,
    schedule: Vec<String>,
) -> std::io::Result<BufWriter<File>> {
    let RunSpec { part, test, seed, clock, .. } = spec.clone();
    let mut file = BufWriter::new(File::create(path)?);
    let header = trace::Header { trace: trace::VERSION, part, test, seed, clock, schedule };
    file.write_all(&header.to_line())?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::row::FieldValue;

    /// A violated invariant ends a run immediately, and events count as progress. Here two servers
    /// claim to lead the same term.
    #[test]
    fn events_are_checked_during_the_run() {
        let checks = Checks::new(true);
        let recorder = Recorder { tape: None, checks: checks.clone(), start: Instant::now() };
        let elected = |server: &str| {
            let (role, log, last_log_index) = ("leader", "", 0_u64);
            tracing::trace!(target: "raft", topic = "LEADER", server, term = 1_u64, life = 0_u64, role, commit = 0_u64, log, last_log_index, "elected");
        };
        let before = event_count();
        tracing::subscriber::with_default(recorder, || {
            elected("0");
            assert!(event_count() > before);
            assert!(checks.take_violation().is_none(), "there is one leader");
            elected("1");
        });
        assert_eq!(
            checks.take_violation().map(|found| found.rule),
            Some("Election Safety (Figure 3, §5.2)")
        );
    }

    /// A student's one-line event shows when and on which server it happened. Here a server's task
    /// emits an event that has neither field.
    #[tokio::test(start_paused = true)]
    async fn the_recorder_adds_the_time_and_the_server_to_an_event() {
        let recorder = Recorder { tape: None, checks: Checks::default(), start: Instant::now() };
        tokio::time::advance(std::time::Duration::from_millis(522)).await;
        let mut row = EventFields::new(true);
        row.add_text("message", "votes for 2");
        row.add("term", FieldValue::Number(3));
        tasks::on_behalf_of("1", || add_missing_fields(&mut row));
        assert_eq!(
            recorder.format_for_terminal(&row),
            "   0.522 s  server 1: votes for 2, term = 3"
        );
        assert_eq!(row.text(Name::Topic), Some("NOTE"));
    }

    /// A correct Raft is not blamed for events that its crashed server still emits. The test
    /// reports two leaders of one term, without incarnations.
    #[test]
    fn events_without_an_incarnation_cause_no_violation() {
        let checks = Checks::new(true);
        let recorder = Recorder { tape: None, checks: checks.clone(), start: Instant::now() };
        tracing::subscriber::with_default(recorder, || {
            for server in ["0", "1"] {
                tracing::trace!(target: "raft", topic = "LEADER", server, term = 1, role = "leader", commit = 0, log = "", last_log_index = 0, "elected");
            }
        });
        assert!(checks.take_violation().is_none());
    }

    /// Returns the hash and the number of the events that `emit` emits `ms` milliseconds into the
    /// run.
    async fn trace_hash_of(emit: fn(), ms: u64) -> (String, u64) {
        let tape =
            TraceWriter { hash: DefaultHasher::new(), events: 0, file: None, line: Vec::new() };
        let tape = Some(Arc::new(Lock::new(tape)));
        let recorder = Recorder { tape, checks: Checks::default(), start: Instant::now() };
        tokio::time::advance(std::time::Duration::from_millis(ms)).await;
        tracing::subscriber::with_default(recorder.clone(), emit);
        recorder.finish().expect("there is a tape")
    }

    /// The order of an event's fields does not change a single byte of the trace.
    #[tokio::test(start_paused = true)]
    async fn field_order_does_not_change_the_hash() {
        let [one, other] = [
            || tracing::trace!(target: "raft", topic = "X", a = 1, b = 2, "event"),
            || tracing::trace!(target: "raft", topic = "X", b = 2, a = 1, "event"),
        ];
        assert_eq!(trace_hash_of(one, 0).await, trace_hash_of(other, 0).await);
    }

    /// Every difference between two runs changes the hash. The test varies the time, a value, the
    /// crate and the number of events.
    #[tokio::test(start_paused = true)]
    async fn any_difference_changes_the_hash() {
        let emit = || tracing::trace!(target: "raft", topic = "X", a = 1, "event");
        let others: [fn(); 3] = [
            || tracing::trace!(target: "raft", topic = "X", a = 2, "event"),
            || tracing::trace!(target: "tests", topic = "X", a = 1, "event"),
            || (0..2).for_each(|_| tracing::trace!(target: "raft", topic = "X", a = 1, "event")),
        ];
        let mut hashes = std::collections::BTreeSet::from([
            trace_hash_of(emit, 0).await.0,
            trace_hash_of(emit, 1).await.0,
        ]);
        for other in others {
            hashes.insert(trace_hash_of(other, 0).await.0);
        }
        assert_eq!(hashes.len(), 5);
    }
}
