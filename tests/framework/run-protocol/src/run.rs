//! The messages between a run and the process that started it.
//!
//! A run executes one combination of test, seed and clock in its own process. The parent starts a
//! suite's program with a socket as standard input, writes one [`RunSpec`] line to it, and reads
//! [`RunMessage`] lines back. A run passes only if a [`RunRecord`] with the parent's nonce arrives
//! and reports success. The exit status proves nothing.

use std::{fmt::Display, path::PathBuf};

use serde::{Deserialize, Serialize};

/// Which clock a run uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Clock {
    /// A paused tokio clock on one thread. Sleeping takes no real time, and the same seed gives
    /// exactly the same run.
    #[default]
    Virtual,
    /// Multi-threaded runtime in real time, as the course runs its tests.
    Real,
}

impl Clock {
    /// All clocks, with the default first.
    pub const ALL: [Clock; 2] = [Clock::Virtual, Clock::Real];

    /// Returns the name used on the command line and in reports.
    pub fn name(self) -> &'static str {
        match self {
            Clock::Virtual => "virtual",
            Clock::Real => "real",
        }
    }
}

/// How the run's events are recorded.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TraceMode {
    /// Nothing is recorded (and recording costs nothing).
    Off,
    /// Only a running hash and a count are kept, see [`RunRecord::trace_hash`].
    Hash,
    /// Every event is written to this file as a JSON line; the hash is kept too.
    File(PathBuf),
    /// Like `File`, but faster, for the diagnosis of a failure other than a panic. Requests do not
    /// capture a backtrace when they are sent, so a panic report does not show the sender.
    Diagnosis(PathBuf),
    /// Like `Diagnosis`, but faster still, for a user who is waiting for a diagram. The bytes of
    /// log entries, snapshots and messages are not recorded.
    Picture(PathBuf),
}

/// The specification of one run. It is the only line that the parent sends.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunSpec {
    /// A secret value for this run. The run's final record must repeat it, or else the record is
    /// treated as forged.
    pub nonce: String,
    /// The part of the course that the test belongs to, see [`crate::TestCase::part`].
    pub part: String,
    /// Official name, see [`crate::TestCase::name`].
    pub test: String,
    /// Everything random in the run is derived from this number.
    pub seed: u64,
    /// The clock to use.
    pub clock: Clock,
    /// What to record.
    pub trace: TraceMode,
    /// The run's limit in seconds: CPU time on the virtual clock, wall time on the real clock.
    pub wall_limit_seconds: f64,
    /// Overrides the default limit, in seconds, on the run's own clock.
    #[serde(default)]
    pub seconds_max: Option<f64>,
    /// How faults are chosen. On the real clock they are always random.
    #[serde(default)]
    pub play: FaultSelection,
    /// If true, the first warning fails the run. See [`RunRecord::warning`].
    #[serde(default)]
    pub strict: bool,
    /// If true, the grader's sandbox limits the run's memory, and a [`SuddenEnd`] is not located.
    #[serde(default)]
    pub is_graded: bool,
    /// If true, the parent has a note from another run, so this one need not spend time on a
    /// [`RunMessage::BlockingCall`].
    #[serde(default)]
    pub has_blocking_note: bool,
}

impl RunSpec {
    /// On Linux, a run that is not graded is stopped at this much resident memory.
    pub const MEMORY_BYTES_MAX: u64 = 2_000_000_000;
}

/// How faults are chosen, such as which message is lost or which server crashes after which save.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FaultSelection {
    /// Randomly, from the seed.
    #[default]
    Chance,
    /// Randomly, and all faults are written to this file as a schedule.
    Noted(PathBuf),
    /// From the schedule in this file. Faults that it does not list do not happen.
    Schedule(PathBuf),
    /// By a search, which tries every schedule with a given number of faults. All of them start
    /// from the same run.
    Search(SearchParameters),
}

