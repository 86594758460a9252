//! The command line.

mod help;

use std::{
    num::{NonZeroU64, NonZeroUsize},
    path::PathBuf,
    time::Duration,
};

use clap::{Args, CommandFactory, Parser, Subcommand, ValueEnum, builder::PossibleValuesParser};
use help::{DEBUGGING, DOCTOR, EXIT_CODES, HINTS, LOGS, PATTERNS, SCENARIOS, VIEW_HELP, WHY};
use protocol::{Clock, TestCase};
use runner::{select::{Unmatched, filter_by_name, select}, usage::{self, InvalidSeconds}};
use trace::TOPICS;

use crate::subcommands;

#[derive(Parser)]
#[command(name = "lab", version, about = "Lists, runs and explains the tests of the labs", after_help = subcommands::help() + EXIT_CODES)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// What to do.
#[derive(Subcommand)]
pub(super) enum Command {
    /// List tests: part, official name, Rust function, title
    #[command(after_help = PATTERNS)]
    List(List),
    /// Show a trace: a column per server, the first wrong event, or where two traces part
    #[command(after_help = LOGS)]
    Logs(Logs),
    /// Run tests, each run in a process of its own
    #[command(after_help = format!("{PATTERNS}\n{EXIT_CODES}"))]
    Test(Test),
    /// Draw a trace as a space-time diagram: one HTML file that opens from disk
    #[command(after_help = VIEW_HELP)]
    View(View),
    /// Say why a server does not lead at a moment of a run, or has not committed an entry
    #[command(after_help = WHY)]
    Why(Why),
    /// Explain an official test in three steps: what it checks, what is usually broken, where it says so
    #[command(after_help = HINTS)]
    Hint(Hint),
    /// Open one run of one test in a debugger: the same run, event for event
    #[command(after_help = DEBUGGING)]
    Debug(Debug),
    /// Check what this machine has and lacks, and say which command helps
    #[command(after_help = DOCTOR)]
    Doctor,
    /// Play a question of the lectures, and keep it as a trace and a page to look at
    #[command(after_help = SCENARIOS)]
    Scenario(Scenario),
}

/// How results are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Format {
    /// For people; a single pass is written as the course's own tests write it
    Text,
    /// For programs: one JSON object per line
    Jsonl,
    /// Figure 2 of the paper: see [`Test::figure2`]
    #[value(skip)]
    Figure2,
}

/// Which tests.
#[derive(Args)]
pub(super) struct Choice {
    /// Parts, names or regular expressions, see below
    #[arg(value_name = "PATTERN")]
    pub(super) patterns: Vec<String>,
    /// Parts include their extra tests, which are not the course's
    #[arg(long)]
    pub(super) extra: bool,
    /// Keep only the tests whose names match REGEX, as `go test -run` does
    #[arg(long, value_name = "REGEX")]
    pub(super) run: Option<String>,
}

impl Choice {
    /// Returns the chosen tests among `all`. `extra` takes the place of the option `--extra`.
    pub(super) fn select(&self, all: &[TestCase], extra: bool) -> Result<Vec<TestCase>, Unmatched> {
        let cases = select(all, &self.patterns, extra)?;
        match &self.run {
            Some(expression) => filter_by_name(&cases, expression),
            None => Ok(cases),
        }
    }
}

/// `lab list`.
#[derive(Args)]
pub(super) struct List {
    #[command(flatten)]
    pub(super) choice: Choice,
    /// How to write the list
    #[arg(long, value_enum, ignore_case = true, default_value_t = Format::Text)]
    pub(super) format: Format,
}

/// `lab hint`.
#[derive(Args)]
pub(super) struct Hint {
    /// A test, by its name (4A/TestBasic if the name is there twice), or anything `lab test` takes
    #[arg(value_name = "PATTERN", required = true)]
    pub(super) patterns: Vec<String>,
    /// How much to show
    #[arg(long, value_enum, ignore_case = true, default_value_t = Level::One)]
    pub(super) level: Level,
}

/// How much of a hint is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Level {
    /// What the test checks, and how
    #[value(name = "1")]
    One,
    /// Which rule is usually broken when it fails
    #[value(name = "2")]
    Two,
    /// Which section or page says what must hold
    #[value(name = "3")]
    Three,
    /// All of it
    All,
}

impl Level {
    /// Returns whether this setting includes level number `level`.
    pub(super) fn includes(self, level: usize) -> bool {
        self == Self::All || self.number() == level
    }

