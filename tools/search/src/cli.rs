//! The command line.

use std::{num::NonZeroUsize, time::Duration};

use clap::{Args, CommandFactory, Parser, Subcommand};
use runner::usage;
use search::cpu_core_count;

#[derive(Parser)]
#[command(
    name = "lab",
    version,
    about = "Searches for faults that break a solution, and shrinks failed runs"
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// A subcommand of this program.
#[derive(Subcommand)]
pub(crate) enum Command {
    /// Try every schedule with a few faults in small scenarios, starting with the fewest faults
    #[command(after_help = EXPLORE_HELP)]
    Explore(ExploreArgs),
    /// Reduce a failed run to the fewest faults that cause the same failure, and summarize it
    #[command(after_help = SHRINK_HELP)]
    Shrink(ShrinkArgs),
}

/// `lab explore`.
#[derive(Args)]
pub(crate) struct ExploreArgs {
    /// A part (2C), a lab (2), or the name of a scenario
    #[arg(value_name = "PART", required = true)]
    pub(crate) patterns: Vec<String>,
    /// The maximum number of faults in a schedule
    #[arg(long, value_name = "K", default_value = "2", env = "LAB_FAULTS", hide_env = true)]
    pub(crate) faults: usize,
    /// Stop after this many seconds, and report what has been tried
    #[arg(long, value_name = "SECS", value_parser = usage::parse_seconds, default_value = "60", env = "LAB_SECONDS", hide_env = true)]
    pub(crate) seconds: Duration,
    /// The seed that determines the servers' timers
    #[arg(long, value_name = "S", default_value = "1", env = "LAB_SEED", hide_env = true)]
    pub(crate) seed: u64,
    /// Also inject faults into redundant messages, such as repeated heartbeats
    #[arg(long)]
    pub(crate) unreduced: bool,
    /// Number of parallel search processes [default: the number of cores]
    #[arg(long, value_name = "J", env = "LAB_JOBS", hide_env = true)]
    jobs: Option<NonZeroUsize>,
    /// Print the result as one JSON object
    #[arg(long)]
    pub(crate) json: bool,
}

/// `lab shrink`.
#[derive(Args)]
pub(crate) struct ShrinkArgs {
    /// The failed test's name, with its part if the name is ambiguous: 4A/TestBasic
    #[arg(value_name = "TEST")]
    pub(crate) test: String,
    /// Seed of the failed run
    #[arg(long, value_name = "S", env = "LAB_SEED", hide_env = true)]
    pub(crate) seed: u64,
    /// Stop after this many seconds, and report the smallest schedule found so far
    #[arg(long, value_name = "SECS", value_parser = usage::parse_seconds, default_value = "30", env = "LAB_SECONDS", hide_env = true)]
    pub(crate) seconds: Duration,
    /// Print only the faults, if they are few, and save nothing. `lab test` uses this
    #[arg(long, hide = true)]
    pub(crate) brief: bool,
    /// Number of parallel runs [default: the number of cores]
    #[arg(long, value_name = "J", env = "LAB_JOBS", hide_env = true)]
    jobs: Option<NonZeroUsize>,
    /// Print the result as one JSON object
    #[arg(long)]
    pub(crate) json: bool,
}

impl ExploreArgs {
    pub(crate) fn jobs(&self) -> usize {
        self.jobs.map_or_else(cpu_core_count, NonZeroUsize::get)
    }
}

impl ShrinkArgs {
    pub(crate) fn jobs(&self) -> usize {
        self.jobs.map_or_else(cpu_core_count, NonZeroUsize::get)
    }
}

/// Parses the command line, or exits with clap's message (status 0 for help, 2 for bad usage).
pub(crate) fn parse() -> Command {
    let command = ["explore", "shrink"].into_iter().fold(Cli::command(), |command, name| {
        command.mut_subcommand(name, usage::without_empty_variables)
    });
    usage::parse::<Cli>(command).command
}

const EXPLORE_HELP: &str = "\
A fault is a message that is lost, delayed or duplicated, or a server that is cut off or crashes
between two saves. A scenario has a few servers and a few commands. The search tries every schedule
with no faults, then with one, and so on. It reports and saves the first schedule that breaks an
invariant.

  lab explore 2C                    all scenarios of one part
  lab explore 2 --faults 3          up to 3 faults; tries an even sample if time is too short for all

Exit codes: 0 nothing found, 1 an invariant is broken, 2 wrong usage, 4 nothing matched,
5 the test framework or the machine failed, 130 Ctrl-C.";

const SHRINK_HELP: &str = "\
The run is repeated with fewer and fewer faults, as long as it still fails in the same way. The
smallest schedule is saved. You can edit it, and replay it with `lab test --schedule FILE`.

Exit codes: 0 the run passes, 1 it fails and was shrunk, 2 wrong usage, 4 nothing matched,
5 the test framework or the machine failed, 130 Ctrl-C.";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_definition_is_valid() {
        Cli::command().debug_assert();
    }
}
