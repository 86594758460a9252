//! The command line.

use std::path::PathBuf;

use clap::{Args, CommandFactory, Parser, Subcommand};
use runner::usage;

#[derive(Parser)]
#[command(name = "lab", version, about = "Shows a run in the browser, to be steered by hand")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// See and steer a run of your own code in the browser
    #[command(after_help = PLAYING)]
    Play(Play),
}

/// `lab play`.
#[derive(Args)]
pub(crate) struct Play {
    /// A part, as 2A, or the name of a test
    #[arg(value_name = "PART", default_value = "2A")]
    pub(crate) test: String,
    /// Seed of the run: the timers of the servers are drawn from it [default: 1; of a test by name, it must be given]
    #[arg(long, value_name = "S", env = "LAB_SEED", hide_env = true)]
    pub(crate) seed: Option<u64>,
    /// Begin with the schedule in FILE
    #[arg(long, value_name = "FILE")]
    pub(crate) schedule: Option<PathBuf>,
    /// Port on 127.0.0.1 [default: a free one]
    #[arg(long, value_name = "PORT", default_value = "0", hide_default_value = true)]
    pub(crate) port: u16,
    /// Print the address, and open no browser
    #[arg(long)]
    pub(crate) no_browser: bool,
    /// Serve nothing, and write a page to FILE that needs no server
    #[arg(long, value_name = "FILE")]
    pub(crate) save: Option<PathBuf>,
    /// With --save: a reader of the page can try so many faults together [default: 1; in a test where chance decides, 0]
    #[arg(long, value_name = "K", requires = "save", value_parser = clap::value_parser!(u8).range(..=3))]
    pub(crate) faults: Option<u8>,
}

/// Parses the command line, or exits with clap's message (status 0 for help, 2 for bad usage).
pub(crate) fn parse() -> Play {
    let command = Cli::command().mut_subcommand("play", usage::without_empty_variables);
    let Command::Play(question) = usage::parse::<Cli>(command).command;
    question
}

const PLAYING: &str = "\
The page has a stage with all servers and messages, and a time line. A click on a message or on a
server offers what can happen to it; that becomes a line of the schedule next to the stage, and the run
is done again by it.

  lab play 2A                                       three servers that are left alone
  lab play TestFigure82C --seed 4711                a run of a test, with all that chance did in it
  lab play TestPlay2A --schedule my-own.schedule    what you have kept
  lab play 2A --save raft.html                      a page for somebody who has nothing but a browser

The page is served on 127.0.0.1 only, at an address that nobody can guess. Nothing is kept.

Exit codes: 2 wrong usage, 4 nothing matched, 5 fault of the machine, 130 Ctrl-C.";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_definition_is_consistent() {
        Cli::command().debug_assert();
    }
}
