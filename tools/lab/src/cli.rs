//! Defines and parses the command line of `lab`.

mod help;

use std::{
    num::{NonZeroU64, NonZeroUsize},
    path::PathBuf,
    time::Duration,
};

use clap::{Args, CommandFactory, Parser, Subcommand, ValueEnum, builder::PossibleValuesParser};
use help::{
    DEBUG_HELP, DOCTOR_HELP, EXIT_CODES_HELP, HINT_HELP, LOGS_HELP, NEXT_HELP, PATTERNS_HELP,
    SCENARIO_HELP, VIEW_HELP, WHY_HELP,
};
use run_protocol::{Clock, TestCase};
use runner::{
    select::{SelectionError, filter_by_name, select},
    usage::{self, InvalidSeconds},
};
use trace::TOPICS;

use crate::subcommands;

#[derive(Parser)]
#[command(name = "lab", version, about = "Lists, runs and explains the tests of the labs", after_help = subcommands::subcommands_help_text() + EXIT_CODES_HELP)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// A subcommand of `lab`.
#[derive(Subcommand)]
pub(super) enum Command {
    /// List tests with their part, official name, Rust function and title
    #[command(after_help = PATTERNS_HELP)]
    List(ListArgs),
    /// Print a trace with a column per server, find its first wrong event, or compare two traces
    #[command(after_help = LOGS_HELP)]
    Logs(LogsArgs),
    /// Check the milestones of a lab in order, and show the first that is not reached
    #[command(after_help = NEXT_HELP)]
    Next(NextArgs),
    /// Run tests, each in its own process
    #[command(after_help = format!("{PATTERNS_HELP}\n{EXIT_CODES_HELP}"))]
    Test(TestArgs),
    /// Draw a trace as a space-time diagram in a single HTML file
    #[command(after_help = VIEW_HELP)]
    View(ViewArgs),
    /// Explain why a server is not the leader at some time, or has not committed an entry
    #[command(after_help = WHY_HELP)]
    Why(WhyArgs),
    /// Explain what an official test checks, what is usually broken, and what to read
    #[command(after_help = HINT_HELP)]
    Hint(HintArgs),
    /// Replay one run of a test in a debugger
    #[command(after_help = DEBUG_HELP)]
    Debug(DebugArgs),
    /// Check this machine, and show how to install what is missing
    #[command(after_help = DOCTOR_HELP)]
    Doctor,
    /// Run a scenario that answers a question from the lectures, and save it as a trace and a
    /// diagram
    #[command(after_help = SCENARIO_HELP)]
    Scenario(ScenarioArgs),
}

impl Command {
    /// Returns whether the command names no test, so that parsing has checked all of it.
    pub(super) fn selects_no_test(&self) -> bool {
        match self {
            Self::Logs(_) | Self::View(_) | Self::Doctor => true,
            Self::Why(args) => args.file.is_some(),
            Self::Debug(args) => args.test.is_none(),
            Self::List(_) | Self::Test(_) | Self::Next(_) | Self::Hint(_) | Self::Scenario(_) => {
                false
            }
        }
    }
}

/// How results are written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum OutputFormat {
    /// Text for people; with one run per test, it looks like the output of the course's tests
    Text,
    /// One JSON object per line, for programs
    Jsonl,
    /// One table row per lab, and details only for failures; includes the quick extra tests
    Summary,
    /// The rules of the paper's Figure 2 and their results: see [`TestArgs::figure2`]
    #[value(skip)]
    Figure2,
}

/// The options that select tests.
#[derive(Args)]
pub(super) struct TestSelectionArgs {
    /// Parts, test names or regular expressions; see below
    #[arg(value_name = "PATTERN")]
    pub(super) patterns: Vec<String>,
    /// Also select the extra tests of each part, which the course does not have
    #[arg(long)]
    pub(super) extra: bool,
    /// Keep only the tests whose names match REGEX, as `go test -run` does
    #[arg(long, value_name = "REGEX")]
    pub(super) run: Option<String>,
}

