//! Stores what a milestone's last check showed, and which rules the learner has skipped.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use course::Step;
use milestones::Milestone;

use crate::{CodeVersion, first_format, folder};

/// What a milestone's check showed, given its earlier attempts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The check passed.
    Reached,
    /// The check passed, but one of its unit tests gave no result.
    Unchecked,
    /// The check failed, and there is no sign that the learner has begun the task.
    NotBegun,
    /// The check failed after the learner had changed the code, or in a way that suggests a bug.
    Failed,
    /// The check failed, although it has passed before.
    Broken,
}

impl Outcome {
    const ALL: [Self; 5] =
        [Self::Reached, Self::Unchecked, Self::NotBegun, Self::Failed, Self::Broken];

    /// Returns the word that stands for the outcome in a file.
    fn keyword(self) -> &'static str {
        match self {
            Self::Reached => "reached",
            Self::Unchecked => "unchecked",
            Self::NotBegun => "not-begun",
            Self::Failed => "failed",
            Self::Broken => "broken",
        }
    }
}

/// The latest check of a milestone. It decides how the next failure is worded, and stands in for
/// tests without a record. Otherwise, whether a milestone is reached follows from those records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Attempt {
    /// What the check showed.
    pub outcome: Outcome,
    /// The code that was checked.
    pub code: CodeVersion,
}

impl Attempt {
    /// Returns the saved attempt, if there is one.
    pub fn read(root: &Path, step: &Step, milestone: &Milestone) -> Option<Self> {
        let text = fs::read_to_string(Self::path(root, step, milestone)).ok();
        let text = text.or_else(|| first_format::read_attempt(root, step, milestone))?;
        let mut fields = text.split(' ');
        let (keyword, code) = (fields.next()?, fields.next()?);
        Some(Self {
            outcome: Outcome::ALL.into_iter().find(|outcome| outcome.keyword() == keyword)?,
            code: CodeVersion(code.parse().ok()?),
        })
    }

    /// Saves the attempt, which also makes the step's lab the one that was tested last.
    ///
    /// # Errors
    /// Fails if the workspace cannot be written.
    pub fn save(self, root: &Path, step: &Step, milestone: &Milestone) -> io::Result<()> {
        let text = format!("{} {}", self.outcome.keyword(), self.code.0);
        folder::write(&Self::path(root, step, milestone), &text)
    }

    /// Names the file after the section, which stays the same if an update adds milestones.
    fn path(root: &Path, step: &Step, milestone: &Milestone) -> PathBuf {
        folder::of_step(root, step).join(format!("{}.attempt", milestone.section))
    }
}

/// Returns the ID with which a step's official tests can be skipped like a rule.
pub fn official_tests_id(step: &Step) -> String {
    format!("tests-{}", step.name)
}

/// Returns the ID with which those of a step's extra tests that no rule names can be skipped.
pub fn extra_tests_id(step: &Step) -> String {
    format!("extra-tests-{}", step.name)
}

/// Returns the IDs of the rules of `step` that the learner has chosen to go on without.
pub(crate) fn read_skipped(root: &Path, step: &Step) -> Vec<String> {
    let text = fs::read_to_string(skipped_path(root, step)).unwrap_or_default();
    text.lines().map(str::to_owned).collect()
}

/// Saves whether the rule with this ID is skipped.
///
/// # Errors
/// Fails if the workspace cannot be written.
pub fn set_skipped(root: &Path, step: &Step, id: &str, is_skipped: bool) -> io::Result<()> {
    let mut ids = read_skipped(root, step);
    ids.retain(|other| other != id);
    ids.extend(is_skipped.then(|| id.to_owned()));
    folder::write(&skipped_path(root, step), &ids.join("\n"))
}

fn skipped_path(root: &Path, step: &Step) -> PathBuf {
    folder::of_step(root, step).join("skipped-rules")
}
