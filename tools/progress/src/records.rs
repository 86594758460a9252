//! Stores a test's latest pass and its failing seeds, in one file per test.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use course::Step;

use crate::{CodeVersion, folder};

const EXTENSION: &str = "test";
/// The number of failing seeds that are kept of one test. A soak run may find thousands.
const FAILING_RUNS_MAX: usize = 8;

/// A run that has failed, and has not passed since.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailingRun {
    /// The code with which it last failed.
    pub code: CodeVersion,
    /// The run's seed.
    pub seed: u64,
    /// Whether warnings fail the run.
    pub strict: bool,
    /// The command that repeats the run.
    pub replay: String,
}

/// What is known about one test of a step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TestRecord {
    /// The test's part.
    pub part: String,
    /// The test's name.
    pub name: String,
    /// If the test is one of those that decide whether the step passes, their number.
    pub official_count: Option<usize>,
    /// The code with which the test last passed all the runs that a milestone requires of it.
    pub passed_with: Option<CodeVersion>,
    /// The runs that are tried again until they pass.
    pub failing: Vec<FailingRun>,
}

impl TestRecord {
    /// Returns the saved record of a test, or else an empty one.
    pub fn read(root: &Path, step: &Step, part: &str, name: &str) -> Self {
        let empty = Self { part: part.to_owned(), name: name.to_owned(), ..Self::default() };
        Self::read_file(&empty.path(root, step)).unwrap_or(empty)
    }

    /// Returns all saved records of a step, by part and name.
    pub fn read_all(root: &Path, step: &Step) -> Vec<Self> {
        let entries = fs::read_dir(folder::of_step(root, step)).into_iter().flatten().flatten();
        let mut files: Vec<_> = entries.map(|entry| entry.path()).collect();
        files.retain(|file| file.extension().is_some_and(|extension| extension == EXTENSION));
        files.sort();
        files.iter().filter_map(|file| Self::read_file(file)).collect()
    }

    /// Saves the record, which also makes the step's lab the one that was tested last.
    ///
    /// # Errors
    /// Fails if the workspace cannot be written.
    pub fn save(&self, root: &Path, step: &Step) -> io::Result<()> {
        let passed_with = self.passed_with.map(|code| code.0.to_string()).unwrap_or_default();
        let count = self.official_count.map(|count| count.to_string()).unwrap_or_default();
        let mut text = format!("{}\n{}\n{count}\n{passed_with}\n", self.part, self.name);
        for FailingRun { code, seed, strict, replay } in &self.failing {
            text += &format!("{} {seed} {strict} {replay}\n", code.0);
        }
        folder::write(&self.path(root, step), &text)
    }

    /// Adds a failed run. If the list is full, the run replaces the latest one.
    pub fn add_failure(&mut self, run: FailingRun) {
        self.passed_with = None;
        match self.failing.iter_mut().find(|old| old.seed == run.seed) {
            // A strict run of a seed fails whenever the ordinary one does, so it covers both.
            Some(old) => *old = FailingRun { strict: old.strict || run.strict, ..run },
            None => {
                self.failing.truncate(FAILING_RUNS_MAX - 1);
                self.failing.push(run);
            }
        }
    }

    /// Forgets the failure that a run with this seed has refuted. Other seeds stay.
    pub fn remove_failure(&mut self, seed: u64, strict: bool) {
        self.failing.retain(|old| old.seed != seed || (old.strict && !strict));
    }

    /// Returns a run that has failed with `code`, if there is one.
    pub(crate) fn failure_with(&self, code: Option<CodeVersion>) -> Option<&FailingRun> {
        self.failing.iter().find(|run| Some(run.code) == code)
    }

    fn path(&self, root: &Path, step: &Step) -> PathBuf {
        folder::of_step(root, step).join(format!("{}-{}.{EXTENSION}", self.part, self.name))
    }

    fn read_file(file: &Path) -> Option<Self> {
        let failing_run = |line: &str| {
            let mut fields = line.splitn(4, ' ');
            Some(FailingRun {
                code: CodeVersion(fields.next()?.parse().ok()?),
                seed: fields.next()?.parse().ok()?,
                strict: fields.next()?.parse().ok()?,
                replay: fields.next()?.to_owned(),
            })
        };
        let text = fs::read_to_string(file).ok()?;
        let mut lines = text.lines();
        Some(Self {
            part: lines.next()?.to_owned(),
            name: lines.next()?.to_owned(),
            official_count: lines.next()?.parse().ok(),
            passed_with: lines.next()?.parse().ok().map(CodeVersion),
            failing: lines.map(failing_run).collect::<Option<_>>()?,
        })
    }
}