impl TestSelectionArgs {
    /// Returns the tests in `all` that the options select. The caller passes `extra`, which is used
    /// instead of `self.extra`.
    pub(super) fn select(
        &self,
        all: &[TestCase],
        extra: bool,
    ) -> Result<Vec<TestCase>, SelectionError> {
        let cases = select(all, &self.patterns, extra)?;
        match &self.run {
            Some(expression) => filter_by_name(&cases, expression),
            None => Ok(cases),
        }
    }
}

/// The arguments of `lab list`.
#[derive(Args)]
pub(super) struct ListArgs {
    #[command(flatten)]
    pub(super) choice: TestSelectionArgs,
    /// Output format
    #[arg(long, value_enum, ignore_case = true, default_value_t = OutputFormat::Text)]
    pub(super) format: OutputFormat,
}

/// The arguments of `lab next`.
#[derive(Args)]
pub(super) struct NextArgs {
    /// A lab, or one of its parts
    #[arg(value_name = "LAB")]
    pub(super) name: String,
    /// Check again, starting with this seed [default: a random one]
    #[arg(long, value_name = "S")]
    pub(super) seed: Option<u64>,
    /// Maximum number of parallel runs [default: the number of cores]
    #[arg(long, value_name = "J")]
    pub(super) jobs: Option<NonZeroUsize>,
    /// Go on without these rules, or the rules of these tests, until they hold; their milestones stay open. `unit-tests` turns a guided lab's unit tests off
    #[arg(long, value_name = "RULE", value_delimiter = ',')]
    pub(super) skip: Vec<String>,
    /// Try the rules of every milestone, even after a failure, list the results, and save nothing
    #[arg(long)]
    pub(super) all: bool,
    /// Check only the rules of the milestone whose section has this anchor, such as `catch-up` or `2B/catch-up`, and save nothing
    #[arg(long, value_name = "ANCHOR", conflicts_with = "all")]
    pub(super) milestone: Option<String>,
    /// Only name the next milestone, and leave out the official tests (used by `lab watch`)
    #[arg(long, hide = true, conflicts_with_all = ["all", "milestone"])]
    pub(super) brief: bool,
}

/// The arguments of `lab hint`.
#[derive(Args)]
pub(super) struct HintArgs {
    /// A test's name (with its part if the name is ambiguous: 4A/TestBasic), or any pattern of `lab
    /// test`
    #[arg(value_name = "PATTERN", required = true)]
    pub(super) patterns: Vec<String>,
    /// Which level of the hint to show
    #[arg(long, value_enum, ignore_case = true, default_value_t = HintLevel::One)]
    pub(super) level: HintLevel,
}

/// How much of a hint is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum HintLevel {
    /// What the test checks, and how
    #[value(name = "1")]
    One,
    /// Which rule is usually broken when the test fails
    #[value(name = "2")]
    Two,
    /// Which section or page states the requirement
    #[value(name = "3")]
    Three,
    /// All three levels
    All,
}

