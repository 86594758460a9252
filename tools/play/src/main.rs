//! `lab play`: shows a run in the browser, where the user can drop a message or crash a server and
//! see the effect.
//!
//! | file | purpose |
//! | --- | --- |
//! | `cli` | parses the command line |
//! | `program` | finds the test and runs it with a schedule |
//! | `reading` | reads a trace while it is being written |
//! | `results` | says what became of each line of a schedule |
//! | `find` | searches for a fault that causes a failure, from a given time onward |
//! | `live` | rebuilds the code whenever a file is saved |
//! | `server` | handles HTTP requests |
//! | `guard` | checks that a request comes from our own page |
//! | `keep` | saves a run as one of the user's own tests |
//! | `stage` | determines what each message says and who has each shard |
//! | `updates` | streams the progress of a slow request |
//! | `page` | builds the page |
//! | `pages` | builds a page that needs no server |
//! | `steps` | parses a schedule's narration and choices |
//! | `faults` | lists the faults that a run can have |
//! | `browser` | opens the browser |
//! | `page/*.js` | draws the page and handles the user's input |
//!
//! The server keeps no state. It receives a schedule, executes the run from its beginning, and
//! returns the trace. Going back in time is simply another run. Start reading at `server::serve`.

mod browser;
mod cli;
mod faults;
mod find;
mod guard;
mod keep;
mod live;
mod page;
mod pages;
mod program;
mod reading;
mod results;
mod server;
mod stage;
mod steps;
mod updates;

use std::{io, process::ExitCode};

use runner::{
    exit::{NOTHING_MATCHED, PASSED, USAGE_ERROR},
    output::{print_line, print_note, report_io_error},
    signals::TerminationSignals,
};
use tokio::runtime::Builder;

fn main() -> ExitCode {
    runner::machine::install_resource_shortage_panic_hook();
    let code = play(&cli::parse());
    code.unwrap_or_else(|error| report_io_error(&error)).into()
}

/// Serves the page until the user presses Ctrl-C.
fn play(args: &cli::PlayArgs) -> io::Result<u8> {
    let first = match program::InitialRun::new(args) {
        Ok(first) => first,
        Err(refusal) => {
            print_note(&format!("error: {}", refusal.why));
            return Ok(refusal.code);
        }
    };
    let Some(mut program) = program::TestProgram::find_for_test(&first.case) else {
        print_note(&format!("error: no suite contains {}", first.case.name));
        return Ok(NOTHING_MATCHED);
    };
    runner::usage::exit_if_dry_run();
    Builder::new_current_thread().enable_all().build()?.block_on(async {
        let mut signals = TerminationSignals::new()?;
        if first.has_random_faults {
            program.record_random_decisions(first.order.seed).await?;
        }
        // Only a run shows whether the test understands the calls in a schedule.
        if let Some(file) = &args.schedule {
            let answer = tokio::select! {
                code = signals.next() => return Ok(code),
                answer = program.run(&first.order) => answer?,
            };
            if let Some(error) = answer.error {
                print_note(&format!("error: {}: {}", file.display(), error.describe(&first.order)));
                return Ok(USAGE_ERROR);
            }
        }
        if let Some(file) = &args.save {
            let faults = args.faults.unwrap_or(u8::from(!first.has_random_faults));
            return tokio::select! {
                code = signals.next() => Ok(code),
                saved = pages::save_standalone_page(&program, &first, faults.into(), file) => saved.map(|()| PASSED),
            };
        }
        let server = server::Server::bind(args.port, program, first).await?;
        let address = server.page_url();
        // Print only one line. A program that reads the address from a pipe may then close the
        // pipe, and writing a second line would terminate the server.
        print_line(&address)?;
        if !args.no_browser {
            print_note("  opening it in your browser; press Ctrl-C to quit");
            browser::open(&address);
        }
        tokio::select! {
            // When a signal arrives, the other future is dropped, which stops the runs in progress.
            code = signals.next() => Ok(code),
            () = server.serve() => Ok(0),
        }
    })
}
