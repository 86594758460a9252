//! `lab handout`, with the rules of the course in it.

use std::{io, path::PathBuf};

use clap::Args;
use handout::command;
use runner::{exit::USAGE, output::note};

/// `lab handout`.
#[derive(Args)]
pub(crate) struct Question {
    #[command(flatten)]
    handout: command::Question,
    /// Give students what they may know of this policy: points, runs, late days; `make hand-in` grades by it
    #[arg(long, value_name = "FILE")]
    policy: Option<PathBuf>,
}

/// Makes the handout that was asked for, and returns the exit code.
pub(crate) fn hand_out(options: &Question) -> io::Result<u8> {
    let lab = options.handout.lab();
    let rules =
        options.policy.as_deref().map(|file| grading::rules_for_students(file, lab)).transpose();
    match rules {
        Ok(rules) => command::hand_out(&options.handout, rules.as_ref()),
        Err(problem) => {
            note(&format!("error: {problem}"));
            Ok(USAGE)
        }
    }
}
