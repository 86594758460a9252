//! Defines and parses the command line of `lab watch`.

use std::ffi::OsString;

use clap::{Args, CommandFactory, Parser, Subcommand};
use run_protocol::Clock;
use runner::usage;

#[derive(Parser)]
#[command(name = "lab", version, about = "Builds and tests whenever a file is saved")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Build and run tests whenever a source file is saved, starting with the last failure
    #[command(after_help = WATCH_HELP_FOOTER)]
    Watch(WatchArgs),
}

/// The arguments of `lab watch`.
#[derive(Args)]
pub(crate) struct WatchArgs {
    /// Parts, test names or regular expressions, as for `lab test`
    #[arg(value_name = "PATTERN")]
    pub(crate) patterns: Vec<String>,
    /// Also select the extra tests of each part, which the course does not have
    #[arg(long)]
    pub(crate) extra: bool,
    /// Keep only the tests whose names match REGEX, as `go test -run` does
    #[arg(long, value_name = "REGEX")]
    pub(crate) run: Option<String>,
    /// Seed of every run [default: a new seed after each build, but a failed test keeps its seed]
    #[arg(long, value_name = "S", env = "LAB_SEED", hide_env = true)]
    pub(crate) seed: Option<u64>,
    /// Whether to run in virtual or in real time
    #[arg(long, value_parser = usage::clock_parser(), default_value = "virtual", env = "LAB_CLOCK", hide_env = true)]
    pub(crate) clock: Clock,
    /// Run this command line of the build driver instead of tests (used by `make watch`)
    #[arg(long, hide = true, num_args = 1.., allow_hyphen_values = true)]
    pub(crate) next: Vec<OsString>,
}

/// Parses the command line, or exits with clap's message (status 0 for help, 2 for bad usage).
pub(crate) fn parse() -> WatchArgs {
    let command = Cli::command().mut_subcommand("watch", usage::without_empty_variables);
    let Command::Watch(args) = usage::parse::<Cli>(command).command;
    args
}

/// The end of `lab watch --help`.
const WATCH_HELP_FOOTER: &str = "\
Tests run in the course's order until one fails, and its report is shown. When you save a source
file, the code is rebuilt and the failed test runs first, with the same seed. If it passes now, the
other tests follow. Saving during a run restarts the build at once. After a failure, each press of
Enter shows the next level of the test's hint.

  lab watch 2A                one part
  lab watch TestBackup2B      one test

Exit codes: 2 wrong usage, 4 nothing matched, 130 Ctrl-C.";
