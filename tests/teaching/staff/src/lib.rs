//! The staff's side of `lab`: test the tests themselves. The crate [`handout`] hands labs out, and [`grading`] grades what comes back.
//!
//! | folder | command | what it does |
//! | --- | --- | --- |
//! | `zoo` | `lab zoo` | breaks the reference in classic ways, and sees which test detects it |
//! | `statistics` | `lab statistics` | the figures of the official tests, compared with the course's |
//!
//! A handout has nothing of this. Like `lab`, this program holds no lab's code, nor any test's: what it grades becomes programs of their own,
//! which the crate `runner` starts and judges.

mod cli;
mod hand_out;
mod statistics;
mod zoo;

use std::process::ExitCode;

use runner::{machine, output::complain};

pub use handout;

/// Runs the command given on the command line and says how the process should end.
pub fn main() -> ExitCode {
    // Before anything else is set up: a guard begins on a clean slate.
    grading::guard_if_meant();
    machine::explain_panics();
    let code = match cli::parse() {
        cli::Command::Handout(options) => hand_out::hand_out(&options),
        cli::Command::Zoo(options) => zoo::run(options),
        cli::Command::Statistics(options) => statistics::run(&options),
        cli::Command::Grade(options) => grading::grade(&options),
        cli::Command::GradeAll(options) => grading::grade_all(&options),
        cli::Command::GradeAccept(options) => grading::accept(&options),
        cli::Command::GradeCompare(options) => grading::compare(&options),
        cli::Command::GradeStep(options) => grading::step(&options),
    };
    code.unwrap_or_else(|error| complain(&error)).into()
}
