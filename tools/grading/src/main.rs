//! The program `lab-hand-in`, the part of grading that students need. `lab hand-in` runs it.

use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use runner::{machine, output::report_io_error, usage};

#[derive(Parser)]
#[command(name = "lab", version, about = "Creates the archive to hand in, and grades it")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Create the archive to hand in, and grade it as the course will
    #[command(after_help = grading::HAND_IN_HELP)]
    HandIn(grading::HandInOptions),
}

fn main() -> ExitCode {
    // If started as the sandbox helper, enter it before any other setup.
    grading::run_sandbox_helper_if_requested();
    machine::install_resource_shortage_panic_hook();
    let Command::HandIn(options) = usage::parse::<Cli>(Cli::command()).command;
    grading::hand_in(&options).unwrap_or_else(|error| report_io_error(&error)).into()
}
