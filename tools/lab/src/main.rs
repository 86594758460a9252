//! The `lab` command. It selects tests, runs each in its own process, reports the results, and
//! helps to debug failures.
//!
//! For `lab test 2A`, `cli` parses the command line, `running` plans and executes the runs,
//! `formats` writes their results, and `explaining` describes a failure.
//!
//! `next` checks milestones with the same workers. In addition, `hints` explains a test, `debug`
//! opens one in a debugger, and `doctor` examines the machine. `scenario` acts out a question from
//! the lectures. `logs` and `view` show a trace, using the wording of the `trace` crate. `why`
//! explains why a server is not the leader.
//!
//! This program contains no lab or test code. The tests are separate programs, the suites, which
//! the `runner` crate finds and starts. `lab` therefore compiles even if a student's code does not,
//! and is not rebuilt when that code changes. Some commands are separate programs (`subcommands`),
//! because their dependencies take long to compile. Start reading at `running::plan`.

mod catalogue;
mod cli;
mod debug;
mod doctor;
mod explaining;
mod formats;
mod hints;
mod logs;
mod next;
mod running;
mod scenario;
mod subcommands;
mod view;
mod why;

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
    match running::plan::Plan::new(args) {
        Ok(plan) => {
            exit_if_dry_run();
            running::cargo_tests::run_after(|| running::workers::run(plan))
        }
        Err(refusal) => Ok(refusal.print()),
    }
}
