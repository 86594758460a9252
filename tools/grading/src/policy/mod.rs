//! The grading policy: turns a TOML file into a list of tests with their seeds, limits and points.
//!
//! Every error in the policy is found here, before anything is built, and is reported with its
//! line. A valid setting that has no effect on the graded tests gets a warning.

mod crates;
mod file;
mod overview;
mod plan;
mod rule;
mod scope;
mod sections;
mod seeds;
mod students;
mod unused;

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Result, anyhow};
pub(super) use crates::AllowedCrates;
pub(super) use plan::{PlannedTest, Seed};
pub(super) use rule::ScoringRule;
pub(super) use scope::Scope;

use super::result::Visibility;
use file::PolicyFile;
use handout::Lab;
use run_protocol::TestCase;
use runner::output::print_note;

/// The text of the default policy, with its comments.
pub(super) const DEFAULT_POLICY_TOML: &str = include_str!("../../policy/default.toml");
/// A duration of one year, which is used when there is no deadline.
pub(super) const NO_DEADLINE: Duration = Duration::from_secs(365 * 24 * 3600);
/// The size limit of a policy file.
const BYTES_MAX: u64 = 1_000_000;
/// The environment variable that can supply hidden seeds.
pub(super) const HIDDEN_SEEDS_ENV_VAR: &str = "LAB_HIDDEN_SEEDS";

/// A parsed and validated policy.
#[derive(Debug)]
pub(super) struct Policy {
    /// The text of the policy file.
    pub(super) text: String,
    /// The policy's edition, and the labs and parts that are graded.
    pub(super) scope: Scope,
    /// Messages for staff about settings that have no effect, and about ambiguous names.
    pub(super) warnings: Vec<String>,
    /// The crates that submissions may use in addition to those of their lab.
    pub(super) crates: AllowedCrates,
    /// The graded tests, in the course's order.
    pub(super) tests: Vec<PlannedTest>,
    /// The official tests of the graded parts that the policy leaves out.
    pub(super) omitted_official_tests: Vec<TestCase>,
    /// The time limit for grading one submission, if the policy sets one.
    pub(super) total: Option<Duration>,
    /// Whether a test that runs out of time fails, instead of staying ungraded.
    pub(super) fails_out_of_time: bool,
    /// The wall time limit for the build.
    pub(super) build: Duration,
    /// Who may see the build's output and the notes.
    pub(super) visibility: Visibility,
    /// The penalty per late day, as a percentage of the points, if the policy sets one.
    pub(super) late_percent: Option<f64>,
    /// Whether to produce a leaderboard.
    pub(super) leaderboard: bool,
}

/// The text of a policy, and where it comes from.
pub(super) struct PolicySource {
    /// The policy's name in error messages.
    name: String,
    text: String,
    /// The folder that paths in the policy are relative to.
    folder: PathBuf,
    /// The value of the environment variable [`HIDDEN_SEEDS_ENV_VAR`], unless it is blank.
    hidden: Option<String>,
}

impl Policy {
    /// Returns the time limit for one submission. Unless the policy sets one, it is enough for the
    /// build and for every run to use its own limit, in a shared process and isolated.
    pub(super) fn time_limit(&self) -> Duration {
        let of_test = |test: &PlannedTest| {
            let runs = (test.seeds.len() + 1) * (test.faults + 1);
            test.wall.saturating_mul(runs.try_into().unwrap_or(u32::MAX))
        };
        let derived = self.tests.iter().map(of_test).fold(self.build, Duration::saturating_add);
        self.total.unwrap_or(derived.min(NO_DEADLINE))
    }
}

impl PolicySource {
    /// Reads the policy in `path`, or the default one.
    ///
    /// # Errors
    /// Fails if the file cannot be read.
    pub(super) fn read(path: Option<&Path>, hidden: Option<String>) -> Result<Self> {
        let hidden = hidden.filter(|text| !text.trim().is_empty());
        let Some(path) = path else {
            let (name, text) = ("default policy".into(), DEFAULT_POLICY_TOML.into());
            return Ok(Self { name, text, folder: ".".into(), hidden });
        };
        let text = plain_text::read(path, BYTES_MAX)
            .map_err(|error| anyhow!("policy {}: {error}", path.display()))?;
        let folder = path.parent().unwrap_or(Path::new(".")).to_owned();
        Ok(Self { name: path.display().to_string(), text, folder, hidden })
    }

    /// Decides what is graded, which needs no list of tests. `names` are the labs and parts on the
    /// command line, and `submitted` are the labs of the submission.
    ///
    /// # Errors
    /// Fails if the file is malformed, or a name is unknown.
    pub(super) fn scope(&self, names: &[String], submitted: &[Lab]) -> Result<Scope> {
        Scope::new(self, &self.parse()?, names, submitted)
    }

    /// Returns the names in the setting `labs`, as they are written.
    ///
    /// # Errors
    /// Fails if the file is malformed.
    pub(super) fn listed_labs(&self) -> Result<Vec<String>> {
        Ok(self.parse()?.labs.into_iter().flatten().map(toml::Spanned::into_inner).collect())
    }

    /// Plans the graded tests before any submission is known. If neither `names` nor the policy
    /// names a lab, each submission decides, so the policy must be valid for at least one lab.
    ///
    /// # Errors
    /// Fails if the policy is invalid for every submission.
    pub(super) fn plan_for_any_submission(
        &self,
        all: &[TestCase],
        names: &[String],
    ) -> Result<Policy> {
        self.plan(all, names, &[]).or_else(|error| {
            Lab::ALL.into_iter().find_map(|lab| self.plan(all, names, &[lab]).ok()).ok_or(error)
        })
    }

    /// Plans the graded tests among `all`. The other arguments are those of [`PolicySource::scope`].
    ///
    /// # Errors
    /// Fails if the policy is invalid.
    pub(super) fn plan(
        &self,
        all: &[TestCase],
        names: &[String],
        submitted: &[Lab],
    ) -> Result<Policy> {
        if self.text.lines().all(|line| line.trim().is_empty() || line.trim().starts_with('#')) {
            let name = &self.name;
            print_note(&format!("note: {name} has no settings, so the default policy applies"));
        }
        let file = self.parse()?;
        let scope = Scope::new(self, &file, names, submitted)?;
        let listed = file.labs.iter().flatten().map(toml::Spanned::get_ref);
        let chosen: Vec<&String> =
            if names.is_empty() { listed.collect() } else { names.iter().collect() };
        let ambiguous = scope.ambiguous_name_warnings(&chosen);
        let mut policy = plan::plan_policy(self, &file, scope, all)?;
        policy.warnings.extend(ambiguous);
        Ok(policy)
    }

    fn parse(&self) -> Result<PolicyFile> {
        toml::from_str(&self.text).map_err(|error| {
            // Replace Rust's type names with plain words.
            let message = (error.to_string().trim_end())
                .replace("expected u64", "expected a whole number, 0 or more")
                .replace("expected f64", "expected a number");
            anyhow!("{}: {message}", self.name)
        })
    }

    /// Returns the line number of byte offset `at`.
    fn line_at(&self, at: usize) -> usize {
        self.text.bytes().take(at).filter(|byte| *byte == b'\n').count() + 1
    }

    /// Returns an error with the line number of byte offset `at`.
    fn error_at(&self, at: usize, message: &str) -> anyhow::Error {
        anyhow!("{}:{}: {message}", self.name, self.line_at(at))
    }
}

#[cfg(test)]
mod tests;
