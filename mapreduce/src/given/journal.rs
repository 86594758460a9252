//! A log of task assignments and their outcomes, for users and for the tests' failure reports.

use std::{
    fs::{File, OpenOptions},
    io::{BufRead, BufReader, Write},
    path::Path,
    time::{SystemTime, UNIX_EPOCH},
};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};

use crate::Task;

/// A line of the journal.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Entry {
    /// The time of the event, in seconds since 1970.
    pub at: f64,
    /// The worker's process ID on its own machine, or `None` if the event involves no worker.
    pub worker: Option<u32>,
    /// What happened.
    pub event: Event,
}

/// An event in a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Event {
    /// The coordinator started.
    Began {
        /// How many map tasks there are.
        maps: u32,
        /// How many reduce tasks there are.
        reduces: u32,
        /// The tasks that were completed under an earlier coordinator.
        done: Vec<Task>,
    },
    /// The worker was given this task.
    Given(Task),
    /// The worker completed this task.
    Reported(Task),
    /// The worker reported that this task cannot be done, with the reason.
    Failed(Task, String),
    /// All of the worker's threads have disconnected.
    Left,
}

/// The journal file, if one was requested.
#[derive(Debug)]
pub struct Journal(Option<File>);

impl Journal {
    /// Opens the file for appending.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn open(path: Option<&Path>) -> Result<Self> {
        let open = |path: &Path| {
            let file = OpenOptions::new().create(true).append(true).open(path);
            file.with_context(|| format!("cannot write the journal {}", path.display()))
        };
        path.map(open).transpose().map(Self)
    }

    /// Appends an event with the current time.
    pub fn note(&self, worker: Option<u32>, event: Event) {
        let Some(mut file) = self.0.as_ref() else { return };
        let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs_f64();
        let line =
            serde_json::to_string(&Entry { at, worker, event }).expect("an entry is plain data");
        // Write the line in one call, because another process may be reading the file.
        if let Err(error) = file.write_all(format!("{line}\n").as_bytes()) {
            eprintln!("cannot write the journal: {error}");
        }
    }
}

/// Returns all entries of a journal, or none if the file does not exist. A partly written line is
/// skipped.
pub fn read(path: &Path) -> Vec<Entry> {
    let Ok(file) = File::open(path) else { return Vec::new() };
    let lines = BufReader::new(file).lines().map_while(Result::ok);
    lines.filter_map(|line| serde_json::from_str(&line).ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A coordinator that resumes a job appends to its journal. The test opens the journal twice in
    /// turn, then appends half a line, as a concurrent reader might see it.
    #[test]
    fn a_restarted_coordinator_appends() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        for worker in [1, 2] {
            let journal = Journal::open(Some(file.path())).expect("the journal can be written");
            journal.note(Some(worker), Event::Left);
        }
        let mut end =
            OpenOptions::new().append(true).open(file.path()).expect("the journal exists");
        end.write_all(b"{\"at\":1").expect("the write succeeds");
        let workers: Vec<_> = read(file.path()).into_iter().map(|entry| entry.worker).collect();
        assert_eq!(workers, [Some(1), Some(2)]);
    }
}
