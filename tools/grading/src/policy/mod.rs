//! The grading policy: turns a TOML file into a list of tests with their seeds, limits and points.
//!
//! Every error in the policy is found here, before anything is built, and is reported with its
//! line.

mod crates;
mod file;
mod overview;
mod plan;
mod rule;
mod seeds;
mod students;

use std::{path::Path, time::Duration};

use anyhow::{Result, anyhow};
pub(super) use crates::AllowedCrates;
pub(super) use plan::{PlannedTest, Seed};
pub(super) use rule::ScoringRule;

use super::result::Visibility;
use handout::Lab;
use protocol::TestCase;
use runner::output::print_note;

/// The text of the default policy, with its comments.
pub(super) const DEFAULT_POLICY_TOML: &str = include_str!("../../policy/default.toml");
/// The size limit of a policy file.
const BYTES_MAX: u64 = 1_000_000;
/// The environment variable that can supply hidden seeds.
pub(super) const HIDDEN_SEEDS_ENV_VAR: &str = "LAB_HIDDEN_SEEDS";

/// A parsed and validated policy.
#[derive(Debug)]
pub(super) struct Policy {
    /// The text of the policy file.
    pub(super) text: String,
    /// The labs to be graded, if the policy lists them.
    pub(super) labs: Option<Vec<Lab>>,
    /// The crates that submissions may use in addition to those of their lab.
    pub(super) crates: AllowedCrates,
    /// All tests that the policy grades, in the course's order.
    pub(super) tests: Vec<PlannedTest>,
    /// The wall time limit for grading one submission.
    pub(super) total: Duration,
    /// The wall time limit for the build.
    pub(super) build: Duration,
    /// Who may see the build's output and the notes.
    pub(super) visibility: Visibility,
    /// The penalty per late day, as a percentage of the points.
    pub(super) late_percent: f64,
    /// Whether to produce a leaderboard.
    pub(super) leaderboard: bool,
}

/// Where a policy comes from.
pub(super) struct PolicySource<'a> {
    /// The policy's name in error messages.
    pub(super) name: String,
    pub(super) text: String,
    /// The folder that paths in the policy are relative to.
    pub(super) folder: &'a Path,
    /// The value of the environment variable [`HIDDEN_SEEDS_ENV_VAR`].
    pub(super) hidden: Option<String>,
}

impl Policy {
    /// Reads the policy in `path`, or the default one. It covers the tests of the default edition,
    /// and those of the other editions that `labs` or the policy's own list of labs mention.
    ///
    /// # Errors
    /// Fails if the policy is invalid.
    pub(super) fn read(
        path: Option<&Path>,
        hidden: Option<String>,
        all: &[TestCase],
        labs: &[Lab],
    ) -> Result<Self> {
        let source = match path {
            None => PolicySource {
                name: "default policy".into(),
                text: DEFAULT_POLICY_TOML.into(),
                folder: Path::new("."),
                hidden,
            },
            Some(path) => PolicySource {
                name: path.display().to_string(),
                text: plain_text::read(path, BYTES_MAX)
                    .map_err(|error| anyhow!("policy {}: {error}", path.display()))?,
                folder: path.parent().unwrap_or(Path::new(".")),
                hidden,
            },
        };
        if source
            .text
            .lines()
            .all(|line| line.trim().is_empty() || line.trim_start().starts_with('#'))
        {
            print_note(&format!(
                "note: {} has no settings, so the default policy applies",
                source.name
            ));
        }
        plan::parse_and_plan_policy(&source, all, labs)
    }
}

impl PolicySource<'_> {
    /// Returns an error with the line number of byte offset `at`.
    fn error_at(&self, at: usize, message: &str) -> anyhow::Error {
        let line = self.text.as_bytes()[..at.min(self.text.len())]
            .iter()
            .filter(|byte| **byte == b'\n')
            .count()
            + 1;
        anyhow!("{}:{line}: {message}", self.name)
    }
}

#[cfg(test)]
mod tests;
