//! The `lab` command. It selects tests, runs each in its own process, reports the results, and
//! helps to debug failures.
//!
//! `lab test 2A` passes through these files in order:
//!
//! | file | purpose |
//! | --- | --- |
//! | `cli` | parses the command line |
//! | `plan` | plans the runs and checks that they are possible |
//! | `workers` | executes runs in parallel and handles Ctrl-C |
//! | `session`, `attempt` | executes one job, and repeats it if needed (`determinism`, `replay`) |
//! | `extra_tests` | runs the quick extra tests after a part |
//! | `warnings` | collects the warnings and skipped checks of runs that passed |
//! | `report` | defines the types that carry results |
//! | `writers` | picks `official`, `soak` (with `table`), `summary`, `figure2` or `jsonl` |
//! | `saved_results` | saves the results for `make progress` |
//! | `last_screen` | chooses the one failure that a command with several tests explains |
//! | `failure`, `task_lines`, `screen` | format a failure, and fit it into 20 lines |
//!
//! `next` checks milestones with the same workers. In addition, `hints` explains a test, `debug`
//! opens one in a debugger, and `doctor` examines the machine. `scenario` acts out a question from
//! the lectures. `logs` and `view` show a trace, using the wording of the `trace` crate. `why`
//! explains why a server is not the leader.
//!
//! This program contains no lab or test code. The tests are separate programs, the suites, which
//! the `runner` crate finds and starts. `lab` therefore compiles even if a student's code does not,
//! and is not rebuilt when that code changes. Some commands are separate programs (`subcommands`),
//! because their dependencies take long to compile. Start reading at `plan`.

mod attempt;
mod catalogue;
mod cli;
mod confidence;
mod debug;
mod determinism;
mod doctor;
mod extra_tests;
mod failure;
mod figure2;
mod hangs;
mod hints;
mod jsonl;
mod last_events;
mod last_screen;
mod logs;
mod next;
mod official;
mod plan;
mod progress_bar;
mod replay;
mod report;
mod saved_results;
mod scenario;
mod screen;
mod session;
mod smallest;
mod soak;
mod subcommands;
mod summary;
mod table;
mod task_lines;
mod traces;
mod view;
mod warnings;
mod why;
mod workers;
mod writers;

use std::{io, process::ExitCode};

use runner::{output::report_io_error, usage::exit_if_dry_run};

fn main() -> ExitCode {
    runner::machine::install_resource_shortage_panic_hook();
    subcommands::exec_workspace_lab();
    subcommands::exec_external_subcommand();
    let command = cli::parse();
    if command.selects_no_test() {
        exit_if_dry_run();
    }
    let code = match command {
        cli::Command::List(args) => catalogue::list(&args),
        cli::Command::Logs(args) => logs::show(&args),
        cli::Command::Next(args) => next::run(&args),
        cli::Command::Test(args) => run_test_command(args),
        cli::Command::View(args) => view::run_view_command(&args),
        cli::Command::Why(args) => why::answer_question(&args),
        cli::Command::Hint(args) => hints::show(&args),
        cli::Command::Debug(args) => debug::debug(&args),
        cli::Command::Doctor => doctor::run_all_checks(),
        cli::Command::Scenario(args) => scenario::run_or_list_scenarios(&args),
    };
    code.unwrap_or_else(|error| report_io_error(&error)).into()
}

/// Runs `lab test`, and returns its exit status.
fn run_test_command(args: cli::TestArgs) -> io::Result<u8> {
    match plan::Plan::new(args) {
        Ok(plan) => {
            exit_if_dry_run();
            workers::run(plan)
        }
        Err(refusal) => Ok(refusal.print()),
    }
}
