//! The events of a run: their fields and words, the invariants that they must keep, and their diagram.
//!
//! A trace has one JSON object per line: a [`Header`], then the events. `docs/src/trace.md` describes the format.
//!
//! | module | its question |
//! | --- | --- |
//! | `table` | which events are there, with which fields, lanes and words? |
//! | `row`, `words` | which columns has that table, and how does an event fill them? |
//! | `names`, `named`, `read` | how are fields found, and how is a file read? |
//! | `messages` | which events belong to one message? |
//! | [`invariants`] | which event breaks a rule of the paper? |
//! | [`history`] | what has happened to one key, shard or client, and what is wrong there? |
//! | [`fold`] | what only repeats? |
//! | [`diagram`] | how does it look on a page? |
//!
//! This crate must not know how a run is made, nor any lab. Start reading at `table.rs`.

pub mod diagram;
pub mod fold;
pub mod history;
pub mod invariants;
mod messages;
mod named;
mod names;
mod read;
mod row;
mod table;
mod words;

use std::{
    env,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

pub use messages::{Message, Messages};
pub use names::Name;
pub use read::{Event, Refusal, Trace};
pub use row::{Fields, Weight};
pub use table::{TOPICS, VALUE_CHARACTERS, What};
pub use words::{Sentence, cut, paper_name, seconds};

/// The version of the format. A reader refuses any other.
pub const VERSION: u32 = 1;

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

/// Where the traces of failed runs are kept, and the pages that belong to them: next to the other results of the build, if this is a
/// workspace.
pub fn folder() -> PathBuf {
    if Path::new("Cargo.toml").exists() { PathBuf::from("target/lab") } else { env::temp_dir().join("lab") }
}

/// How the trace of a failed run is called there. `suffix` distinguishes what would have the same name.
pub fn file_name(part: &str, test: &str, seed: u64, suffix: &str) -> String {
    format!("{part}-{}-{seed}{suffix}.jsonl", test.replace(' ', "-"))
}

/// Where `lab shrink` keeps the events of the smallest cause of a run, next to those of the run.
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
