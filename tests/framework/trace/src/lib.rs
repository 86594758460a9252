//! What stands in a trace: one JSON object per line.
//!
//! The first line is a [`Header`]. Each further line is one event:
//!
//! | field | meaning |
//! | --- | --- |
//! | `t` | microseconds since the start of the run, on its own clock |
//! | `target` | the crate that says so: `labrpc`, `raft`, `shardkv`, `tests` |
//! | `topic` | one of [`TOPICS`] |
//! | `event` | what happened, in words |
//! | `server` | the name of the server it happened on: `0`, `1`, …; in Lab 4 `ctrler0`, …, `server-100-0`, … |
//!
//! Events of `raft` also have the state after the event: `life` (a number that no other life of any server has), `term`, `role`, `voted_for` (absent: no vote), `commit`, and `log`, the
//! last entries as `index:term`. What else belongs to an event stands in fields of its own, such as `index` and `entry_term`
//! (COMMIT, LOG, APPLY, SNAP), `candidate`, `candidate_term`, `candidate_last_index`, `candidate_last_term`, `last_index`,
//! `last_term`, `vote_granted`, and of a refused vote `why` (VOTE).
//!
//! A message is followed by its number, `call`: `send` (with `from`, `to`, `method`, `bytes`), `deliver`, `reply` (it leaves the
//! server), `return` (it reaches the caller); or `drop`, with the reason in `why`, at whatever point that was. `from` is empty where
//! the harness has not said whose the end is.
//!
//! Where the test failed (`TEST`, `failure`), `why` says so, with `file` and `line`. A history that is not linearizable is told before
//! that (`TEST`, `not linearizable`): the first operation that fits into no order, with `client`, `op`, and, in microseconds, `since` and
//! `until`; a page beside the trace shows it, see [`history_page`].
//!
//! [`What`] has all events with their fields, as a type.
//!
//! Events of clients (`CLIENT`) have `client`, `op`, `key`, and `value` when they call and `output` when they return.

pub mod diagram;
pub mod fold;
pub mod history;
pub mod invariants;
mod named;
mod names;
mod read;
mod what;
pub mod words;

use std::{
    env,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

pub use names::Name;
pub use read::{Event, Refusal, Trace};
pub use what::{Fields, Vote, What};

/// The version of the format. A reader refuses any other.
pub const VERSION: u32 = 1;

/// What events are about, in the order of the course's own log topics.
pub const TOPICS: [&str; 15] = [
    "TIMER", "VOTE", "LEADER", "TERM", "LOG", "COMMIT", "APPLY", "PERSIST", "SNAP", "NET", "CRASH", "CLIENT",
    "SHARD", "TEST", "NOTE",
];

/// How a run begins to say that its events could not all be written down; why follows.
pub const NOT_WHOLE: &str = "note: the trace is not whole: ";

/// Ends the name of the trace of a run that `lab shrink` has made small, see [`shrunk`] and [`file_name`].
pub const SHRUNK: &str = "-shrunk";

/// The group of a server of Lab 4B, by its name: 100 of `server-100-2`.
pub fn gid_of(server: &str) -> Option<u64> {
    server.strip_prefix("server-")?.split_once('-')?.0.parse().ok()
}

/// The first line of a trace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// [`VERSION`].
    pub trace: u32,
    /// Part of the test.
    pub part: String,
    /// Official name.
    pub test: String,
    /// Seed of the run.
    pub seed: u64,
    /// `virtual` or `real`.
    pub clock: protocol::Clock,
    /// The schedule by which the run went, a decision per line; empty if chance decided.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub schedule: Vec<String>,
}

impl Header {
    /// As it is in a file, with the end of the line.
    pub fn to_line(&self) -> Vec<u8> {
        let mut line = serde_json::to_vec(self).expect("plain data always encodes");
        line.push(b'\n');
        line
    }
}

/// Where the traces of failed runs are kept, and the pages that belong to them: beside the other results of the build, if this is a
/// workspace.
pub fn folder() -> PathBuf {
    if Path::new("Cargo.toml").exists() { PathBuf::from("target/lab") } else { env::temp_dir().join("lab") }
}

/// How the trace of a failed run is called there. `suffix` tells apart what would have the same name.
pub fn file_name(part: &str, test: &str, seed: u64, suffix: &str) -> String {
    format!("{part}-{}-{seed}{suffix}.jsonl", test.replace(' ', "-"))
}

/// Where `lab shrink` keeps the events of the smallest cause of a run, beside those of the run.
pub fn shrunk(trace: &Path) -> PathBuf {
    let name = trace.file_stem().unwrap_or_default().to_string_lossy();
    trace.with_file_name(format!("{name}{SHRUNK}.jsonl"))
}

/// The page of `lab view` for a trace, unless another one is asked for.
pub fn view_page(trace: &Path) -> PathBuf {
    trace.with_extension("html")
}

/// The page that shows why the history of a run is not linearizable. It must not be the one that `lab view` writes.
pub fn history_page(trace: &Path) -> PathBuf {
    let name = trace.file_stem().unwrap_or_default().to_string_lossy();
    trace.with_file_name(format!("{name}-history.html"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: no file of a run replaces another one, and each name is one word for a shell.
    #[test]
    fn the_files_of_a_run_have_names_of_their_own() {
        let trace = PathBuf::from(file_name("labrpc", "a test", 7, ""));
        let files = [&trace, &shrunk(&trace), &view_page(&trace), &history_page(&trace)]
            .map(|path| path.display().to_string());
        let names = [
            "labrpc-a-test-7.jsonl",
            "labrpc-a-test-7-shrunk.jsonl",
            "labrpc-a-test-7.html",
            "labrpc-a-test-7-history.html",
        ];
        assert_eq!(files, names);
    }
}
