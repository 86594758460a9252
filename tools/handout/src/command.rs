//! The command line of `lab handout`.

use std::{
    io::{
        self,
        ErrorKind::{QuotaExceeded, StorageFull},
        Write as _,
    },
    path::PathBuf,
};

use clap::{
    Args, ValueEnum,
    builder::{PossibleValue, PossibleValuesParser},
};
use course::Edition;
use xtask::exit::{HARNESS_FAULT, PASSED, USAGE_ERROR};

use crate::{Error, HandoutScope, HandoutStyle, KvraftKind, Lab, PublicGradingRules, update};

/// The options of `lab handout`.
#[derive(Args)]
pub struct Options {
    /// The lab to be written, or the year of a whole course
    #[arg(long, value_parser = years_and_labs(), ignore_case = true, required_unless_present = "update")]
    lab: Option<String>,
    /// Bring the handout in DIR up to date, and keep the work that was done in it
    #[arg(long, conflicts_with_all = ["lab", "part", "style", "kvraft"])]
    update: bool,
    /// The part to start with, such as 2B. Earlier parts are provided [default: the first]
    #[arg(long, value_name = "PART")]
    part: Option<String>,
    /// How much of the design is provided [default: guided for one lab of 2022, otherwise blank]
    #[arg(long, value_enum, ignore_case = true, value_name = "STYLE")]
    style: Option<HandoutStyle>,
    /// Which solution of Lab 3 a blank handout of Lab 4A or 4B contains
    #[arg(long, value_enum, ignore_case = true, value_name = "KIND", default_value = "layers")]
    kvraft: KvraftKind,
    /// Which labs come with the milestones, hints and pages that answer their design questions: full,
    /// none, or a list such as 1,2A. With --update, these are added [default: full, or as before]
    #[arg(long, value_name = "LABS")]
    guidance: Option<String>,
    /// The folder of the handout. Without --update, it must be empty or not exist yet
    #[arg(value_name = "DIR")]
    dir: PathBuf,
}

fn years_and_labs() -> PossibleValuesParser {
    let years = Edition::ALL.map(Edition::year).into_iter();
    let years =
        years.map(|year| PossibleValue::new(year).help(format!("All labs of Spring {year}")));
    PossibleValuesParser::new(years.chain(Lab::ALL.iter().filter_map(Lab::to_possible_value)))
}

impl Options {
    /// Returns the lab, parts, style and guidance that the options select.
    ///
    /// # Errors
    /// Fails if no such handout exists.
    pub fn scope(&self) -> Result<HandoutScope, Error> {
        match (&self.lab, self.guidance.as_deref()) {
            (Some(name), setting) => {
                self.new_scope(name)?.without_guidance().with_guidance(setting.unwrap_or("full"))
            }
            (None, Some(setting)) => update::scope_of_handout(&self.dir)?.with_guidance(setting),
            (None, None) => update::scope_of_handout(&self.dir),
        }
    }

    /// Returns the scope of a new handout of the lab or year `name`, apart from its guidance.
    fn new_scope(&self, name: &str) -> Result<HandoutScope, Error> {
        if let Some(edition) = Edition::of_year(name) {
            let is_blank = self.part.is_none()
                && self.style != Some(HandoutStyle::Guided)
                && self.kvraft == KvraftKind::default();
            return is_blank.then(|| HandoutScope::course(edition)).ok_or(Error::CourseIsBlank);
        }
        let (lab, part) =
            (Lab::named(name).expect("clap has checked the name"), self.part.as_deref());
        let no_such_part = || Error::NoSuchPart(lab, part.unwrap_or_default().to_owned());
        let is_part = |name: &str| part.is_none_or(|part| part.eq_ignore_ascii_case(name));
        if !lab.parts().iter().copied().any(is_part) {
            return Err(no_such_part());
        }
        let is_guided = lab.has_guided_style()
            && self.guidance.as_ref().is_none_or(|setting| setting.eq_ignore_ascii_case("full"));
        let default = if is_guided { HandoutStyle::Guided } else { HandoutStyle::Blank };
        let scope = match self.style.unwrap_or(default) {
            HandoutStyle::Guided => {
                HandoutScope::guided(lab, part).ok_or(Error::NoGuidedStyle(lab))?
            }
            HandoutStyle::Blank if is_part(lab.parts()[0]) => HandoutScope::blank(lab),
            HandoutStyle::Blank => {
                return Err(Error::BlankPart(lab, part.unwrap_or_default().to_owned()));
            }
        };
        match self.kvraft {
            KvraftKind::Layers => Ok(scope),
            KvraftKind::Course => scope.with_plain_kvraft().ok_or(Error::NoPlainKvraft),
        }
    }
}

/// Writes the requested handout, with a course's rules if given, and returns the exit code.
///
/// # Errors
/// Fails if the output cannot be written.
pub fn hand_out(options: &Options, rules: Option<&PublicGradingRules>) -> io::Result<u8> {
    let write = if options.update { update::update } else { crate::hand_out };
    match options.scope().and_then(|scope| write(&scope, rules, &options.dir)) {
        Ok(message) => io::stdout().write_all(message.as_bytes()).map(|()| PASSED),
        Err(Error::Io(path, error)) if matches!(error.kind(), StorageFull | QuotaExceeded) => {
            let (path, fix) = (path.display(), "free some space, and run the same command again");
            writeln!(
                io::stderr(),
                "error: the disk is full, so {path} cannot be written\nfix: {fix}"
            )
            .map(|()| HARNESS_FAULT)
        }
        Err(error) => writeln!(io::stderr(), "error: {error}").map(|()| USAGE_ERROR),
    }
}

/// Help text shown below the options.
pub const HELP: &str = "\
The handout of a whole course has every lab of that year blank, and no solution.

The handout of one lab contains that lab, its tests, and our solutions of the labs that it builds
on. In a guided handout, each function that you write has its signature and its
documentation. A blank handout has only the lab's interface. HANDOUT.md explains how to start.

--guidance=none omits the answers to the design questions. After the deadline of Lab 2, for example,
--update --guidance=2 adds those of that lab and of the labs that it builds on. A part of Raft
can be released without the later ones.

The files are taken from the workspace that lab was built from.

Exit codes:
  0    the handout was written
  2    usage error: there is no such lab or part, DIR is not empty, no workspace was found,
       or a page mentions something that the handout lacks
  5    the disk is full";