/// The parameters of a search through all schedules with a given number of faults.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SearchParameters {
    /// The exact number of faults in each schedule.
    pub faults: usize,
    /// The schedules are divided into equal shares, one for each parallel process. This is the
    /// index, from 0, of the share that this process tries.
    pub share: u64,
    /// The number of parallel processes among which the schedules are divided.
    pub shares: u64,
    /// The fraction of the possible last faults that the search tries, sampled evenly. 1 means that
    /// it tries all of them.
    pub part: f64,
    /// Whether to also try schedules that are expected to be redundant.
    pub unreduced: bool,
    /// The search stops after this many seconds of wall time.
    pub seconds: f64,
    /// If true, running out of time before all schedules are tried is reported as a failure of the
    /// machine.
    pub to_the_end: bool,
    /// A file to which the search appends one [`SearchReport`] per line. If a schedule fails, the
    /// run's record reports that too.
    pub report: PathBuf,
    /// The schedule to follow, and the time in that run at which the search starts to inject
    /// faults. If `None`, the search covers the whole of a fault-free run.
    #[serde(default)]
    pub start: Option<SearchStartPoint>,
}

/// The starting point of a search: a schedule to follow, and the time in that run at which the
/// search starts to inject faults.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SearchStartPoint {
    /// The file with the schedule.
    pub schedule: PathBuf,
    /// The time, in milliseconds on the run's clock.
    pub at_ms: u64,
}

/// One report from a search through schedules: either a failing schedule was found, or the search
/// has ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SearchReport {
    /// A run failed. The search stops at the first failure.
    Found {
        /// The failing schedule, in the file format.
        schedule: String,
        /// How it failed.
        failure: Failure,
    },
    /// The search is over.
    Ended {
        /// The number of schedules tried.
        tried: u64,
        /// Whether the search tried all schedules, apart from those that the sampling fraction
        /// [`SearchParameters::part`] excluded.
        is_whole: bool,
    },
}

/// A message that the run sends to its parent process, as one line.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RunMessage {
    /// A titled section of the test began. Holds its official title, without the trailing `...`.
    Begin(String),
    /// A section passed.
    Passed(Section),
    /// A heartbeat from the run's watchdog thread, which has found no problem so far.
    /// The first one is sent just before the code under test starts.
    Alive,
    /// The run is using the CPU without making progress, so it may turn out to hang.
    Stalled,
    /// The code under test has blocked the thread on which all tasks run. Holds the call's source
    /// line and its remedy, which affect no result.
    BlockingCall(String),
    /// The run has exceeded [`RunSpec::MEMORY_BYTES_MAX`], and is about to be aborted.
    MemoryLimitReached,
    /// The process is about to end without a result.
    Ending(SuddenEnd),
    /// The run ended. This is the last message.
    Done(Box<RunRecord>),
}

/// When and where a run's process overflows its stack, exits or is aborted.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SuddenEnd {
    /// Seconds on the run's own clock.
    pub seconds: f64,
    /// The sentences for [`Failure::places`].
    pub places: Vec<String>,
}

/// The prefix of a skipped section's line.
const SKIPPED_LINE_PREFIX: &str = "  ... Skipped: ";

/// One titled section of a test. Most tests have exactly one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Section {
    /// The official title.
    pub title: String,
    /// Text the official tester prints in front of the statistics line, without a line break
    /// (usually empty).
    pub warning: String,
    /// The official statistics line, without a line break.
    pub line: String,
    /// Seconds since the section began, on the run's own clock.
    pub seconds: f64,
    /// Number of servers.
    pub servers: usize,
    /// Requests that the network accepted since the section began.
    pub rpcs: u64,
    /// Payload bytes since the section began.
    pub bytes: u64,
    /// Commands committed (Lab 2) or operations done (Labs 3 and 4) since the section began.
    pub operations: u64,
}

impl Section {
    /// Creates the section of a test that was skipped after `seconds` on the run's clock.
    pub fn skipped(test: String, reason: impl Display, seconds: f64) -> Section {
        let line = format!("{SKIPPED_LINE_PREFIX}{test}: {reason}");
        let (warning, title) = (String::new(), test);
        Section { title, warning, line, seconds, servers: 0, rpcs: 0, bytes: 0, operations: 0 }
    }

    /// Returns why `test` was skipped, if this line of its printed report says so.
    pub fn skip_reason_in_line<'a>(line: &'a str, test: &str) -> Option<&'a str> {
        line.strip_prefix(SKIPPED_LINE_PREFIX)?.strip_prefix(test)?.strip_prefix(": ")
    }

    /// Returns why the section was skipped, or `None` if it ran.
    pub fn why_skipped(&self) -> Option<&str> {
        Self::skip_reason_in_line(&self.line, &self.title)
    }
}