    /// Returns the number of the next level, if there is one.
    pub(super) fn next(self) -> Option<usize> {
        (self.number() < 3).then(|| self.number() + 1)
    }

    fn number(self) -> usize {
        match self {
            Self::One => 1,
            Self::Two => 2,
            Self::Three | Self::All => 3,
        }
    }
}

/// `lab test`.
#[derive(Args)]
pub(super) struct Test {
    #[command(flatten)]
    pub(super) choice: Choice,
    /// Runs per test, with seeds S, S+1, …; a test that has hung twice is not run again
    #[arg(long, value_name = "N", default_value = "1", env = "LAB_RUNS", hide_env = true)]
    pub(super) runs: NonZeroU64,
    /// First seed [default: a random one, which is printed]
    #[arg(long, value_name = "S", env = "LAB_SEED", hide_env = true)]
    pub(super) seed: Option<u64>,
    /// Runs at the same time; if several, tests on threads run in addition to them, for they mostly wait [default: the number of cores]
    #[arg(long, value_name = "J", env = "LAB_JOBS", hide_env = true)]
    pub(super) jobs: Option<NonZeroUsize>,
    /// The clock the tests live by
    #[arg(long, value_parser = usage::clock(), default_value = "virtual", env = "LAB_CLOCK", hide_env = true)]
    pub(super) clock: Clock,
    /// Seconds that a run may take: of processor time [default: 60], or on the real clock of wall time [default: 200]
    #[arg(long, value_name = "SECS", value_parser = usage::seconds, env = "LAB_TIME_LIMIT", hide_env = true)]
    pub(super) timeout: Option<Duration>,
    /// Do every run twice and compare all events (virtual clock only)
    #[arg(long, conflicts_with = "trace")]
    pub(super) check_determinism: bool,
    /// Fail official tests on warnings too, as extra tests do; implied by --figure2 and --schedule
    #[arg(long)]
    pub(super) strict: bool,
    /// Write all events of the run to FILE, as JSON lines; only for a single run of a single test
    #[arg(long, value_name = "FILE")]
    pub(super) trace: Option<PathBuf>,
    /// Follow the schedule in FILE instead of chance, as `lab explore` and `lab shrink` write them; what it does not list is fault-free; at most 64 MB
    #[arg(long, value_name = "FILE")]
    pub(super) schedule: Option<PathBuf>,
    /// How to write the results
    #[arg(long, value_enum, ignore_case = true, default_value_t = Format::Text)]
    pub(super) format: Format,
    /// Show Figure 2 of the paper instead: which rules the servers kept, which they broke, and which no run tested
    #[arg(long, conflicts_with = "format")]
    pub(super) figure2: bool,
}

/// `lab logs`.
#[derive(Args)]
pub(super) struct Logs {
    /// What `lab test --trace FILE` has written, or a failing run; at most 256 MB
    pub(super) file: PathBuf,
    /// Only these topics: TIMER VOTE LEADER TERM LOG COMMIT APPLY PERSIST SNAP NET CRASH CLIENT SHARD TEST NOTE
    #[arg(long, value_name = "TOPIC", value_delimiter = ',', value_parser = PossibleValuesParser::new(TOPICS), ignore_case = true, hide_possible_values = true)]
    pub(super) topic: Vec<String>,
    /// Only these servers, by their names in the trace
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub(super) server: Vec<String>,
    /// Only what concerns this index of the log
    #[arg(long, value_name = "N")]
    pub(super) index: Option<u64>,
    /// Only what concerns this term
    #[arg(long, value_name = "N")]
    pub(super) term: Option<u64>,
    /// One key: who called, who answered, whose its shard was, and where its contents went; all groups together
    #[arg(long, value_name = "KEY", conflicts_with_all = ["first_bad", "diff"], group = "subject")]
    pub(super) key: Option<String>,
    /// One shard of Lab 4B: its groups, the messages with its contents, and its steps
    #[arg(long, value_name = "N", conflicts_with_all = ["first_bad", "diff"], group = "subject")]
    pub(super) shard: Option<u64>,
    /// One client, by its name or number: its calls in their order, and whom it asked in vain
    #[arg(long, value_name = "NAME", conflicts_with_all = ["first_bad", "diff"], group = "subject")]
    pub(super) client: Option<String>,
    /// Only what happens around this second
    #[arg(long, value_name = "SECONDS")]
    pub(super) around: Option<f64>,
    /// How far around
    #[arg(long, value_name = "SECONDS", default_value = "0.1", value_parser = window)]
    pub(super) window: f64,
    /// Messages too: every send, deliver, reply, return and drop
    #[arg(long)]
    pub(super) messages: bool,
    /// Show the first event that breaks an invariant, or else where the test failed, and what led to it
    #[arg(long, conflicts_with = "diff")]
    pub(super) first_bad: bool,
    /// Only what is wrong with the key or shard that the failure is about: for `lab shrink` and `lab explore`
    #[arg(long, hide = true)]
    pub(super) cause: bool,
    /// Show where the trace parts from this one
    #[arg(long, value_name = "FILE")]
    pub(super) diff: Option<PathBuf>,
    /// Characters per line [default: as the terminal has; 160 where there is none]
    #[arg(long, value_name = "N")]
    pub(super) width: Option<usize>,
    /// One line per event instead of columns
    #[arg(long)]
    pub(super) list: bool,
    /// Show what only repeats too: heartbeats, failed elections, the start of the servers
    #[arg(long)]
    pub(super) unfolded: bool,
}

