//! The results that `lab test` and `lab next` save for `make progress` and `make next`.
//!
//! Each test has one small file, so that concurrent commands need no lock. A result counts only as
//! long as the code that produced it is unchanged, whatever the files' modification times.

pub mod milestones;

use std::{
    fs, io,
    path::{Path, PathBuf},
    time::SystemTime,
};

use course::{Lab, Step};

use crate::{files, freshness::hash_of};

/// The folder of all results. It is outside cargo's target folder, which `cargo clean` deletes and
/// several workspaces may share.
const RESULTS_FOLDER: &str = ".progress";

/// Identifies one version of a lab's code and tests, and of the labs that it builds on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CodeVersion(u64);

impl CodeVersion {
    /// Reads the sources in the workspace at `root`. An unreadable file counts as missing.
    pub fn read(root: &Path, lab: &Lab) -> Self {
        let earlier = lab.prerequisites().map(|earlier| earlier.solution_folder);
        let mut hashes = Vec::new();
        for folder in earlier.chain([lab.solution_folder, lab.suite_folder]) {
            let folder = root.join(folder);
            let sources = files::list_files_to_copy(&folder.join("src"), Path::new(""), &|_| false);
            let manifest = (PathBuf::new(), folder.join("Cargo.toml"));
            for (name, file) in sources.unwrap_or_default().into_iter().chain([manifest]) {
                hashes.push(hash_of(&(name, fs::read(file).ok())));
            }
        }
        Self(hash_of(&hashes))
    }
}

/// The result of one run of a test.
#[derive(Debug)]
pub struct TestResult {
    /// The code that was tested.
    pub code: CodeVersion,
    /// The test's position among the tests of its step.
    pub index: usize,
    /// The number of tests in its step.
    pub tests_in_step: usize,
    /// Whether the run passed.
    pub passed: bool,
    /// The command that repeats the run.
    pub replay: String,
}

impl TestResult {
    /// Saves the result. A failure of the same code stays unless that very run has now passed,
    /// because a pass with another seed does not refute it.
    ///
    /// # Errors
    /// Fails if the workspace cannot be written.
    pub fn save(self, root: &Path, step: &Step) -> io::Result<()> {
        let name = self.index.to_string();
        let failure = Self::read(&results_folder(root, step).join(&name))
            .filter(|old| old.code == self.code && !old.passed && old.replay != self.replay);
        let Self { code, index, tests_in_step, passed, replay } = failure.unwrap_or(self);
        let text = format!("{} {index} {tests_in_step} {passed} {replay}", code.0);
        write_result(root, step, &name, &text)
    }

    fn read(file: &Path) -> Option<Self> {
        let text = fs::read_to_string(file).ok()?;
        let mut fields = text.splitn(5, ' ');
        Some(Self {
            code: CodeVersion(fields.next()?.parse().ok()?),
            index: fields.next()?.parse().ok()?,
            tests_in_step: fields.next()?.parse().ok()?,
            passed: fields.next()?.parse().ok()?,
            replay: fields.next()?.to_owned(),
        })
    }
}

/// What the saved results say about a step.
#[derive(Debug, PartialEq, Eq)]
pub enum Status {
    /// None of the step's tests has run.
    NotRun,
    /// No test has run since the code changed.
    Outdated {
        /// Whether every test had passed when it last ran.
        had_passed: bool,
    },
    /// Some or all of the tests have run on the present code.
    Current {
        /// The number of tests that passed.
        passed: usize,
        /// For each test that failed, the command that repeats the failure.
        failures: Vec<String>,
        /// The number of tests in the step.
        total: usize,
    },
}

impl Status {
    /// Compares the saved results of `step` with the code in the workspace at `root`.
    pub fn read(root: &Path, step: &Step) -> Self {
        let files = files::list_source_entries(&results_folder(root, step)).unwrap_or_default();
        let mut results: Vec<_> = files.iter().filter_map(|file| TestResult::read(file)).collect();
        if results.is_empty() {
            return Self::NotRun;
        }
        let had_passed = results.iter().all(|old| old.passed && old.tests_in_step <= results.len());
        let code = CodeVersion::read(root, step.lab());
        results.retain(|result| result.code == code);
        results.sort_by_key(|result| result.index);
        let Some(total) = results.first().map(|result| result.tests_in_step) else {
            return Self::Outdated { had_passed };
        };
        let (passed, failed): (Vec<_>, Vec<_>) = results.into_iter().partition(|run| run.passed);
        let failures = failed.into_iter().map(|result| result.replay).collect();
        Self::Current { passed: passed.len(), failures, total }
    }

    /// Returns whether all tests of the step pass with the present code.
    pub fn passes(&self) -> bool {
        matches!(self, Self::Current { passed, total, .. } if passed == total)
    }
}

/// Returns the lab among `labs` whose tests ran most recently.
pub fn lab_tested_last(root: &Path, labs: &[&'static Lab]) -> Option<&'static Lab> {
    let tested = |step: &Step| -> Option<(SystemTime, &'static Lab)> {
        Some((fs::metadata(results_folder(root, step)).ok()?.modified().ok()?, step.lab()))
    };
    let times = labs.iter().flat_map(|lab| lab.steps()).filter_map(tested);
    times.max_by_key(|(time, _)| *time).map(|(_, lab)| lab)
}

/// Replaces one of the files with a step's results, so that no reader sees a part of it.
fn write_result(root: &Path, step: &Step, name: &str, text: &str) -> io::Result<()> {
    let folder = results_folder(root, step);
    if !folder.is_dir() {
        fs::create_dir_all(&folder)?;
        fs::write(root.join(RESULTS_FOLDER).join(".gitignore"), "*\n")?;
    }
    let temporary = folder.join(format!(".{}", std::process::id()));
    fs::write(&temporary, text)?;
    fs::rename(temporary, folder.join(name))
}

/// Returns the folder with a step's results.
fn results_folder(root: &Path, step: &Step) -> PathBuf {
    root.join(RESULTS_FOLDER).join(format!("{}-{}", step.lab().edition.year(), step.name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_lasts_until_the_lab_or_an_earlier_one_changes() {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let root = folder.path();
        let step = course::steps_selected_by("2022-3A").next().expect("the step exists");
        let edit = |lab: &str, text: &str| {
            fs::create_dir_all(root.join(lab).join("src")).expect("it can be made");
            fs::write(root.join(lab).join("src/lib.rs"), text).expect("it can be written");
            Status::read(root, step)
        };
        let run = |index, passed, replay: &str| {
            let (code, replay) = (CodeVersion::read(root, step.lab()), replay.to_owned());
            let result = TestResult { code, index, tests_in_step: 2, passed, replay };
            result.save(root, step).expect("it can be saved");
            Status::read(root, step)
        };
        assert_eq!(edit("kvraft", "wrong"), Status::NotRun);
        run(0, false, "seed 1");
        let failing = Status::Current { passed: 0, failures: vec!["seed 1".into()], total: 2 };
        assert_eq!(run(0, true, "seed 2"), failing);
        assert_eq!(edit("kvraft", "right"), Status::Outdated { had_passed: false });
        assert!(!run(0, true, "seed 3").passes());
        assert!(run(1, true, "seed 3").passes());
        assert!(edit("shardkv", "a later lab").passes());
        assert_eq!(edit("raft", "an earlier lab"), Status::Outdated { had_passed: true });
    }
}