/// Why a run failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureKind {
    /// The tester found a broken invariant.
    Check,
    /// A task of the code under test panicked.
    Panic,
    /// The task that reads the apply channel saw servers apply different commands at one index, or
    /// apply commands out of order. The course calls this an "apply error".
    Apply,
    /// The test took longer than 120 seconds (Lab 1: 180) on its own clock.
    TimeLimit,
    /// No task can ever run again.
    Deadlock,
    /// The run makes no progress, because of an infinite loop or a blocking call that never
    /// returns.
    Hang,
    /// The run made progress, but exceeded its limit on CPU time.
    Slow,
    /// A message storm: more messages in one millisecond of virtual time than any solution needs.
    Storm,
    /// The process ended without a valid record (abort, exit, stack overflow, too much memory,
    /// kill). Set by the parent.
    Died,
    /// The test framework itself is at fault (for example: same seed, two different traces). Set by
    /// the parent.
    Harness,
    /// The machine lacks a resource that every run needs: threads, processes, open files, memory or
    /// disk space. This says nothing about the code under test.
    Machine,
}

impl FailureKind {
    /// Returns whether the framework or the machine is at fault, rather than the code under test.
    pub fn is_framework_or_machine_fault(self) -> bool {
        matches!(self, Self::Harness | Self::Machine)
    }

    /// Returns whether this kind of failure is detected by a watchdog, so that the point at which
    /// it ends a run depends on the machine. All other failures depend only on the seed.
    pub fn is_detected_by_watchdog(self) -> bool {
        matches!(self, Self::Hang | Self::Slow)
    }
}

/// How and where a run failed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Failure {
    /// The kind of failure.
    pub kind: FailureKind,
    /// What was expected and what was found.
    pub message: String,
    /// Source file, relative to the workspace.
    pub file: String,
    /// Line in that file.
    pub line: u32,
    /// The step of the test that was in progress, e.g. `one(…) at tests/src/raft/basic_2b.rs:31`.
    pub step: String,
    /// Seconds on the run's own clock when it happened.
    pub seconds: f64,
    /// What every server was doing: one line each.
    pub servers: Vec<String>,
    /// Complete sentences that name the source lines that led to the failure or at which tasks are
    /// waiting.
    #[serde(default)]
    pub places: Vec<String>,
}

impl Failure {
    /// The prefix of the line in a failure's message that reports a warning from before the
    /// failure.
    pub const EARLIER_WARNING_PREFIX: &str = "earlier in this run: ";
    /// The prefix of the line in a failure's message that suggests a possible, unproven cause.
    pub const POSSIBLE_CAUSE_PREFIX: &str = "possibly related: ";
    /// The prefix of the line in which a directed test states the cause that its steps prove.
    pub const CAUSE_PREFIX: &str = "cause: ";
    /// The words in a failure's message that report an abort, whichever of the run's processes has
    /// ended. The parent process replaces them if the Rust runtime has printed the reason.
    pub const ABORT_TEXT: &str = "the code aborted the process, as `std::process::abort` does";
    /// The start of a sentence in [`Self::places`] that names a caller.
    pub const CALLER_PREFIX: &str = "called from";

    /// Returns the cause that the test itself has stated. Such a cause assumes a correct Raft, so
    /// it does not count after a warning.
    pub fn stated_cause(&self) -> Option<&str> {
        let cause = self.message.lines().find_map(|line| line.strip_prefix(Self::CAUSE_PREFIX));
        cause.filter(|_| !self.message.contains(Self::EARLIER_WARNING_PREFIX))
    }

    /// Returns the line of the message that may explain the failure, including its prefix.
    pub fn explanation(&self) -> Option<&str> {
        let explains = |line: &&str| {
            line.starts_with(Self::EARLIER_WARNING_PREFIX)
                || line.starts_with(Self::POSSIBLE_CAUSE_PREFIX)
        };
        self.message.lines().nth(1).filter(explains)
    }

    /// Creates a failure without a source location.
    pub fn new(kind: FailureKind, message: String, seconds: f64) -> Failure {
        let (file, step, servers, places) = Default::default();
        Failure { kind, message, file, line: 0, step, seconds, servers, places }
    }
}

