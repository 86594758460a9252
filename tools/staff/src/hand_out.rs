//! Implements `lab handout`, and adds the course's grading rules to the handout if a policy is
//! given.

use std::{io, path::PathBuf};

use clap::Args;
use handout::command;
use runner::{exit::USAGE_ERROR, output::print_note};

/// The options of `lab handout`.
#[derive(Args)]
pub(crate) struct Options {
    #[command(flatten)]
    handout: command::Options,
    /// Include the public part of this policy (points, runs and late days), for `make hand-in`
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
}

/// Makes the handout that was asked for, and returns the exit code.
pub(crate) fn create_handout(options: &Options) -> io::Result<u8> {
    let rules = options.policy.as_deref().map(|file| {
        let scope = options.handout.scope()?;
        if scope.is_course() {
            grading::rules_for_course(file, scope.lab().edition())
        } else {
            grading::rules_for_students(file, scope.lab())
        }
    });
    match rules.transpose() {
        Ok(rules) => command::hand_out(&options.handout, rules.as_ref()),
        Err(problem) => {
            print_note(&format!("error: {problem:#}"));
            Ok(USAGE_ERROR)
        }
    }
}
