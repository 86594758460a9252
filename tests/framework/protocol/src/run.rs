//! What a run and the one who has started it say to each other.
//!
//! One run is one (test, seed, clock) in a process of its own. The parent starts a suite's program with a socket as
//! standard input, writes one [`RunSpec`] line to it, and reads [`Message`] lines back. A run has passed
//! only if a [`RunRecord`] with the parent's nonce arrived and says so: an exit code proves nothing.

use std::{fmt::Display, path::PathBuf};

use serde::{Deserialize, Serialize};

/// Which clock a run uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Clock {
    /// Paused tokio clock on one thread: sleeping costs nothing, one seed is one run, bit for bit.
    Virtual,
    /// Multi-threaded runtime in real time, as the course runs its tests.
    Real,
}

impl Clock {
    /// All of them, the usual one first.
    pub const ALL: [Clock; 2] = [Clock::Virtual, Clock::Real];

    /// How it is called on the command line and in reports.
    pub fn name(self) -> &'static str {
        match self {
            Clock::Virtual => "virtual",
            Clock::Real => "real",
        }
    }
}

/// What becomes of the run's events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TraceMode {
    /// Nothing is recorded (and recording costs nothing).
    Off,
    /// Only a running hash and a count are kept, see [`RunRecord::trace_hash`].
    Hash,
    /// Every event is written to this file as a JSON line; the hash is kept too.
    File(PathBuf),
    /// The same for somebody who waits for a picture: no request keeps the stack by which it was sent, so the report of a panic does not name its sender.
    Picture(PathBuf),
}

/// The order for one run: the only line the parent sends.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunSpec {
    /// Secret of this run; a record without it is a forgery.
    pub nonce: String,
    /// Part of the test, see [`crate::TestCase::part`].
    pub part: String,
    /// Official name, see [`crate::TestCase::name`].
    pub test: String,
    /// Everything random in the run is derived from this number.
    pub seed: u64,
    /// The clock to run by.
    pub clock: Clock,
    /// What to record.
    pub trace: TraceMode,
    /// So many seconds a run may take: of processor time on the virtual clock, of wall time on the real one.
    pub wall_limit_seconds: f64,
    /// So many seconds a run may take on its own clock, if not as many as usual.
    #[serde(default)]
    pub seconds_max: Option<f64>,
    /// Who decides what otherwise chance does. On the real clock chance does.
    #[serde(default)]
    pub play: Play,
    /// If true, the first warning fails the run. See [`RunRecord::warning`].
    #[serde(default)]
    pub strict: bool,
}

/// Who decides what otherwise chance does: which message is lost, which server crashes after which save.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Play {
    /// Chance, by the seed.
    #[default]
    Chance,
    /// Chance; and all faults are written to this file, as a schedule.
    Noted(PathBuf),
    /// The schedule in this file. What it does not list is fault-free.
    Schedule(PathBuf),
    /// All schedules with so many faults, one after the other, beginning in the same run.
    Search(SearchOrder),
}

/// The order for a search.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SearchOrder {
    /// So many faults has each schedule, no more and no less.
    pub faults: usize,
    /// Which share of the schedules this process tries, from 0 …
    pub share: u64,
    /// … of how many.
    pub shares: u64,
    /// Which part of the last faults is tried, evenly; 1: all.
    pub part: f64,
    /// Whether it also tries what should show nothing new.
    pub unreduced: bool,
    /// The search ends after so many seconds of wall time.
    pub seconds: f64,
    /// Whether it is a fault of the machine if that does not suffice for all.
    pub to_the_end: bool,
    /// A file that the search adds lines to, each a [`Searched`]. If one has failed, the record of the run says so too.
    pub report: PathBuf,
    /// From where on it searches in a run that has a schedule; without one, all of a run that has none.
    #[serde(default)]
    pub start: Option<Start>,
}

/// A moment in a run that has a schedule.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Start {
    /// The file with the schedule.
    pub schedule: PathBuf,
    /// The moment, in milliseconds of the run's clock.
    pub at_ms: u64,
}

/// What a search reports.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Searched {
    /// A run has failed. The search ends with the first.
    Found {
        /// Its schedule, as a file has it.
        schedule: String,
        /// How it failed.
        failure: Failure,
    },
    /// The search is over.
    Ended {
        /// Schedules tried.
        tried: u64,
        /// Whether these were all there are, but for what `part` left out.
        is_whole: bool,
    },
}

/// One line from the run to its parent.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Message {
    /// A section began: its official title, without the three dots.
    Begin(String),
    /// A section ended well.
    Passed(Section),
    /// The run's guard is awake and has nothing to object to.
    Alive,
    /// The run ended; nothing follows.
    Done(Box<RunRecord>),
}

/// How the line of a section begins that was not tried.
const SKIPPED: &str = "  ... Skipped: ";

/// One titled section of a test. Most tests have exactly one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Section {
    /// The official title.
    pub title: String,
    /// Text the official tester prints in front of the statistics line, without a line break (usually empty).
    pub warning: String,
    /// The official statistics line, without a line break.
    pub line: String,
    /// Seconds since the section began, on the run's own clock.
    pub seconds: f64,
    /// Number of servers.
    pub servers: usize,
    /// Requests taken by the network since the section began.
    pub rpcs: u64,
    /// Payload bytes since the section began.
    pub bytes: u64,
    /// Commands committed (Lab 2) or operations done (Labs 3 and 4) since the section began.
    pub operations: u64,
}