impl HintLevel {
    /// Returns whether hint level number `level` (1 to 3) is shown with this setting.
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

/// The arguments of `lab test`.
#[derive(Args)]
pub(super) struct TestArgs {
    #[command(flatten)]
    pub(super) choice: TestSelectionArgs,
    /// Runs per test, with consecutive seeds; a test that has hung twice is not run again
    #[arg(long, value_name = "N", default_value = "1", env = "LAB_RUNS", hide_env = true)]
    pub(super) runs: NonZeroU64,
    /// First seed [default: a random one, which is printed]
    #[arg(long, value_name = "S", env = "LAB_SEED", hide_env = true)]
    pub(super) seed: Option<u64>,
    /// Maximum number of parallel runs, not counting tests on real threads, which mostly wait
    /// [default: the number of cores]
    #[arg(long, value_name = "J", env = "LAB_JOBS", hide_env = true)]
    pub(super) jobs: Option<NonZeroUsize>,
    /// Whether to run in virtual or in real time
    #[arg(long, value_parser = usage::clock_parser(), default_value = "virtual", env = "LAB_CLOCK", hide_env = true)]
    pub(super) clock: Clock,
    /// Time limit per run: CPU time on the virtual clock [default: 60], wall time on the real clock
    /// [default: 200]
    #[arg(long, value_name = "SECS", value_parser = usage::parse_seconds, env = "LAB_TIME_LIMIT", hide_env = true)]
    pub(super) timeout: Option<Duration>,
    /// Execute every run twice and compare all events (virtual clock only)
    #[arg(long, conflicts_with = "trace")]
    pub(super) check_determinism: bool,
    /// Let warnings fail official tests, as they always fail extra tests; implied by --figure2 and
    /// --schedule
    #[arg(long)]
    pub(super) strict: bool,
    /// Write all events of the run to FILE, as JSON lines; only for a single run of a single test
    #[arg(long, value_name = "FILE")]
    pub(super) trace: Option<PathBuf>,
    /// Take faults from the schedule in FILE (at most 64 MB) instead of choosing them at random;
    /// `lab explore` and `lab shrink` write such files
    #[arg(long, value_name = "FILE")]
    pub(super) schedule: Option<PathBuf>,
    /// Output format
    #[arg(long, value_enum, ignore_case = true, default_value_t = OutputFormat::Text)]
    pub(super) format: OutputFormat,
    /// Print `=== RUN` and `--- PASS` for each test, as `go test -v` does [default: only for the
    /// tests of 2026]
    #[arg(short, long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true", overrides_with = "verbose")]
    pub(super) verbose: Option<bool>,
    /// List the rules of the paper's Figure 2 that the servers obeyed, violated or never exercised
    #[arg(long, conflicts_with = "format")]
    pub(super) figure2: bool,
}

/// The arguments of `lab logs`.
#[derive(Args)]
pub(super) struct LogsArgs {
    /// A trace from `lab test --trace FILE` or from a failed run; at most 1000 MB
    pub(super) file: PathBuf,
    /// Only these topics: TIMER VOTE LEADER TERM LOG COMMIT APPLY PERSIST SNAP NET CRASH CLIENT
    /// SHARD PROC APP RPC PRINT TEST NOTE
    #[arg(long, value_name = "TOPIC", value_delimiter = ',', value_parser = PossibleValuesParser::new(TOPICS), ignore_case = true, hide_possible_values = true)]
    pub(super) topic: Vec<String>,
    /// Only these servers, by their names in the trace
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    pub(super) server: Vec<String>,
    /// Only events about this log index
    #[arg(long, value_name = "N")]
    pub(super) index: Option<u64>,
    /// Only events about this term
    #[arg(long, value_name = "N")]
    pub(super) term: Option<u64>,
    /// Follow one key across all groups: its calls, their answers, and the moves of its shard
    #[arg(long, value_name = "KEY", conflicts_with_all = ["first_bad", "diff"], group = "subject")]
    pub(super) key: Option<String>,
    /// Follow one shard: the groups that own it, and the messages and steps that move it
    #[arg(long, value_name = "N", conflicts_with_all = ["first_bad", "diff"], group = "subject")]
    pub(super) shard: Option<u64>,
    /// Follow one client, by name or number: its calls, and the servers that it tried without
    /// success
    #[arg(long, value_name = "NAME", conflicts_with_all = ["first_bad", "diff"], group = "subject")]
    pub(super) client: Option<String>,
    /// Only events near this time
    #[arg(long, value_name = "SECONDS")]
    pub(super) around: Option<f64>,
    /// How many seconds before and after --around to show
    #[arg(long, value_name = "SECONDS", default_value = "0.1", value_parser = parse_non_negative_seconds)]
    pub(super) window: f64,
    /// Also show messages: every send, delivery, reply, return and drop
    #[arg(long)]
    pub(super) messages: bool,
    /// Show the first event that breaks an invariant (or, if there is none, the test's failure) and
    /// the events that led to it
    #[arg(long, conflicts_with = "diff")]
    pub(super) first_bad: bool,
    /// Show only what is wrong with the key or shard of the failure (used by `lab shrink` and `lab
    /// explore`)
    #[arg(long, hide = true)]
    pub(super) cause: bool,
    /// Show where the trace first differs from this other trace
    #[arg(long, value_name = "FILE")]
    pub(super) diff: Option<PathBuf>,
    /// Characters per line [default: the terminal's width, or 160 without a terminal]
    #[arg(long, value_name = "N")]
    pub(super) width: Option<usize>,
    /// One line per event instead of columns
    #[arg(long)]
    pub(super) list: bool,
    /// Also show repetitive events: heartbeats, failed elections and server startup
    #[arg(long)]
    pub(super) unfolded: bool,
}

/// The arguments of `lab view`.
#[derive(Args)]
pub(super) struct ViewArgs {
    /// A trace from `lab test --trace FILE` or from a failed run
    #[arg(value_name = "FILE")]
    pub(super) file: PathBuf,
    /// Where to write the page [default: FILE with the extension .html]
    #[arg(long, value_name = "FILE.html")]
    pub(super) out: Option<PathBuf>,
    /// Show FILE itself, even if `lab shrink` has since saved a smaller run
    #[arg(long)]
    pub(super) whole: bool,
}

/// The arguments of `lab why`.
#[derive(Args)]
pub(super) struct WhyArgs {
    /// The server, by its name in the trace
    #[arg(long, value_name = "NAME")]
    pub(super) server: String,
    /// The question: why is the server not the leader, or why is an entry not committed
    #[arg(long, value_enum, ignore_case = true, default_value_t = WhyQuestion::Leader)]
    pub(super) not: WhyQuestion,
    /// The log index of the entry, starting at 1
    #[arg(long, value_name = "N", required_if_eq("not", "committed"))]
    pub(super) index: Option<NonZeroU64>,
    /// The time in the run that the question is about [default: the end of the run]
    #[arg(long, value_name = "SECONDS", value_parser = parse_non_negative_seconds)]
    pub(super) at: Option<f64>,
    /// Run this test and explain that run, instead of reading a trace; requires --seed
    #[arg(long, value_name = "NAME", requires = "seed", conflicts_with = "file")]
    pub(super) test: Option<String>,
    /// The seed with which --test is run
    #[arg(long, value_name = "S", env = "LAB_SEED", hide_env = true)]
    pub(super) seed: Option<u64>,
    /// Read this trace instead of running a test
    pub(super) file: Option<PathBuf>,
}

/// The questions that `lab why` answers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum WhyQuestion {
    /// Why is the server not the leader?
    Leader,
    /// Why does the server not know that the entry at --index is committed?
    Committed,
}

