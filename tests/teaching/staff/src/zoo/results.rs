//! The result of each mutant, kept in a file, so that an interrupted call can be resumed. Published results are next to the mutants, for other machines.

use std::{
    fs::{self, OpenOptions},
    io::{self, Write},
    path::{Path, PathBuf},
};

use grading::Lock;
use protocol::Kind;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{Stop, patch::Patch};

/// Where the copies, traces and results are kept.
pub(super) const HERE: &str = "target/zoo";
/// What earlier calls have found, wherever they were: one result per line.
const PUBLISHED: &str = "tests/teaching/mutants/results.jsonl";

/// What came of one patch.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Outcome {
    /// Its name.
    #[serde(rename = "bug")]
    pub(super) mutant: String,
    /// Its digest: the result of another patch is no result of this one.
    pub(super) patch: String,
    #[serde(flatten)]
    pub(super) verdicts: Verdicts,
    /// Wall time until it was built, and in all.
    pub(super) build_seconds: f64,
    pub(super) seconds: f64,
}

/// The verdicts of more and of fewer tests.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Verdicts {
    /// Of all relevant tests.
    pub(super) all: Verdict,
    /// Of what `make test-…` runs by itself.
    pub(super) plain: Verdict,
    /// Of the official ones alone.
    pub(super) official: Verdict,
}

/// Whether a test has detected it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Verdict {
    #[serde(rename = "caught")]
    Detected(Detection),
    #[serde(rename = "survived")]
    Undetected {
        /// So many of every relevant test.
        seeds: u64,
    },
}

/// The first failure.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Detection {
    pub(super) test: String,
    pub(super) part: String,
    /// The course's, or else one of ours.
    pub(super) kind: Kind,
    /// One of ours that runs after a green part without being asked for.
    pub(super) early: bool,
    pub(super) seed: u64,
    /// How many seeds it took.
    pub(super) seeds: u64,
    /// The first line of its message.
    #[serde(rename = "headline")]
    pub(super) message: String,
    /// What `lab logs --first-bad` says of its trace; nothing of a run on the real clock, which is not recorded.
    pub(super) first_bad: Option<String>,
}

/// The file with all of them, one per line; of one mutant, the last counts.
pub(super) struct Results {
    path: PathBuf,
    all: Vec<Outcome>,
    _lock: Lock,
}

impl Results {
    /// What is known in the workspace at `root`: published with the page, or found here since. No other call may run meanwhile: two would put their
    /// mutants into one copy, and each find the other's.
    pub(super) fn open(root: &Path) -> Result<Self, Stop> {
        let folder = root.join(HERE);
        fs::create_dir_all(&folder)?;
        let path = folder.join("results.jsonl");
        OpenOptions::new().create(true).append(true).open(&path)?;
        let Some(lock) = Lock::take(&path)? else {
            return Err(Stop::Refused(format!(
                "another `lab zoo` is at work in {}: wait until it has ended",
                folder.display()
            )));
        };
        let all = [read(&root.join(PUBLISHED)), read(&path)].concat();
        Ok(Results { path, all, _lock: lock })
    }

    /// The result of this very patch, if there is one.
    pub(super) fn known(&self, patch: &Patch) -> Option<Outcome> {
        let digest = patch.digest();
        self.all.iter().rfind(|known| known.mutant == patch.name && known.patch == digest).cloned()
    }

    /// Writes a result down.
    pub(super) fn add(&mut self, outcome: Outcome) -> io::Result<Outcome> {
        append(&self.path, &outcome)?;
        self.all.push(outcome.clone());
        Ok(outcome)
    }
}

/// One per line. A line that was cut by an interruption is no result.
pub(super) fn read<T: DeserializeOwned>(file: &Path) -> Vec<T> {
    let text = fs::read_to_string(file).unwrap_or_default();
    text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
}

/// Adds one, on a line of its own even if the last one was cut.
pub(super) fn append(file: &Path, result: &impl Serialize) -> io::Result<()> {
    let is_cut = fs::read(file).is_ok_and(|bytes| bytes.last().is_some_and(|last| *last != b'\n'));
    let line = format!("{}{}\n", if is_cut { "\n" } else { "" }, serde_json::to_string(result)?);
    OpenOptions::new().create(true).append(true).open(file)?.write_all(line.as_bytes())
}

/// Writes what has been found, for later calls.
pub(super) fn publish<'a>(root: &Path, outcomes: impl Iterator<Item = &'a Outcome>) -> io::Result<()> {
    let mut text = String::new();
    for outcome in outcomes {
        text += &serde_json::to_string(outcome)?;
        text.push('\n');
    }
    fs::write(root.join(PUBLISHED), text)
}
