//! Records the run's events: every `tracing` event of our own crates, stamped with the run's clock.
//!
//! One event is one JSON object in one line: `t` (microseconds since the start of the run), `target` (crate), then the
//! event's own fields, `topic` first. The same line feeds the trace hash, so equal hashes mean equal traces.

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

use protocol::{RunSpec, TraceMode};
use serde::Serializer as _;
use tokio::{tasks, time::Instant};
use trace::{Fields as _, Name};
use tracing::{Event, Level, Metadata, Subscriber, span};

use crate::{
    checks::{Checks, Storm},
    context::Sim,
    lock::Lock,
    places,
    row::{Row, Value},
};

/// The crates whose events belong to a run.
const TARGETS: [&str; 6] = ["labrpc", "raft", "kvraft", "shardctrler", "shardkv", "tests"];
/// The crate whose events the checks can do without. There are very many.
const UNCHECKED: &str = "labrpc";
/// But this one of it ends a run.
const STORM: &str = "labrpc::storm";

/// Events heard so far, for the guard: while there are new ones, something is going on.
static EVENTS: AtomicU64 = AtomicU64::new(0);

/// Whether the solution says by itself in which state its servers are.
static SAYS_ROLES: AtomicBool = AtomicBool::new(false);

impl Sim {
    /// Whether the state of servers must be written down for a solution that does not do so itself, because this run is recorded.
    pub fn lacks_states(&self) -> bool {
        tracing::event_enabled!(target: "labrpc", Level::TRACE) && !SAYS_ROLES.load(Ordering::Relaxed)
    }
}

/// The number of events so far.
pub(crate) fn events() -> u64 {
    EVENTS.load(Ordering::Relaxed)
}

/// Hears all events: passes them on to the checks, and writes them down if that is wanted. Clones share it.
#[derive(Clone)]
pub(crate) struct Recorder {
    tape: Option<Arc<Lock<Tape>>>,
    checks: Checks,
    start: Instant,
}

struct Tape {
    hash: DefaultHasher,
    events: u64,
    file: Option<BufWriter<File>>,
    line: Vec<u8>,
}

impl Recorder {
    /// Listens for the whole process. To be called inside the runtime.
    pub(crate) fn install(
        spec: &RunSpec,
        schedule: Vec<String>,
        checks: Checks,
    ) -> std::io::Result<Recorder> {
        let tape = |file| {
            Arc::new(Lock::new(Tape { hash: DefaultHasher::new(), events: 0, file, line: Vec::new() }))
        };
        let tape = match &spec.trace {
            TraceMode::Off => None,
            TraceMode::Hash => Some(tape(None)),
            TraceMode::File(path) | TraceMode::Picture(path) => {
                Some(tape(Some(begin(path, spec, schedule)?)))
            }
        };
        let recorder = Recorder { tape, checks, start: Instant::now() };
        tracing::subscriber::set_global_default(recorder.clone()).map_err(std::io::Error::other)?;
        Ok(recorder)
    }

    /// Hash and number of the events so far, if they are written down; flushes the file.
    pub(crate) fn finish(&self) -> Option<(String, u64)> {
        let mut tape = self.tape.as_ref()?.lock();
        let flushed = tape.file.as_mut().map(BufWriter::flush);
        tape.keep_up(flushed);
        Some((format!("{:016x}", tape.hash.finish()), tape.events))
    }

    /// Whether all events are written down, and not only looked at.
    pub(crate) fn is_taping(&self) -> bool {
        self.tape.is_some()
    }

    /// Takes in an event of a crate that belongs to the run.
    pub(crate) fn take(&self, target: &str, row: &Row) {
        EVENTS.fetch_add(1, Ordering::Relaxed);
        let krate = krate(target);
        if krate == "raft" && row.text(Name::Role).is_some() {
            SAYS_ROLES.store(true, Ordering::Relaxed);
        }
        // A crashed server may still write events. Only one that says which incarnation it is can be held to them.
        let is_vouched_for = krate != "raft" || row.number(Name::Incarnation).is_some();
        if krate != UNCHECKED && is_vouched_for && row.is_checked() {
            self.checks.observe(row);
        }
        if let Some(tape) = &self.tape {
            self.write(tape, row, target);
        }
    }

