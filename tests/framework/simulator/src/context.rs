//! The context that a test body receives: the run's clock, its random streams, and methods to fail.

use std::{
    fmt::Display,
    hash::{DefaultHasher, Hasher},
    panic::Location,
    sync::{
        Arc, Once,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use rand::{SeedableRng, rngs::SmallRng};
use run_protocol::{
    Clock, Failure, FailureKind, FaultSelection, RunMessage, RunSpec, Section, TaskLocation,
};
use tokio::{sync::Notify, time::Instant};

pub use self::judging::RuleGuard;
use crate::{
    case::Case,
    checks::{BrokenRule, Checks, MessageStorm, Proof},
    habits,
    lock::Lock,
    panics,
    payloads::PreviousPayloads,
    places, record,
    scheduler::Scheduler,
    system::{clock::with_real_time, cpu},
    waits::StallReport,
    wire::RunOutput,
    work::WorkMeter,
};

/// A test body's handle to its run. Clones are cheap and refer to the same run.
#[derive(Clone)]
pub struct Sim {
    pub(crate) shared: Arc<RunState>,
}

/// The state of a run, which all clones of its [`Sim`] share.
pub(crate) struct RunState {
    pub(crate) spec: RunSpec,
    title: &'static str,
    /// The name from which the run's random streams are derived.
    name_for_streams: String,
    wire: RunOutput,
    checks: Checks,
    /// The schedule or search that replaces random decisions, if there is one.
    pub(crate) scheduler: Option<Arc<Scheduler>>,
    start: Instant,
    wall_start: std::time::Instant,
    pub(crate) work: Lock<WorkMeter>,
    notes: Lock<RunNotes>,
    scatter: Lock<SmallRng>,
    pub(crate) payloads: Lock<PreviousPayloads>,
    /// Where the tasks were when the run was ended for making no progress.
    pub(crate) stalled_tasks: Lock<Vec<TaskLocation>>,
    pub(crate) failed: Notify,
    /// Whether the record of this run has been sent, or is about to be.
    pub(crate) reported: Once,
    /// The number of live `FrameworkWorkGuard` guards. While it is above zero, the test framework
    /// is doing lengthy work that is not charged to the run.
    own_works: AtomicUsize,
}

/// What has been recorded about the run so far.
#[derive(Default)]
struct RunNotes {
    failure: Option<Failure>,
    sections: Vec<Section>,
    /// The steps in progress, oldest first. There are several only if the test runs several tasks.
    steps: Vec<(u64, String)>,
    next_step: u64,
    reporter: Option<ServerStatesFn>,
    counter: Option<WorkDoneFn>,
    symptom: Option<symptom::DeclaredSymptom>,
    judging: judging::Judging,
    event_sources: Vec<other_processes::EventSource>,
}

/// A function that describes how much work the test has done, e.g. `300 operations`.
type WorkDoneFn = Arc<dyn Fn() -> String + Send + Sync>;
/// A function that describes what every server is doing, with one line per server.
type ServerStatesFn = Arc<dyn Fn() -> Vec<String> + Send + Sync>;

/// A step of the test that is in progress. The step ends when this guard is dropped.
pub struct StepGuard {
    sim: Sim,
    id: u64,
}

impl Drop for StepGuard {
    fn drop(&mut self) {
        self.sim.shared.notes.lock().steps.retain(|(id, _)| *id != self.id);
    }
}

/// Marks lengthy work by the test framework itself. The work ends when this guard is dropped.
pub struct FrameworkWorkGuard {
    sim: Sim,
}

impl Drop for FrameworkWorkGuard {
    fn drop(&mut self) {
        self.sim.shared.own_works.fetch_sub(1, Ordering::AcqRel);
    }
}

/// Derives the seed of a named random stream from the run's seed, the test's name and the stream's
/// name.
fn stream_seed(seed: u64, test: &str, stream: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    hasher.write_u64(seed);
    hasher.write(test.as_bytes());
    hasher.write(stream.as_bytes());
    hasher.finish()
}

impl Sim {
    /// Creates the context of a run, and starts the run's clock. Must be called inside the run's
    /// runtime. Unit tests have no `case`.
    pub(crate) fn new(
        spec: RunSpec,
        case: Option<&Case>,
        wire: RunOutput,
        checks: Checks,
        scheduler: Option<Arc<Scheduler>>,
    ) -> Self {
        let name_for_streams =
            case.and_then(|case| case.played_test).unwrap_or(&spec.test).to_owned();
        let scatter = Lock::new(SmallRng::seed_from_u64(stream_seed(
            spec.seed,
            &name_for_streams,
            "scatter",
        )));
        let shared = RunState {
            spec,
            title: case.map_or("", |case| case.about.title),
            name_for_streams,
            scatter,
            wire,
            checks,
            scheduler,
            start: Instant::now(),
            wall_start: with_real_time(std::time::Instant::now),
            work: Lock::default(),
            notes: Lock::default(),
            payloads: Lock::default(),
            stalled_tasks: Lock::default(),
            failed: Notify::new(),
            reported: Once::new(),
            own_works: AtomicUsize::new(0),
        };
        Sim { shared: Arc::new(shared) }
    }

    /// Returns the clock of this run.
    pub fn clock(&self) -> Clock {
        self.shared.spec.clock
    }

    /// Returns the time since the start of the run, on its own clock.
    pub fn now(&self) -> Duration {
        self.shared.start.elapsed()
    }

    pub(crate) fn wall_seconds(&self) -> f64 {
        with_real_time(|| self.shared.wall_start.elapsed()).as_secs_f64()
    }

    /// Returns the seed for the named stream. Every consumer of randomness has its own stream, so
    /// that a change in one consumer does not affect the others.
    pub fn seed(&self, stream: &str) -> u64 {
        stream_seed(self.shared.spec.seed, &self.shared.name_for_streams, stream)
    }

    /// Returns a generator for the named random stream.
    pub fn rng(&self, stream: &str) -> SmallRng {
        SmallRng::seed_from_u64(self.seed(stream))
    }

    /// Yields a random number of times. Await this at the start of a task that should race with
    /// others, because on the virtual clock tasks would otherwise always start in the order in
    /// which they were spawned.
    pub async fn yield_randomly(&self) {
        if self.clock() == Clock::Virtual {
            let rounds = rand::RngExt::random_range(&mut *self.shared.scatter.lock(), 0..8);
            for _ in 0..rounds {
                tokio::task::yield_now().await;
            }
        }
    }

    /// Records what the test is doing, for the report of a hang.
    #[track_caller]
    pub fn begin_step(&self, what: impl Display) -> StepGuard {
        self.begin_step_at(what, Location::caller())
    }

    /// Like `begin_step`, for a helper that passes on its caller's location.
    pub fn begin_step_at(&self, what: impl Display, at: &Location<'_>) -> StepGuard {
        let mut notes = self.shared.notes.lock();
        let id = notes.next_step;
        notes.next_step += 1;
        notes.steps.push((id, format!("{what} at {}:{}", at.file(), at.line())));
        StepGuard { sim: self.clone(), id }
    }

    /// Fails the run because one of the test's checks failed, and ends the calling task.
    #[track_caller]
    pub fn fail(&self, message: impl Display) -> ! {
        self.fail_at(FailureKind::Check, message, Location::caller())
    }

    /// Like `fail`, with the given kind of failure and source location.
    pub fn fail_at(&self, kind: FailureKind, message: impl Display, at: &Location<'_>) -> ! {
        panics::let_other_threads_catch_up(self);
        match kind {
            FailureKind::Check => self.attribute_failure(Proof::Check),
            FailureKind::Apply => self.attribute_failure(Proof::SafetyViolation),
            _ => {}
        }
        self.note_failure(kind, message.to_string(), at.file(), at.line());
        // Avoid `panic!`, because the panic hook would record the failure a second time.
        std::panic::resume_unwind(Box::new("the run has failed"))
    }

    /// Ends the run as skipped, because the solution lacks an optional feature or the test's
    /// situation has not come about. The output says so, and the exit status is that of a pass.
    pub fn skip(&self, reason: impl Display) -> ! {
        self.report_section_passed(Section::skipped(
            self.shared.spec.test.clone(),
            &reason,
            self.now().as_secs_f64(),
        ));
        self.shared.notes.lock().judging.skip_reason = Some(reason.to_string());
        self.shared.failed.notify_one();
        std::panic::resume_unwind(Box::new("the run was skipped"))
    }

    /// Returns whether [`Sim::skip`] has ended the run.
    pub(crate) fn is_skipped(&self) -> bool {
        self.shared.notes.lock().judging.skip_reason.is_some()
    }

    /// Fails the run unless the condition holds.
    #[track_caller]
    pub fn check(&self, holds: bool, message: impl Display) {
        if !holds {
            self.fail(message);
        }
    }

    /// Sets the function that describes what every server is doing, for the report of a failure. It
    /// must not block.
    pub fn set_server_state_reporter(
        &self,
        reporter: impl Fn() -> Vec<String> + Send + Sync + 'static,
    ) {
        self.shared.notes.lock().reporter = Some(Arc::new(reporter));
    }

    /// Sets the function that reports how much work is done, e.g. `300 operations`, for the report
    /// of a run that is too slow. It must not block.
    pub fn set_work_done_reporter(&self, counter: impl Fn() -> String + Send + Sync + 'static) {
        self.shared.notes.lock().counter = Some(Arc::new(counter));
    }

    /// Returns how much work is done, or an empty string if the test does not count it.
    pub(crate) fn describe_work_done(&self) -> String {
        let counter = self.shared.notes.lock().counter.clone();
        counter.map(|count| count()).unwrap_or_default()
    }

    /// Returns the CPU time that the run has used so far. CPU time does not advance the virtual
    /// clock.
    pub fn cpu_time(&self) -> Duration {
        cpu::total_cpu_time_of_run()
    }

    /// Declares that the test framework is doing lengthy work, such as checking a history, until
    /// the returned guard is dropped. That work has a separate budget: its CPU time is not charged
    /// to the run, and a stopped clock is not treated as a hang.
    pub fn begin_framework_work(&self) -> FrameworkWorkGuard {
        self.shared.own_works.fetch_add(1, Ordering::AcqRel);
        FrameworkWorkGuard { sim: self.clone() }
    }

    /// Returns whether the test framework is doing lengthy work that is not charged to the run. See
    /// [`Sim::begin_framework_work`].
    pub(crate) fn is_doing_framework_work(&self) -> bool {
        self.shared.own_works.load(Ordering::Acquire) > 0
    }

    /// Returns the part of the course that the test belongs to, such as `2A`.
    pub fn part(&self) -> &str {
        &self.shared.spec.part
    }

    /// Returns the test's title from its row in `CASES`.
    pub fn title(&self) -> &'static str {
        self.shared.title
    }

    /// Announces a titled section of the test.
    pub fn begin_section(&self, title: &str) {
        tracing::trace!(target: "tests", topic = "TEST", title, "begin");
        self.send_progress_message(&RunMessage::Begin(title.into()));
    }

    /// Adds a line of narration to the trace that says what is happening now. `lab scenario` prints
    /// it with the time.
    pub fn narrate(&self, text: impl Display) {
        tracing::trace!(target: "tests", topic = "TEST", text = %text, "scene");
        self.shared.notes.lock().judging.narration = Some(text.to_string());
    }

    /// Reports that a section of the test has passed. Does nothing if the checks have found a
    /// violation that is not reported yet.
    pub fn report_section_passed(&self, section: Section) {
        if self.shared.checks.has_violation() {
            return;
        }
        self.send_progress_message(&RunMessage::Passed(section.clone()));
        self.shared.notes.lock().sections.push(section);
    }

    /// Sends a progress message to the parent process. Does nothing during a search through
    /// schedules, which would send a thousand such messages a second.
    fn send_progress_message(&self, message: &RunMessage) {
        if !matches!(self.shared.spec.play, FaultSelection::Search(_)) {
            self.shared.wire.send(message);
        }
    }

    /// Returns the checks that run alongside every test.
    pub fn checks(&self) -> &Checks {
        &self.shared.checks
    }

    /// Records a violated invariant or a message storm as the run's failure, if the checks found
    /// one.
    pub(crate) fn note_violation(&self) {
        self.attribute_pending_violation();
        if let Some(broken) = self.shared.checks.take_violation() {
            // A warning about the same rule would only repeat the violation.
            let is_other_rule = self.shared.checks.rule_of_first_warning() != Some(broken.rule);
            let earlier = self.shared.checks.warning().filter(|_| is_other_rule);
            let message = match earlier {
                Some(warning) => {
                    format!("{}\n{}{warning}", broken.message, Failure::EARLIER_WARNING_PREFIX)
                }
                None => broken.message,
            };
            let story = self.story_of_broken_rule().into_iter().collect();
            self.store_first_failure(FailureKind::Check, message, "", 0, story);
        }
        if let Some(MessageStorm { whose, places }) = self.shared.checks.take_storm() {
            self.store_first_failure(
                FailureKind::Storm,
                format!("a storm of messages: {whose}"),
                "",
                0,
                places,
            );
        }
    }

    /// Records the run's first failure. Later failures are only its consequences. A pending
    /// violation of an invariant takes precedence, because it happened first.
    pub fn note_failure(&self, kind: FailureKind, message: String, file: &str, line: u32) {
        self.note_failure_with(kind, message, file, line, Vec::new());
    }

    /// Like `note_failure`, with source locations that help to explain the failure.
    pub(crate) fn note_failure_with(
        &self,
        kind: FailureKind,
        message: String,
        file: &str,
        line: u32,
        mut places: Vec<String>,
    ) {
        let file = &*places::normalize_path(file);
        places.extend(habits::notes_on_failure(kind, &message));
        places.extend(self.shared.checks.skipped_checks_note());
        self.attribute_pending_violation();
        let broken = self.shared.checks.take_violation();
        if let Some(BrokenRule { message: reason, .. }) = broken {
            let place = if file.is_empty() { String::new() } else { format!(", at {file}:{line}") };
            let message = format!("{reason}\nthen{place}: {message}");
            return self.store_first_failure(FailureKind::Check, message, "", 0, places);
        }
        // Keep the failure in the first line and insert the possible cause after it, because the
        // cause is only a guess.
        let message = match (self.possible_cause_line(kind), message.split_once('\n')) {
            (None, _) => message,
            (Some(explanation), None) => format!("{message}\n{explanation}"),
            (Some(explanation), Some((first, rest))) => format!("{first}\n{explanation}\n{rest}"),
        };
        self.store_first_failure(kind, message, file, line, places);
    }

    /// Returns a line about what may have led to a failure of this kind: the run's warning, or else
    /// a heuristic's guess.
    fn possible_cause_line(&self, kind: FailureKind) -> Option<String> {
        if kind.is_framework_or_machine_fault() || self.failure().is_some() {
            return None;
        }
        if let Some(warning) = self.shared.checks.warning() {
            return Some(format!("{}{warning}", Failure::EARLIER_WARNING_PREFIX));
        }
        // Other kinds of failure, such as a panic, already name their cause, so they need no guess.
        if !matches!(kind, FailureKind::Check | FailureKind::Apply | FailureKind::TimeLimit) {
            return None;
        }
        Some(format!(
            "{}{}",
            Failure::POSSIBLE_CAUSE_PREFIX,
            self.shared.checks.possible_cause(self.now())?
        ))
    }

    /// Fails the run because it makes no progress. The failure's location is the test's current
    /// line, if the report has one.
    pub(crate) fn fail_as_stalled(
        &self,
        kind: FailureKind,
        message: String,
        standing: StallReport,
    ) {
        let StallReport { test, places, tasks } = standing;
        *self.shared.stalled_tasks.lock() = tasks;
        let (file, line) = test.map_or_else(Default::default, |test| (test.file, test.line));
        self.note_failure_with(kind, message, &file, line, places);
    }

    /// Stores the run's failure with the steps in progress and the servers' states, unless a
    /// failure is already stored. Then wakes the run so that it ends.
    fn store_first_failure(
        &self,
        kind: FailureKind,
        message: String,
        file: &str,
        line: u32,
        places: Vec<String>,
    ) {
        let seconds = self.now().as_secs_f64();
        let mut notes = self.shared.notes.lock();
        if notes.failure.is_none() {
            notes.trace_event_sources();
            self.trace_failure(kind, notes.symptom, &message, (file, line));
            let step =
                notes.steps.iter().map(|(_, step)| step.as_str()).collect::<Vec<_>>().join("; ");
            let file = file.to_owned();
            notes.failure = Some(Failure {
                file,
                line,
                step,
                seconds,
                places,
                ..record::failure_without_location(kind, message)
            });
            let reporter = notes.reporter.clone();
            drop(notes);
            // Describe the servers now. By the time the run is reported, the harness may have been
            // dropped along with the failed task.
            let servers = reporter.map(|report| report()).unwrap_or_default();
            self.shared
                .notes
                .lock()
                .failure
                .iter_mut()
                .for_each(|failure| failure.servers.clone_from(&servers));
        } else {
            drop(notes);
        }
        self.shared.failed.notify_one();
    }

    /// Returns the failure, if there is one yet, with what every server was doing at that time.
    pub(crate) fn failure(&self) -> Option<Failure> {
        self.shared.notes.lock().failure.clone()
    }

    /// Returns whether a failure has been recorded, or false if finding out would block.
    pub(crate) fn is_known_to_have_failed(&self) -> bool {
        self.shared.notes.try_lock().is_some_and(|notes| notes.failure.is_some())
    }

    pub(crate) fn sections(&self) -> Vec<Section> {
        self.shared.notes.lock().sections.clone()
    }

    pub(crate) fn run_output(&self) -> &RunOutput {
        &self.shared.wire
    }
}

mod judging;
mod other_processes;
mod symptom;
#[cfg(test)]
mod tests;
mod unwatched;