/// One rule in the paper's figures, with how often the servers of a run obeyed it and whether a
/// server violated it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RuleStatistics {
    /// Where the rule appears in the paper.
    pub place: String,
    /// What the rule requires.
    pub says: String,
    /// How many times the rule applied to a server and was obeyed.
    pub kept: u32,
    /// Whether a server violated the rule.
    pub broken: bool,
}

/// The result of one run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RunRecord {
    /// The run's secret, copied from [`RunSpec::nonce`].
    pub nonce: String,
    /// The part of the course, copied from [`RunSpec::part`].
    pub part: String,
    /// The test's name, copied from [`RunSpec::test`].
    pub test: String,
    /// The run's seed, copied from [`RunSpec::seed`].
    pub seed: u64,
    /// The run's clock, copied from [`RunSpec::clock`].
    pub clock: Clock,
    /// `None` if the run passed.
    pub failure: Option<Failure>,
    /// The sections that passed, in order.
    pub sections: Vec<Section>,
    /// The duration of the whole test, including set-up, in seconds on the run's own clock.
    pub seconds: f64,
    /// The duration of the whole test in seconds of wall time.
    pub wall_seconds: f64,
    /// Hash of all recorded events, 16 hexadecimal digits, unless tracing was off.
    pub trace_hash: Option<String>,
    /// Number of recorded events.
    pub trace_events: u64,
    /// What the run showed about each rule in the Raft paper's figures, in the paper's order. Empty
    /// if no Raft server was observed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sentences: Vec<RuleStatistics>,
    /// The first problem found that would not fail the course's tests, for example a violation of
    /// Figure 2 that was inferred from messages. `None` if there was no such problem or the run
    /// failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
    /// The first evidence that a server has answered before it had saved its state. This is a
    /// warning, but it is kept even if another warning came first.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unsaved_state: Option<String>,
    /// Whether a server or a clerk in its own process has tried to start a thread, which is refused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_refused_thread: bool,
    /// Which checks could not be made in this run, and how to enable them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unchecked: Option<String>,
    /// The name of the rule behind a failed run's warning, whether that warning ended the run or
    /// only preceded its failure.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub broken_rule: Option<String>,
    /// What the run proves about the rules of the milestones.
    #[serde(default)]
    pub judgement: crate::Judgement,
    /// The tasks of a run that has reached its time limit, with the most suspicious first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tasks: Vec<crate::TaskLocation>,
    /// What became of each decision of the schedule, in its order. Empty unless the run was traced
    /// with [`TraceMode::Picture`].
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outcomes: Vec<crate::schedule::DecisionOutcome>,
}

impl RunRecord {
    /// Returns a record for the run of `spec`, without a failure and without sections.
    pub fn empty(spec: &RunSpec) -> Self {
        Self {
            nonce: spec.nonce.clone(),
            part: spec.part.clone(),
            test: spec.test.clone(),
            seed: spec.seed,
            clock: spec.clock,
            ..Self::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A skipped test reports its reason, whatever the test's name is. A test that passed reports
    /// none.
    #[test]
    fn a_skipped_section_says_why() {
        let skipped = Section::skipped("a: test".to_owned(), "no browser", 0.5);
        assert_eq!(skipped.why_skipped(), Some("no browser"));
        assert_eq!(Section { line: "  ... Passed --".to_owned(), ..skipped }.why_skipped(), None);
    }

    /// Failures of the framework or the machine are not attributed to the code under test, and only
    /// failures that the watchdog detects may differ between runs of one seed.
    #[test]
    fn failure_kinds_are_classified_by_their_cause() {
        use FailureKind::{
            Apply, Check, Deadlock, Died, Hang, Harness, Machine, Panic, Slow, Storm, TimeLimit,
        };
        let all =
            [Check, Panic, Apply, TimeLimit, Deadlock, Hang, Slow, Storm, Died, Harness, Machine];
        let which = |is_it: fn(FailureKind) -> bool| {
            all.into_iter().filter(|kind| is_it(*kind)).collect::<Vec<_>>()
        };
        assert_eq!(which(FailureKind::is_framework_or_machine_fault), [Harness, Machine]);
        assert_eq!(which(FailureKind::is_detected_by_watchdog), [Hang, Slow]);
    }
}
