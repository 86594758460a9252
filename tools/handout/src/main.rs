//! `lab handout` as a program of its own.

use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use handout::command::{HELP, Options, hand_out};
use runner::{output::report_io_error, usage};

#[derive(Parser)]
#[command(name = "lab", version, about = "Creates handouts of the labs")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Create a workspace in which all labs, or one, are left for you to write
    #[command(after_help = HELP)]
    Handout(Options),
}

fn main() -> ExitCode {
    let Command::Handout(options) = usage::parse::<Cli>(Cli::command()).command;
    hand_out(&options, None).unwrap_or_else(|error| report_io_error(&error)).into()
}
