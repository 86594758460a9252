//! `lab handout` as a program of its own.

use std::{io::ErrorKind, process::ExitCode};

use clap::{Parser, Subcommand};
use handout::command::{HELP, Options, hand_out};
use xtask::exit::{BROKEN_PIPE, HARNESS_FAULT};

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
    let Command::Handout(options) = Cli::parse().command;
    ExitCode::from(match hand_out(&options, None) {
        Ok(code) => code,
        Err(error) if error.kind() == ErrorKind::BrokenPipe => BROKEN_PIPE,
        Err(error) => {
            eprintln!("error: {error}");
            HARNESS_FAULT
        }
    })
}