/// `lab view`.
#[derive(Args)]
pub(super) struct View {
    /// The trace, written by `lab test --trace FILE` or by a failing run
    #[arg(value_name = "FILE")]
    pub(super) file: PathBuf,
    /// Where to write the page [default: FILE with the extension .html]
    #[arg(long, value_name = "FILE.html")]
    pub(super) out: Option<PathBuf>,
    /// Show FILE itself, even if `lab shrink` has found its smallest cause since
    #[arg(long)]
    pub(super) whole: bool,
}

/// `lab why`.
#[derive(Args)]
pub(super) struct Why {
    /// The server, by its name in the trace
    #[arg(long, value_name = "NAME")]
    pub(super) server: String,
    /// What it is not, or what an entry is not there
    #[arg(long, value_enum, ignore_case = true, default_value_t = Role::Leader)]
    pub(super) not: Role,
    /// Which entry is not committed; the first one ever is 1
    #[arg(long, value_name = "N", required_if_eq("not", "committed"))]
    pub(super) index: Option<NonZeroU64>,
    /// When, on the clock of the run [default: at its end]
    #[arg(long, value_name = "SECONDS", value_parser = window)]
    pub(super) at: Option<f64>,
    /// Run this test, with --seed
    #[arg(long, value_name = "NAME", requires = "seed", conflicts_with = "file")]
    pub(super) test: Option<String>,
    /// The seed of that run
    #[arg(long, value_name = "S", env = "LAB_SEED", hide_env = true)]
    pub(super) seed: Option<u64>,
    /// A trace to read instead
    pub(super) file: Option<PathBuf>,
}

/// What a server may be asked about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Role {
    /// It leads its term
    Leader,
    /// It knows that the entry at --index is committed
    Committed,
}

/// `lab debug`.
#[derive(Args)]
pub(super) struct Debug {
    /// A test, by its name (4A/TestBasic if the name is there twice)
    #[arg(value_name = "TEST", required_unless_present = "build_only")]
    pub(super) test: Option<String>,
    /// Seed of the run
    #[arg(long, value_name = "S", default_value = "1", env = "LAB_SEED", hide_env = true)]
    pub(super) seed: u64,
    /// Build it, or all suites without a TEST, and print the command that a debugger is to run
    #[arg(long)]
    pub(super) build_only: bool,
}

/// `lab scenario`.
#[derive(Args)]
pub(super) struct Scenario {
    /// Which one; without a name, all are listed
    pub(super) name: Option<String>,
    /// Another seed than that of the documentation
    #[arg(long, value_name = "S")]
    pub(super) seed: Option<u64>,
    /// Where to write: FILE with the extensions .jsonl and .html [default: target/lab/scenario-NAME]
    #[arg(long, value_name = "FILE")]
    pub(super) out: Option<PathBuf>,
}

/// Parses the command line, or exits with clap's message (status 0 for help, 2 for bad usage).
pub(super) fn parse() -> Command {
    usage::parse::<Cli>(Cli::command().mut_subcommand("test", usage::without_empty_variables))
        .command
}

fn window(text: &str) -> Result<f64, InvalidSeconds> {
    let seconds: f64 = text.parse().map_err(|_| InvalidSeconds::NotANumber)?;
    if seconds >= 0.0 && seconds.is_finite() {
        Ok(seconds)
    } else {
        Err(InvalidSeconds::OutOfRange("0 or above"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_definition_is_consistent() {
        Cli::command().debug_assert();
    }
}