    /// An event that its author wants to read at once: `0.522 s  server 0: votes for 2, term = 3`.
    fn said(&self, row: &Row) -> String {
        let seconds = self.start.elapsed().as_secs_f64();
        let sender = match row.text(Name::Server) {
            Some(number) if number.parse::<usize>().is_ok() => format!("server {number}: "),
            Some(name) => format!("{name}: "),
            None => String::new(),
        };
        let mut line = format!("{seconds:8.3} s  {sender}{}", row.text(Name::Event).unwrap_or_default());
        for (name, value) in row.written().filter(|(name, _)| !["event", "server", "topic"].contains(name)) {
            write!(line, ", {name} = {value}").expect("a String takes everything");
        }
        line
    }

    fn write(&self, tape: &Lock<Tape>, row: &Row, target: &str) {
        let micros = self.start.elapsed().as_micros() as u64;
        let mut fields = vec![("t", Value::Number(micros)), ("target", Value::Text(target))];
        fields.extend(row.written());
        fields.sort_unstable_by_key(|(name, _)| *name);
        tape.lock().write(&fields);
    }
}

impl Tape {
    /// A disk that is full is no fault of the run: its verdict stands without the rest of the trace.
    fn keep_up(&mut self, written: Option<std::io::Result<()>>) {
        if let Some(Err(error)) = written {
            eprintln!("{}{error}", trace::NOT_WHOLE);
            // Not dropped: a buffer tries once more, and complains again.
            drop(self.file.take().map(BufWriter::into_parts));
        }
    }

    /// The fields in the order of their names.
    fn write(&mut self, event: &[(&str, Value<'_>)]) {
        self.line.clear();
        let fields = event.iter().map(|(name, value)| (name, value));
        serde_json::Serializer::new(&mut self.line).collect_map(fields).expect("an event is plain JSON");
        self.line.push(b'\n');
        self.hash.write(&self.line);
        self.events += 1;
        let line = &self.line;
        let written = self.file.as_mut().map(|file| file.write_all(line));
        self.keep_up(written);
    }
}

impl Subscriber for Recorder {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let krate = krate(metadata.target());
        let is_wanted = self.tape.is_some() || krate != UNCHECKED || metadata.target() == STORM;
        metadata.is_event() && TARGETS.contains(&krate) && is_wanted
    }

    fn event(&self, event: &Event<'_>) {
        let target = event.metadata().target();
        let mut row = Row::new(self.tape.is_some() || target == STORM);
        row.fill(event);
        if target == STORM {
            // It is emitted while a request is being sent, so the stack shows the sender.
            let sender = places::of(&Backtrace::force_capture()).places.into_iter().next();
            let places =
                sender.map(|place| format!("the last of them was sent at {place}")).into_iter().collect();
            self.checks.storm(Storm { whose: row.storm(), places });
        }
        if !["labrpc", "tests"].contains(&krate(target)) {
            complete(&mut row);
        }
        if *event.metadata().level() == Level::DEBUG {
            println!("{}", self.said(&row));
        }
        self.take(target, &row);
    }

    // Spans carry nothing here.
    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }
    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}

/// The crate of an event.
fn krate(target: &str) -> &str {
    target.split("::").next().unwrap_or_default()
}

/// What the author of a lab's event may leave out: a topic, and the server whose task it is.
fn complete(row: &mut Row) {
    if row.text(Name::Topic).is_none() {
        row.add_text("topic", "NOTE");
    }
    if row.text(Name::Server).is_none()
        && let Some(server) = tasks::current()
    {
        row.add_text("server", &server);
    }
}

