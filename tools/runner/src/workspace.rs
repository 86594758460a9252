//! Finds the workspace and its source files.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use xtask::original_files::ORIGINAL_FILES_ARCHIVE;
pub use xtask::{
    DRIVER_FOR_UNIT_TESTS_VARIABLE,
    files::{is_hidden_or_editor_file, list_source_entries},
    guided::{
        Unwritten, describe_functions, first_unwritten, location_of, task_screen,
        unit_tests_of_milestones,
    },
    workspace::{WorkspaceKind, is_guided},
};

/// Returns the root of the workspace that contains the current folder.
pub fn find_root() -> Option<PathBuf> {
    let here = env::current_dir().ok()?.canonicalize().ok()?;
    let is_root = |folder: &&Path| {
        folder.join("Cargo.toml").is_file() && folder.join("labrpc/Cargo.toml").is_file()
    };
    here.ancestors().find(is_root).map(Path::to_owned)
}

/// Returns the text of a file in the workspace, which is empty if the file cannot be read.
pub fn read_source(file: &str) -> String {
    find_root().and_then(|root| fs::read_to_string(root.join(file)).ok()).unwrap_or_default()
}

/// Returns the text that `file` had when it was handed out, or `None` if the workspace is not a
/// guided handout that came with this file.
pub fn read_guided_original(file: &str) -> Option<String> {
    let root = find_root().filter(|root| is_guided(root))?;
    let mut tar = Command::new("tar");
    tar.args(["-xzOf", ORIGINAL_FILES_ARCHIVE, "--", file]).current_dir(root);
    let output = tar.output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).into_owned())
}
