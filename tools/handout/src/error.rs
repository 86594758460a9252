//! The reasons why a handout cannot be made.

use std::{io, path::PathBuf};

use crate::Lab;

/// Why a handout cannot be made.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The destination folder is not empty.
    #[error("{} exists and is not empty", .0.display())]
    NotEmpty(PathBuf),
    /// The destination is not a folder.
    #[error("{} is not a folder", .0.display())]
    NotAFolder(PathBuf),
    /// The workspace with the reference solutions was not found.
    #[error("the workspace has moved since `lab` was built; run `lab` from inside the workspace")]
    NoWorkspace,
    /// The workspace that was found is itself a handout.
    #[error("{} is itself a handout; make handouts in the full repository", .0.display())]
    IsHandout(PathBuf),
    /// The folder to be updated is not a handout.
    #[error("{} is not a handout that can be updated, because {} is missing or does not record its kind; make a new handout, and copy your sources into it", .0.display(), crate::ORIGINAL_FILES_ARCHIVE)]
    NotAHandout(PathBuf),
    /// A started lab uses something that its libraries no longer have.
    #[error(
        "{} contains `{code}`, which would not compile after an update, so nothing was changed; \
         a guided lab that was started before release 8f9fa17e works only with its own libraries, \
         so keep this handout as it is, or make a new one and copy your functions into it",
        file.display()
    )]
    LabTooOld {
        /// The source file.
        file: PathBuf,
        /// The code in that file that no longer compiles.
        code: &'static str,
    },
    /// An option for one lab was given for a whole course.
    #[error(
        "every lab of a whole course is blank, so a part, a kvraft or the guided style cannot be chosen"
    )]
    CourseIsBlank,
    /// The lab has no such part.
    #[error("{lab} has no part {1}: its parts are {parts}", lab = .0, parts = .0.parts().join(", "))]
    NoSuchPart(Lab, String),
    /// A blank handout cannot start at a later part.
    #[error("a blank handout of {0} covers the whole lab, so it cannot start at part {1}")]
    BlankPart(Lab, String),
    /// The lab has only a blank handout.
    #[error("{0} has no guided handout; use the blank style, which is its default")]
    NoGuidedStyle(Lab),
    /// `--kvraft=course` was requested for a handout that is not a blank one of Lab 4A or 4B.
    #[error("--kvraft=course works only for a blank handout of Lab 4A or 4B")]
    NoPlainKvraft,
    /// A guided handout was requested without guidance.
    #[error("a guided handout shows our design, so only the blank style can omit the guidance")]
    GuidedWithoutGuidance,
    /// `--guidance` names something other than the handout's labs and parts, which are listed.
    #[error("the guidance must be full, none, or some of {labs}, but not `{0}`", labs = .1.join(","))]
    NoSuchGuidance(String, Vec<String>),
    /// Pages have wrong markers, or mention something that the handout lacks.
    #[error("these lines do not fit this handout; tools/staff/README.md explains how to mark them:\n{}", .0.join("\n"))]
    WrongPages(Vec<String>),
    /// A file of the workspace is invalid.
    #[error("{}: {}", .0.display(), .1)]
    Invalid(PathBuf, String),
    /// A file cannot be read or written.
    #[error("{}: {}", .0.display(), .1)]
    Io(PathBuf, io::Error),
}
