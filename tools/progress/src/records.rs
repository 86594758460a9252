//! Stores a test's latest pass and its failing seeds, in one file per test.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use course::Step;

use crate::{CodeVersion, folder};

const EXTENSION: &str = "test";
/// The suffix of the code in a record that is unproven.
const UNPROVEN: &str = " unproven";
/// The number of failing seeds that are kept of one test. A soak run may find thousands.
const FAILING_RUNS_MAX: usize = 8;

/// A run that has failed, and has not passed since.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailingRun {
    /// The code with which it last failed.
    pub code: CodeVersion,
    /// The run's seed.
    pub seed: u64,
    /// Whether its latest repetition was skipped. It is then still tried, but holds nobody back.
    pub was_skipped: bool,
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
    /// The code with which the test last completed the runs that a milestone requires of it.
    pub passed_with: Option<CodeVersion>,
    /// Whether those runs, although they hold nobody back, did not show that the rule is kept.
    pub is_unproven: bool,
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
        let mark = if self.is_unproven { UNPROVEN } else { "" };
        let mut text = format!("{}\n{}\n{count}\n{passed_with}{mark}\n", self.part, self.name);
        for FailingRun { code, seed, was_skipped, replay } in &self.failing {
            let state = if *was_skipped { "skipped" } else { "failed" };
            text += &format!("{} {seed} {state} {replay}\n", code.0);
        }
        folder::write(&self.path(root, step), &text)
    }

    /// Removes the record of a test that no longer exists.
    ///
    /// # Errors
    /// Fails if the workspace cannot be written.
    pub fn remove(&self, root: &Path, step: &Step) -> io::Result<()> {
        fs::remove_file(self.path(root, step))
    }

    /// Adds a failed run. If the list is full, the run replaces the latest one.
    pub fn add_failure(&mut self, run: FailingRun) {
        self.passed_with = None;
        self.failing.retain(|old| old.seed != run.seed);
        self.failing.truncate(FAILING_RUNS_MAX - 1);
        self.failing.push(run);
    }

    /// Records a run that has not failed. Unless it was skipped, it refutes its seed's failure.
    pub fn add_run_without_failure(&mut self, seed: u64, was_skipped: bool) {
        self.failing.retain(|old| old.seed != seed || was_skipped);
        self.failing.iter_mut().for_each(|old| old.was_skipped |= old.seed == seed);
    }

    /// Returns whether a seed failed when it last ran, with whichever code.
    pub fn has_failing_seed(&self) -> bool {
        self.failing.iter().any(|run| !run.was_skipped)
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
                // Format 2 has `true` or `false` here, and only failed runs.
                was_skipped: fields.next()? == "skipped",
                replay: fields.next()?.to_owned(),
            })
        };
        let text = fs::read_to_string(file).ok()?;
        let mut lines = text.lines();
        let [part, name, count, pass] =
            [lines.next()?, lines.next()?, lines.next()?, lines.next()?];
        Some(Self {
            part: part.to_owned(),
            name: name.to_owned(),
            official_count: count.parse().ok(),
            passed_with: pass.trim_end_matches(UNPROVEN).parse().ok().map(CodeVersion),
            is_unproven: pass.ends_with(UNPROVEN),
            failing: lines.map(failing_run).collect::<Option<_>>()?,
        })
    }
}
