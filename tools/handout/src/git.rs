//! Makes a new handout a git repository, as `cargo new` does.

use std::{path::Path, process::Command};

/// Creates an empty repository in `dir`, unless that folder belongs to another one. A folder that
/// the enclosing repository ignores does not belong to it. Returns a note for the user if no
/// repository was created, because the handout works without one.
pub(crate) fn create_repository(dir: &Path) -> Option<&'static str> {
    let exit_code_of = |arguments: [&str; 2]| {
        Command::new("git").args(arguments).current_dir(dir).output().ok()?.status.code()
    };
    // The status is 0 for an ignored folder, and 128 outside a repository.
    if exit_code_of(["check-ignore", "."]) == Some(1) {
        return Some("note: the folder is inside a git repository, so it gets none of its own\n");
    }
    let has_failed = exit_code_of(["init", "--quiet"]) != Some(0);
    has_failed
        .then_some("note: the folder is not a git repository, because `git init` did not work\n")
}
