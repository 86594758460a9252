//! `lab explore` tries every schedule with a few faults in small scenarios, fewest faults first.
//! `lab shrink` reduces a failed run to the smallest schedule that fails in the same way. Both
//! finish with an event summary.
//!
//! | file | purpose |
//! | --- | --- |
//! | `cli` | parses the command line |
//! | `explore` | selects the scenarios and reports what the search found |
//! | `shrink` | removes the decisions that the failure does not need |
//! | `shape` | decides whether two failures are the same |
//! | `found` | replays, saves and reports a failing schedule |
//! | `summary` | summarizes what happened, in the paper's terms |
//! | `answer` | prints the result for people or as JSON |
//!
//! This is a separate program, installed next to `lab`. This crate's library chooses the schedules
//! to try, the `simulator` crate searches inside a run, and `run_protocol::schedule` shrinks a list.
//! Start reading at `explore::explore`.

mod answer;
mod cli;
mod explore;
mod found;
mod shape;
mod shrink;
mod summary;

use std::{io, process::ExitCode};

use runner::{output::report_io_error, signals::TerminationSignals};
use tokio::runtime::Builder;

fn main() -> ExitCode {
    runner::machine::install_resource_shortage_panic_hook();
    let code = run_command(&cli::parse());
    code.unwrap_or_else(|error| report_io_error(&error)).into()
}

fn run_command(command: &cli::Command) -> io::Result<u8> {
    Builder::new_current_thread().enable_all().build()?.block_on(async {
        let mut signals = TerminationSignals::new()?;
        tokio::select! {
            // When a signal arrives, the other future is dropped, which stops the processes that it
            // started.
            code = signals.next() => Ok(code),
            code = async {
                match command {
                    cli::Command::Explore(args) => explore::explore(args).await,
                    cli::Command::Shrink(args) => shrink::shrink(args).await,
                }
            } => code,
        }
    })
}
