//! Finds the workspace and its source files.

use std::{
    env,
    path::{Path, PathBuf},
};

pub use xtask::{
    files::{is_hidden_or_editor_file, list_source_entries},
    workspace::WorkspaceKind,
};

/// Returns the root of the workspace that contains the current folder.
pub fn find_root() -> Option<PathBuf> {
    let here = env::current_dir().ok()?.canonicalize().ok()?;
    let is_root = |folder: &&Path| {
        folder.join("Cargo.toml").is_file() && folder.join("labrpc/Cargo.toml").is_file()
    };
    here.ancestors().find(is_root).map(Path::to_owned)
}