/// The arguments of `lab debug`.
#[derive(Args)]
pub(super) struct DebugArgs {
    /// A test's name, with its part if the name is ambiguous: 4A/TestBasic
    #[arg(value_name = "TEST", required_unless_present = "build_only")]
    pub(super) test: Option<String>,
    /// Seed of the run
    #[arg(long, value_name = "S", default_value = "1", env = "LAB_SEED", hide_env = true)]
    pub(super) seed: u64,
    /// Only build the test (all suites if TEST is omitted), and print the command to run in a
    /// debugger
    #[arg(long)]
    pub(super) build_only: bool,
}

/// The arguments of `lab scenario`.
#[derive(Args)]
pub(super) struct ScenarioArgs {
    /// The scenario; without a name, all scenarios are listed
    pub(super) name: Option<String>,
    /// Seed of the run [default: the seed that the documentation uses]
    #[arg(long, value_name = "S")]
    pub(super) seed: Option<u64>,
    /// Write the trace to FILE.jsonl and the diagram to FILE.html [default:
    /// target/lab/scenario-NAME]
    #[arg(long, value_name = "FILE")]
    pub(super) out: Option<PathBuf>,
}

/// Parses the command line, or exits with clap's message (status 0 for help, 2 for bad usage).
pub(super) fn parse() -> Command {
    usage::parse::<Cli>(Cli::command().mut_subcommand("test", usage::without_empty_variables))
        .command
}

/// Parses a finite, non-negative number of seconds, for the options `--window` and `--at`.
fn parse_non_negative_seconds(text: &str) -> Result<f64, InvalidSeconds> {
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
    fn clap_accepts_the_command_line_definition() {
        Cli::command().debug_assert();
    }
}
