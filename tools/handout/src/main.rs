//! `lab handout` as a program of its own.

use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use handout::command::{HELP, Question, hand_out};
use runner::{output::complain, usage};

#[derive(Parser)]
#[command(name = "lab", version, about = "Hands labs out")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Write a workspace in which one lab is to be written
    #[command(after_help = HELP)]
    Handout(Question),
}

fn main() -> ExitCode {
    let Command::Handout(question) = usage::parse::<Cli>(Cli::command()).command;
    hand_out(&question, None).unwrap_or_else(|error| complain(&error)).into()
}
