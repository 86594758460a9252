//! The saved results of milestones.

use std::{cmp::Ordering, fs, io, path::Path};

use course::Step;
use milestones::{Milestone, milestones_of};

use super::{CodeVersion, results_folder, write_result};

/// What a milestone's check showed, given its earlier results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The check passed.
    Reached,
    /// The check failed, and there is no sign that the learner has begun the task.
    NotBegun,
    /// The check failed after the learner had changed the code.
    Failed,
    /// The check failed, although it has passed before.
    Broken,
}

impl Outcome {
    const ALL: [Self; 4] = [Self::Reached, Self::NotBegun, Self::Failed, Self::Broken];

    /// Returns the word that stands for the outcome in a saved result. It is never a number, with
    /// which a test's result begins.
    fn keyword(self) -> &'static str {
        match self {
            Self::Reached => "reached",
            Self::NotBegun => "not-begun",
            Self::Failed => "failed",
            Self::Broken => "broken",
        }
    }
}

/// The result of the latest check of a milestone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MilestoneResult {
    /// What the check showed.
    pub outcome: Outcome,
    /// The code that was checked.
    pub code: CodeVersion,
    /// The seed of the check's runs.
    pub seed: u64,
    /// The lines that describe the failed run, so that it need not be repeated. Empty after a pass.
    pub report: String,
}

impl MilestoneResult {
    /// Returns the saved result, or `None` if there is no readable one.
    pub fn read(root: &Path, step: &Step, milestone: &Milestone) -> Option<Self> {
        let text =
            fs::read_to_string(results_folder(root, step).join(file_name(milestone))).ok()?;
        let mut fields = text.splitn(4, ' ');
        let keyword = fields.next()?;
        Some(Self {
            outcome: Outcome::ALL.into_iter().find(|outcome| outcome.keyword() == keyword)?,
            code: CodeVersion(fields.next()?.parse().ok()?),
            seed: fields.next()?.parse().ok()?,
            report: fields.next()?.to_owned(),
        })
    }

    /// Saves the result, which also makes the step's lab the one that was tested last.
    ///
    /// # Errors
    /// Fails if the workspace cannot be written.
    pub fn save(&self, root: &Path, step: &Step, milestone: &Milestone) -> io::Result<()> {
        let Self { outcome, code, seed, report } = self;
        let text = format!("{} {} {seed} {report}", outcome.keyword(), code.0);
        write_result(root, step, &file_name(milestone), &text)
    }
}

/// Names a result after the milestone's section, which stays the same if an update adds milestones.
fn file_name(milestone: &Milestone) -> String {
    format!("milestone-{}", milestone.section)
}

/// Returns the index of the first milestone that had not passed when it was last checked, or else
/// of the last milestone. Also returns whether the results that were used are those of `code`.
pub fn first_not_reached(root: &Path, step: &Step, code: CodeVersion) -> (usize, bool) {
    let results =
        milestones_of(step).iter().map(|milestone| MilestoneResult::read(root, step, milestone));
    let reached = results.map_while(|result| result.filter(|it| it.outcome == Outcome::Reached));
    let reached: Vec<_> = reached.take(milestones_of(step).len() - 1).collect();
    (reached.len(), reached.iter().all(|result| result.code == code))
}

/// Lists the step's milestones. Those before the index `current` are ticked.
pub fn checklist(step: &Step, current: usize) -> String {
    let line = |(index, milestone): (usize, &Milestone)| {
        let mark = match index.cmp(&current) {
            Ordering::Less => 'x',
            Ordering::Equal => '>',
            Ordering::Greater => ' ',
        };
        format!("  [{mark}] {}. {}\n", index + 1, milestone.title)
    };
    milestones_of(step).iter().enumerate().map(line).collect()
}