/// A new file with its first line.
fn begin(path: &Path, spec: &RunSpec, schedule: Vec<String>) -> std::io::Result<BufWriter<File>> {
    let RunSpec { part, test, seed, clock, .. } = spec.clone();
    let mut file = BufWriter::new(File::create(path)?);
    let header = trace::Header { trace: trace::VERSION, part, test, seed, clock, schedule };
    file.write_all(&header.to_line())?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::row::Cell;

    /// Goal: a broken invariant ends a run at once, and where something happens, nothing hangs. Method: two servers say that they lead one term.
    #[test]
    fn a_run_that_goes_on_is_checked() {
        let checks = Checks::new(true);
        let recorder = Recorder { tape: None, checks: checks.clone(), start: Instant::now() };
        let elected = |server: &str| {
            let (role, log, last_log_index) = ("leader", "", 0_u64);
            tracing::trace!(target: "raft", topic = "LEADER", server, term = 1_u64, life = 0_u64, role, commit = 0_u64, log, last_log_index, "elected");
        };
        let before = events();
        tracing::subscriber::with_default(recorder, || {
            elected("0");
            assert!(events() > before);
            assert!(checks.take().is_none(), "there is one leader");
            elected("1");
        });
        assert_eq!(checks.take().map(|found| found.rule), Some("Election Safety (Figure 3, §5.2)"));
    }

    /// Goal: a student's one-line event says when and where it happened. Method: the task of a server writes one without any field.
    #[tokio::test(start_paused = true)]
    async fn an_event_has_its_time_and_its_server() {
        let recorder = Recorder { tape: None, checks: Checks::default(), start: Instant::now() };
        tokio::time::advance(std::time::Duration::from_millis(522)).await;
        let mut row = Row::new(true);
        row.add_text("message", "votes for 2");
        row.add("term", Cell::Number(3));
        tasks::on_behalf_of("1", || complete(&mut row));
        assert_eq!(recorder.said(&row), "   0.522 s  server 1: votes for 2, term = 3");
        assert_eq!(row.text(Name::Topic), Some("NOTE"));
    }

    /// Goal: a correct Raft is not accused because its crashed server still writes events. Method: two leaders of a term, without incarnations.
    #[test]
    fn events_without_an_incarnation_accuse_nobody() {
        let checks = Checks::new(true);
        let recorder = Recorder { tape: None, checks: checks.clone(), start: Instant::now() };
        tracing::subscriber::with_default(recorder, || {
            for server in ["0", "1"] {
                tracing::trace!(target: "raft", topic = "LEADER", server, term = 1, role = "leader", commit = 0, log = "", last_log_index = 0, "elected");
            }
        });
        assert!(checks.take().is_none());
    }

    /// Hash and number of the events that are emitted, so many milliseconds after the start of the run.
    async fn hash(emit: fn(), ms: u64) -> (String, u64) {
        let tape = Tape { hash: DefaultHasher::new(), events: 0, file: None, line: Vec::new() };
        let tape = Some(Arc::new(Lock::new(tape)));
        let recorder = Recorder { tape, checks: Checks::default(), start: Instant::now() };
        tokio::time::advance(std::time::Duration::from_millis(ms)).await;
        tracing::subscriber::with_default(recorder.clone(), emit);
        recorder.finish().expect("there is a tape")
    }

    /// Goal: an event may name its fields in any order, and the trace is the same, byte by byte.
    #[tokio::test(start_paused = true)]
    async fn the_order_of_fields_does_not_count() {
        let [one, other] = [
            || tracing::trace!(target: "raft", topic = "X", a = 1, b = 2, "event"),
            || tracing::trace!(target: "raft", topic = "X", b = 2, a = 1, "event"),
        ];
        assert_eq!(hash(one, 0).await, hash(other, 0).await);
    }

    /// Goal: whatever is not the same in two runs is noticed. Method: another time, another value, another crate, and one event more.
    #[tokio::test(start_paused = true)]
    async fn each_difference_is_another_trace() {
        let emit = || tracing::trace!(target: "raft", topic = "X", a = 1, "event");
        let others: [fn(); 3] = [
            || tracing::trace!(target: "raft", topic = "X", a = 2, "event"),
            || tracing::trace!(target: "tests", topic = "X", a = 1, "event"),
            || (0..2).for_each(|_| tracing::trace!(target: "raft", topic = "X", a = 1, "event")),
        ];
        let mut hashes = std::collections::BTreeSet::from([hash(emit, 0).await.0, hash(emit, 1).await.0]);
        for other in others {
            hashes.insert(hash(other, 0).await.0);
        }
        assert_eq!(hashes.len(), 5);
    }
}
