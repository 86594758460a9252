//! Names the real files of a crate that a variable such as `RAFT=folder` has selected.
//!
//! Such a crate is compiled in a copy of the workspace, so a run reports its lines under the paths
//! of the reference solution.

use std::env;

use regex_lite::{Captures, Regex};
use run_protocol::{RunRecord, course::Lab};
use serde_json::Value;
use xtask::copy::{REAL_FOLDERS_VARIABLE, parse_real_folders};

/// Returns whether `file`, a path that has been corrected, is a source of this lab's solution.
pub fn is_source_of(lab: &Lab, file: &str) -> bool {
    let mut folder = format!("{}/src/", lab.solution_folder);
    correct_printed_paths(&mut folder);
    file.starts_with(&folder)
}

/// Corrects the paths in all texts of a record.
pub(crate) fn with_real_paths(record: RunRecord) -> RunRecord {
    let corrected = || {
        let folders = env::var(REAL_FOLDERS_VARIABLE).ok()?;
        let mut value = serde_json::to_value(&record).ok()?;
        replace_folders(&mut value, &folders);
        serde_json::from_value(value).ok()
    };
    corrected().unwrap_or(record)
}

/// Corrects the paths in what a run has printed, such as panics and the output of `dbg!`.
pub fn correct_printed_paths(text: &mut String) {
    if let Ok(folders) = env::var(REAL_FOLDERS_VARIABLE) {
        replace_folders_in_text(text, &folders);
    }
}

fn replace_folders(value: &mut Value, folders: &str) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| replace_folders(item, folders)),
        Value::Object(map) => map.values_mut().for_each(|item| replace_folders(item, folders)),
        Value::String(text) => replace_folders_in_text(text, folders),
        _ => {}
    }
}

fn replace_folders_in_text(text: &mut String, folders: &str) {
    if text.contains("/src/") {
        let real = |found: &Captures<'_>| {
            let pair = parse_real_folders(folders).find(|(in_copy, _)| *in_copy == &found[0]);
            pair.map_or(&found[0], |(_, real)| real).to_owned()
        };
        let folder = Regex::new(r"[\w./-]+/src/").expect("a valid expression");
        *text = folder.replace_all(text, real).into_owned();
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_paths_of_the_replaced_crate_change() {
        let mut value = json!({"places": ["at raft/src/a.rs:1, from kvraft/src/b.rs:2"]});
        replace_folders(&mut value, "raft/src/=/my raft/src/\n");
        assert_eq!(value, json!({"places": ["at /my raft/src/a.rs:1, from kvraft/src/b.rs:2"]}));
    }
}
