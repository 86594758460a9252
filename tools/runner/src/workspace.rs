//! Finds the workspace and its source files.

use std::{
    env,
    path::{Path, PathBuf},
    process::Command,
};

use xtask::original_files::ORIGINAL_FILES_ARCHIVE;
pub use xtask::{
    files::{is_hidden_or_editor_file, list_source_entries},
    guided::describe_functions,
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

/// Returns whether the workspace is a guided handout whose `file` came with this line of `code`.
pub fn was_handed_out(file: &str, code: &str) -> bool {
    let Some(root) = find_root().filter(|root| is_guided(root)) else { return false };
    let tar = Command::new("tar")
        .args(["-xzOf", ORIGINAL_FILES_ARCHIVE, "--", file])
        .current_dir(root)
        .output();
    tar.is_ok_and(|tar| String::from_utf8_lossy(&tar.stdout).lines().any(|it| it.trim() == code))
}
