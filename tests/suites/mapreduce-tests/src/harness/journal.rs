//! Reads the journal that a coordinator may write with `src/given/journal.rs` of the lab, which
//! documents the entries.

use std::{fs, path::Path};

use serde::Deserialize;

#[derive(Clone, Debug, PartialEq, Deserialize)]
pub(crate) struct Entry {
    /// The time of the event, in seconds since 1970.
    pub(crate) at: f64,
    /// The process ID of the worker, if the event involves one.
    pub(crate) worker: Option<u32>,
    pub(crate) event: Event,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) enum Event {
    Began { maps: u32, reduces: u32, done: Vec<Task> },
    Given(Task),
    Reported(Task),
    Failed(Task, String),
    Left,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
pub(crate) enum Task {
    Map(u32),
    Reduce(u32),
}

/// Returns the complete entries of a journal, or none if the file does not exist.
pub(crate) fn read(path: &Path) -> Vec<Entry> {
    let bytes = fs::read(path).unwrap_or_default();
    bytes
        .split(|&byte| byte == b'\n')
        .filter_map(|line| serde_json::from_slice(line).ok())
        .collect()
}
