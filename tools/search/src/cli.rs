//! The command line.

use std::{num::NonZeroUsize, time::Duration};

use clap::{Args, CommandFactory, Parser, Subcommand};
use runner::usage;
use search::cores;

#[derive(Parser)]
#[command(
    name = "lab",
    version,
    about = "Searches for what breaks a solution, and for the smallest cause of a failure"
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

/// What to do.
#[derive(Subcommand)]
pub(crate) enum Command {
    /// Try every schedule with few faults in bounded scenarios, fewest first
    #[command(after_help = EXPLORING)]
    Explore(Explore),
    /// Find the smallest schedule that fails in the same way as a failed run, and say what happens in it
    #[command(after_help = SHRINKING)]
    Shrink(Shrink),
}

/// `lab explore`.
#[derive(Args)]
pub(crate) struct Explore {
    /// A part or a lab, as `2C` or `2`, or the name of a bounded scenario
    #[arg(value_name = "PART", required = true)]
    pub(crate) patterns: Vec<String>,
    /// The most faults of a schedule
    #[arg(long, value_name = "K", default_value = "2", env = "LAB_FAULTS", hide_env = true)]
    pub(crate) faults: usize,
    /// Ends after so many seconds, and says what was tried by then
    #[arg(long, value_name = "SECS", value_parser = usage::seconds, default_value = "60", env = "LAB_SECONDS", hide_env = true)]
    pub(crate) seconds: Duration,
    /// The timers of the servers are drawn from it
    #[arg(long, value_name = "S", default_value = "1", env = "LAB_SEED", hide_env = true)]
    pub(crate) seed: u64,
    /// Try also what was left out because it should show nothing new: heartbeats that say what the last ones said
    #[arg(long)]
    pub(crate) unreduced: bool,
    /// Processes that search at the same time [default: the number of cores]
    #[arg(long, value_name = "J", env = "LAB_JOBS", hide_env = true)]
    jobs: Option<NonZeroUsize>,
    /// Say the result as one JSON object
    #[arg(long)]
    pub(crate) json: bool,
}

/// `lab shrink`.
#[derive(Args)]
pub(crate) struct Shrink {
    /// The test that fails, by its name (4A/TestBasic if the name is there twice)
    #[arg(value_name = "TEST")]
    pub(crate) test: String,
    /// Seed of the run that fails
    #[arg(long, value_name = "S", env = "LAB_SEED", hide_env = true)]
    pub(crate) seed: u64,
    /// Ends after so many seconds, with what is the smallest by then
    #[arg(long, value_name = "SECS", value_parser = usage::seconds, default_value = "30", env = "LAB_SECONDS", hide_env = true)]
    pub(crate) seconds: Duration,
    /// Runs at the same time [default: the number of cores]
    #[arg(long, value_name = "J", env = "LAB_JOBS", hide_env = true)]
    jobs: Option<NonZeroUsize>,
    /// Say the result as one JSON object
    #[arg(long)]
    pub(crate) json: bool,
}

impl Explore {
    pub(crate) fn jobs(&self) -> usize {
        self.jobs.map_or_else(cores, NonZeroUsize::get)
    }
}

impl Shrink {
    pub(crate) fn jobs(&self) -> usize {
        self.jobs.map_or_else(cores, NonZeroUsize::get)
    }
}

/// Parses the command line, or exits with clap's message (status 0 for help, 2 for bad usage).
pub(crate) fn parse() -> Command {
    let command = ["explore", "shrink"].into_iter().fold(Cli::command(), |command, name| {
        command.mut_subcommand(name, usage::without_empty_variables)
    });
    usage::parse::<Cli>(command).command
}

const EXPLORING: &str = "\
A fault is a message that is lost, late or doubled, or a server that is cut off or crashes between
two saves. A bounded scenario is a few servers and a few commands. With 0, 1, 2 … faults, every schedule
is tried; the first that breaks an invariant is shown and kept.

  lab explore 2C                    all bounded scenarios of one part
  lab explore 2 --faults 3          where time does not suffice for all, a part of them, evenly

Exit codes: 0 nothing found, 1 an invariant is broken, 2 wrong usage, 4 nothing matched, 5 fault of
the test framework or of the machine, 130 Ctrl-C.";

const SHRINKING: &str = "\
The run is done again and again, each time with fewer faults: messages arrive soon, and no server
crashes. What remains is the smallest cause that was found. The schedule is kept; it can be
edited by hand, and played with `lab test --schedule FILE`.

Exit codes: 0 the run passes, 1 it fails, and was shrunk, 2 wrong usage, 4 nothing matched, 5 fault of
the test framework or of the machine, 130 Ctrl-C.";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_definition_is_consistent() {
        Cli::command().debug_assert();
    }
}