impl Section {
    /// The section of a test that is skipped, after so many seconds on the run's clock.
    pub fn skipped(test: String, reason: impl Display, seconds: f64) -> Section {
        let line = format!("{SKIPPED}{test}: {reason}");
        let (warning, title) = (String::new(), test);
        Section { title, warning, line, seconds, servers: 0, rpcs: 0, bytes: 0, operations: 0 }
    }

    /// Why `test` was not tried, if a line of its printed report says so.
    pub fn why_skipped_in<'a>(line: &'a str, test: &str) -> Option<&'a str> {
        line.strip_prefix(SKIPPED)?.strip_prefix(test)?.strip_prefix(": ")
    }

    /// Why it was not tried, if it was not.
    pub fn why_skipped(&self) -> Option<&str> {
        Self::why_skipped_in(&self.line, &self.title)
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
    /// The applier found commands that differ or are out of order: the course's "apply error".
    Apply,
    /// The test took longer than 120 seconds (Lab 1: 180) on its own clock.
    TimeLimit,
    /// No task can ever run again.
    Deadlock,
    /// Nothing gets on: an endless loop, or a blocking call that never returns.
    Hang,
    /// The run got on, but has used up the processor time that a run may use.
    Slow,
    /// Messages without end in no time: more of them in one millisecond of the virtual clock than any solution needs.
    Storm,
    /// The process ended without a valid record (abort, exit, stack overflow, kill). Set by the parent.
    Died,
    /// The test framework itself is at fault (for example: same seed, two different traces). Set by the parent.
    Harness,
    /// The machine lacks what any run needs: threads, processes, open files, memory, disk. Says nothing of the code under test.
    Machine,
}

impl FailureKind {
    /// Whether a failure of this kind says nothing of the code under test.
    pub fn is_fault(self) -> bool {
        matches!(self, Self::Harness | Self::Machine)
    }

    /// Whether it depends on the machine at which point a failure of this kind ends a run; everything else depends on the seed alone.
    pub fn is_by_the_guard(self) -> bool {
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
    /// The step of the test that was under way, e.g. `one(…) at tests/src/raft/basic_2b.rs:31`.
    pub step: String,
    /// Seconds on the run's own clock when it happened.
    pub seconds: f64,
    /// What every server was doing: one line each.
    pub servers: Vec<String>,
    /// Lines of code that led there or that are waited at, as whole sentences.
    #[serde(default)]
    pub places: Vec<String>,
}

impl Failure {
    /// Begins the line of the message that reports a warning from before the failure.
    pub const EARLIER: &str = "earlier in this run: ";
    /// Begins the line of the message that reports a heuristic's guess.
    pub const GUESS: &str = "possibly related: ";

    /// Returns the line of the message that may explain the failure, including its prefix.
    pub fn explanation(&self) -> Option<&str> {
        let explains = |line: &&str| line.starts_with(Self::EARLIER) || line.starts_with(Self::GUESS);
        self.message.lines().nth(1).filter(explains)
    }

    /// A failure of which no place is known.
    pub fn new(kind: FailureKind, message: String, seconds: f64) -> Failure {
        let (file, step, servers, places) = Default::default();
        Failure { kind, message, file, line: 0, step, seconds, servers, places }
    }
}

/// What a run has shown of one sentence of the paper's figures.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Sentence {
    /// Where it stands.
    pub place: String,
    /// What it asks for.
    pub says: String,
    /// How often a server has met and kept it.
    pub kept: u32,
    /// Whether a server has broken it.
    pub broken: bool,
}

/// The result of one run.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunRecord {
    /// Copied from the spec.
    pub nonce: String,
    /// Copied from the spec.
    pub part: String,
    /// Copied from the spec.
    pub test: String,
    /// Copied from the spec.
    pub seed: u64,
    /// Copied from the spec.
    pub clock: Clock,
    /// `None`: passed.
    pub failure: Option<Failure>,
    /// Sections that ended well, in order.
    pub sections: Vec<Section>,
    /// Whole test, set-up included, in seconds on the run's own clock.
    pub seconds: f64,
    /// The same in wall time.
    pub wall_seconds: f64,
    /// Hash of all recorded events, 16 hexadecimal digits, unless tracing was off.
    pub trace_hash: Option<String>,
    /// Number of recorded events.
    pub trace_events: u64,
    /// The figures' sentences, in their order; none if no Raft was watched.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sentences: Vec<Sentence>,
    /// The first problem that the course's tests accept, if the run passed in spite of it: for
    /// example a broken rule of Figure 2 that was inferred from messages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
    /// Which checks could not be made in this run, and how to enable them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unchecked: Option<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: a test that was not tried says why, whatever it is called; one that has passed does not.
    #[test]
    fn a_skipped_section_says_why() {
        let skipped = Section::skipped("a: test".to_owned(), "no browser", 0.5);
        assert_eq!(skipped.why_skipped(), Some("no browser"));
        assert_eq!(Section { line: "  ... Passed --".to_owned(), ..skipped }.why_skipped(), None);
    }

    /// Goal: the code under test answers for its own failures only, and only those of the guard may differ from run to run.
    #[test]
    fn failures_are_distinguished_by_whose_they_are() {
        use FailureKind::{
            Apply, Check, Deadlock, Died, Hang, Harness, Machine, Panic, Slow, Storm, TimeLimit,
        };
        let all = [Check, Panic, Apply, TimeLimit, Deadlock, Hang, Slow, Storm, Died, Harness, Machine];
        let which =
            |is_it: fn(FailureKind) -> bool| all.into_iter().filter(|kind| is_it(*kind)).collect::<Vec<_>>();
        assert_eq!(which(FailureKind::is_fault), [Harness, Machine]);
        assert_eq!(which(FailureKind::is_by_the_guard), [Hang, Slow]);
    }
}
