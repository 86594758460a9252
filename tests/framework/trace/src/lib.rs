//! The events of a run: their fields and wording, the invariants that they must satisfy, and their
//! diagram.
//!
//! A trace has one JSON object per line: a [`Header`], then the events. `docs/src/trace.md`
//! describes the format.
//!
//! | module | purpose |
//! | --- | --- |
//! | `table` | lists all events with their fields, lanes and wordings |
//! | `row`, `words` | defines that table's columns, and fills them in for an event |
//! | `names`, `field_values`, `read` | looks up fields and reads a file |
//! | `operation` | defines the typed calls and results of the services with versioned puts |
//! | `messages` | groups the events of each message, and determines what became of it |
//! | `incarnations`, `links` | finds the late events of crashed servers, and the links that are cut |
//! | [`shards`] | determines which group has each shard |
//! | [`payload`] | encodes the bytes of log entries, snapshots and messages |
//! | [`invariants`] | finds the event that violates a rule of the paper |
//! | [`fold`] | folds repeated events |
//! | [`diagram`] | renders a trace as a page |
//!
//! This crate must not depend on any lab or on how a run is executed. Start reading at `table.rs`.

pub mod diagram;
mod field_values;
pub mod fold;
mod incarnations;
pub mod invariants;
mod links;
mod messages;
mod names;
mod operation;
pub mod payload;
mod read;
mod row;
pub mod shards;
mod table;
mod words;

use std::{
    env,
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

pub use links::CutLinks;
pub use messages::{Fate, Message, Messages};
pub use names::Name;
pub use operation::{Operation, OperationFields, Outcome};
pub use read::{Event, Trace, TraceReadError};
pub use row::{Fields, Importance};
pub use table::{
    EventKind, RECORDED_VALUE_CHARACTERS_MAX, TOPICS, format_operation,
    format_operation_with_result,
};
pub use words::{
    SummarySentence, format_micros_as_seconds, paper_style_server_name, truncate_with_ellipsis,
};

/// The version of the format. A reader refuses any other.
pub const VERSION: u32 = 1;

/// The prefix of a run's note that not all of its events could be written. The reason follows it.
pub const INCOMPLETE_TRACE_PREFIX: &str = "note: the trace is incomplete: ";

/// The file name suffix of a trace that `lab shrink` produced. See [`shrunk_trace_path`] and
/// [`file_name`].
pub const SHRUNK_TRACE_SUFFIX: &str = "-shrunk";

/// Returns the group in the name of a Lab 4B server, such as 100 for `server-100-2`.
pub fn gid_of(server: &str) -> Option<u64> {
    server.strip_prefix("server-")?.split_once('-')?.0.parse().ok()
}

/// The first line of a trace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// The version of the trace format; see [`VERSION`].
    pub trace: u32,
    /// The part of the lab that the test belongs to, such as `2A`.
    pub part: String,
    /// The test's official name.
    pub test: String,
    /// Seed of the run.
    pub seed: u64,
    /// The clock on which the test ran: `virtual` or `real`.
    pub clock: run_protocol::Clock,
    /// The schedule that the run followed, one decision per line. Empty if its faults were random.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub schedule: Vec<String>,
}

impl Header {
    /// Returns the header's line in a file, including the newline.
    pub fn to_line(&self) -> Vec<u8> {
        let mut line = serde_json::to_vec(self).expect("plain data always encodes");
        line.push(b'\n');
        line
    }
}

/// Returns the folder for the traces of failed runs and their pages. In a workspace, it is next to
/// the other build output.
pub fn failed_runs_folder() -> PathBuf {
    if Path::new("Cargo.toml").exists() {
        PathBuf::from("target/lab")
    } else {
        env::temp_dir().join("lab")
    }
}

/// Returns the file name of a failed run's trace. `suffix` distinguishes traces that would
/// otherwise have the same name.
pub fn file_name(part: &str, test: &str, seed: u64, suffix: &str) -> String {
    format!("{part}-{}-{seed}{suffix}.jsonl", test.replace(' ', "-"))
}

/// Returns the path, next to the original trace, at which `lab shrink` stores the trace of the
/// minimized run.
pub fn shrunk_trace_path(trace: &Path) -> PathBuf {
    let name = trace.file_stem().unwrap_or_default().to_string_lossy();
    trace.with_file_name(format!("{name}{SHRUNK_TRACE_SUFFIX}.jsonl"))
}

/// Returns the default path of the page that `lab view` writes for a trace.
pub fn view_page_path(trace: &Path) -> PathBuf {
    trace.with_extension("html")
}

/// Returns the path of the page that shows why a run's history is not linearizable. It must differ
/// from the page of `lab view`.
pub fn history_page_path(trace: &Path) -> PathBuf {
    let name = trace.file_stem().unwrap_or_default().to_string_lossy();
    trace.with_file_name(format!("{name}-history.html"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A run's files all have different names, and each name is a single shell word.
    #[test]
    fn the_files_of_a_run_have_distinct_names() {
        let trace = PathBuf::from(file_name("labrpc", "a test", 7, ""));
        let files = [
            &trace,
            &shrunk_trace_path(&trace),
            &view_page_path(&trace),
            &history_page_path(&trace),
        ]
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
