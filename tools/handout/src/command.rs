//! The command line of `lab handout`.

use std::{
    io::{self, Write as _},
    path::PathBuf,
};

use clap::Args;
use runner::{
    exit::{PASSED, USAGE},
    output::note,
};

use crate::{Lab, Refusal, Rules, Scope, Service, Style};

/// `lab handout`.
#[derive(Args)]
pub struct Question {
    /// Which lab
    #[arg(long, value_enum, ignore_case = true, value_name = "LAB")]
    pub(crate) lab: Lab,
    /// The part of the lab to begin with, e.g. 2B; earlier parts stay [default: the first]
    #[arg(long, value_name = "PART")]
    pub(crate) part: Option<String>,
    /// How much of the design is given
    #[arg(long, value_enum, ignore_case = true, value_name = "STYLE", default_value = "guided")]
    pub(crate) style: Style,
    /// What Lab 3 gives to Lab 4 (style blank only)
    #[arg(long, value_enum, ignore_case = true, value_name = "KIND", default_value = "layers")]
    pub(crate) kvraft: Service,
    /// Where to write it: a folder that is empty or does not exist
    #[arg(value_name = "DIR")]
    pub(crate) dir: PathBuf,
}

impl Question {
    /// Which lab is to be written.
    pub fn lab(&self) -> Lab {
        self.lab
    }

    /// Returns the requested scope, or an error if no such handout exists.
    fn scope(&self) -> Result<Scope, Refusal> {
        let (lab, part) = (self.lab, self.part.as_deref());
        let scope = Scope::new(lab, part);
        let mut scope =
            scope.ok_or_else(|| Refusal::NoSuchPart(lab, part.unwrap_or_default().to_owned()))?;
        if self.style == Style::Blank {
            if let Some(part) = part.filter(|_| scope.parts() != lab.parts()) {
                return Err(Refusal::BlankPart(lab, part.to_owned()));
            }
            scope = Scope::blank(lab);
        }
        match self.kvraft {
            Service::Layers => Ok(scope),
            Service::Course => scope.on_course_service().ok_or(Refusal::OnLayers(lab)),
        }
    }
}

/// Makes the requested handout, with a course's rules if given, and returns the exit code.
///
/// # Errors
/// If standard output cannot be written.
pub fn hand_out(question: &Question, rules: Option<&Rules>) -> io::Result<u8> {
    match question.scope().and_then(|scope| crate::hand_out(&scope, rules, &question.dir)) {
        Ok(done) => io::stdout().write_all(done.as_bytes()).map(|()| PASSED),
        Err(refusal) => {
            note(&format!("error: {refusal}"));
            Ok(USAGE)
        }
    }
}

/// Help text shown below the options.
pub const HELP: &str = "\
Earlier labs are in it with our solution; later ones are left out. With the style guided, the functions of
this one are there and end in a todo! that says what to do; with blank, there is its interface and nothing else.
HANDOUT.md says what there is to do. Everything is made from the workspace that lab was
built from.

Exit codes:
  0    written
  2    wrong usage: no such lab or part, DIR is not empty, no workspace found";
