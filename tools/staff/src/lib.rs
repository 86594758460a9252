//! The commands of `lab` for course staff. This crate checks the quality of the labs' tests. The
//! crate [`handout`] creates handouts, and [`grading`] grades submissions.
//!
//! | folder | command | what it does |
//! | --- | --- | --- |
//! | `zoo` | `lab zoo` | puts typical bugs into the reference, and finds a test that fails |
//! | `statistics` | `lab statistics` | compares the official tests' figures with the course's |
//!
//! Handouts do not include this crate. Like `lab`, this program contains no lab code and no test
//! code. Whatever it grades is built into separate programs, which the crate `runner` starts and
//! judges.

mod cli;
mod hand_out;
mod statistics;
mod zoo;

use std::process::ExitCode;

use runner::{machine, output::report_io_error};

pub use handout;

/// Runs the command given on the command line and returns its exit code.
pub fn main() -> ExitCode {
    // If this process was started as the sandbox helper, run the helper before any other setup.
    grading::run_sandbox_helper_if_requested();
    machine::install_resource_shortage_panic_hook();
    let command = cli::parse();
    runner::usage::exit_if_dry_run();
    let code = match command {
        cli::Command::Handout(options) => hand_out::create_handout(&options),
        cli::Command::Zoo(options) => zoo::run(options),
        cli::Command::Statistics(options) => statistics::run(&options),
        cli::Command::Grade(options) => grading::grade(&options),
        cli::Command::GradeAll(options) => grading::grade_all(&options),
        cli::Command::GradeAccept(options) => grading::record_decision(&options),
        cli::Command::GradeCompare(options) => grading::compare(&options),
        cli::Command::GradeStep(options) => grading::run_grade_step(&options),
    };
    code.unwrap_or_else(|error| report_io_error(&error)).into()
}
