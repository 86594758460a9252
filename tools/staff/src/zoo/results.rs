//! Stores each mutant's result in a file, so that an interrupted invocation can be resumed.
//! The file is not committed, because any change to the tests can make its results outdated.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write},
    path::{Path, PathBuf},
};

use grading::Lock;
use run_protocol::TestKind;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    Error,
    patch::{MutantCategory, MutantDefinition},
};

/// Where the copies, traces and results are kept.
pub(super) const WORK_DIR: &str = "target/zoo";

/// The result of testing one mutant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct MutantOutcome {
    /// The mutant's name.
    #[serde(rename = "bug")]
    pub(super) mutant: String,
    /// The patch's digest. The result is outdated once the patch has changed.
    pub(super) patch: String,
    #[serde(flatten)]
    pub(super) verdicts: Verdicts,
    /// The wall time of the build. `seconds` is the total wall time.
    pub(super) build_seconds: f64,
    pub(super) seconds: f64,
    /// When the mutant was tested, in seconds since 1970, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) tested_at: Option<u64>,
}

impl MutantOutcome {
    /// Returns whether this is a result for the present version of `patch`.
    fn is_current(&self, patch: &MutantDefinition) -> bool {
        patch.name == self.mutant && self.patch == patch.content_hash()
    }
}

/// The verdicts of three sets of tests, from the largest to the smallest.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Verdicts {
    /// The verdict of all relevant tests.
    pub(super) all: Verdict,
    /// The verdict of the tests that `make test-…` runs by default.
    pub(super) plain: Verdict,
    /// The verdict of the official tests alone.
    pub(super) official: Verdict,
}

/// Whether a test detected the mutant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Verdict {
    #[serde(rename = "caught")]
    Detected(Detection),
    #[serde(rename = "survived")]
    Undetected {
        /// The number of seeds that every relevant test passed.
        seeds: u64,
    },
}

/// The first test failure that detected a mutant.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Detection {
    pub(super) test: String,
    pub(super) part: String,
    /// Whether the test is the course's or one of ours.
    pub(super) kind: TestKind,
    /// Whether it is an extra test that runs by default after its part passes.
    pub(super) early: bool,
    pub(super) seed: u64,
    /// The number of seeds that were tried, including the one that failed.
    pub(super) seeds: u64,
    /// The first line of the failure message.
    #[serde(rename = "headline")]
    pub(super) message: String,
    /// What `lab logs --first-bad` reports for the trace. `None` for a run on the real clock, which
    /// is not recorded.
    pub(super) first_bad: Option<String>,
}

/// The file of results, one per line. If a mutant has several, the newest one counts.
pub(super) struct MutantResultsFile {
    path: PathBuf,
    all: Vec<MutantOutcome>,
    _lock: Lock,
}

impl MutantResultsFile {
    /// Loads the results of the workspace at `root`, and locks out other invocations. Two
    /// concurrent invocations would put their mutants into the same workspace copy, so a test could
    /// fail because of the wrong mutant.
    pub(super) fn open(root: &Path) -> Result<Self, Error> {
        let folder = root.join(WORK_DIR);
        fs::create_dir_all(&folder)?;
        let path = folder.join("results.jsonl");
        OpenOptions::new().create(true).append(true).open(&path)?;
        let Some(lock) = Lock::try_acquire(&path)? else {
            return Err(Error::Locked(folder));
        };
        let all = read(&path);
        Ok(MutantResultsFile { path, all, _lock: lock })
    }

    /// Returns the result of this exact version of the patch, if there is one.
    pub(super) fn get(&self, patch: &MutantDefinition) -> Option<MutantOutcome> {
        self.all.iter().rfind(|outcome| outcome.is_current(patch)).cloned()
    }

    /// Sorts mutants by how urgently they need a new result: first those without a current one,
    /// and then the oldest. Harmless changes win a tie, because they protect correct solutions.
    pub(super) fn sort_for_refresh(&self, patches: &mut [&MutantDefinition]) {
        patches.sort_by_cached_key(|patch| {
            let age = self.get(patch).map(|outcome| outcome.tested_at);
            (age, patch.group != MutantCategory::Harmless)
        });
    }

    /// Records a result.
    pub(super) fn add(&mut self, outcome: MutantOutcome) -> io::Result<MutantOutcome> {
        append(&self.path, &outcome)?;
        self.all.push(outcome.clone());
        Ok(outcome)
    }
}

/// Reads one result per line, skipping any line that an interruption cut short.
pub(super) fn read<T: DeserializeOwned>(file: &Path) -> Vec<T> {
    let text = fs::read_to_string(file).unwrap_or_default();
    text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
}

/// Appends a result on its own line, even if the previous line was cut short.
pub(super) fn append(file: &Path, result: &impl Serialize) -> io::Result<()> {
    let ends_mid_line =
        fs::read(file).is_ok_and(|bytes| bytes.last().is_some_and(|last| *last != b'\n'));
    let line =
        format!("{}{}\n", if ends_mid_line { "\n" } else { "" }, serde_json::to_string(result)?);
    OpenOptions::new().create(true).append(true).open(file)?.write_all(line.as_bytes())
}
