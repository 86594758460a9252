//! Finds the workspace and its source files.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use xtask::original_files::ORIGINAL_FILES_ARCHIVE;
pub use xtask::{
    files::{is_hidden_or_editor_file, list_source_entries},
    guided::{DRIVER_FOR_UNIT_TESTS_VARIABLE, describe_functions},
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

/// Returns whether the workspace is a guided handout that came with this line of `file`, outside the
/// functions that the learner writes.
pub fn is_given_line(file: &str, line: u32) -> bool {
    let Some(root) = find_root().filter(|root| is_guided(root)) else { return false };
    let source = fs::read_to_string(root.join(file)).unwrap_or_default();
    let lines: Vec<&str> = source.lines().take(line as usize).map(str::trim).collect();
    let above_function = lines.iter().rev().skip_while(|it| !it.contains("fn ")).skip(1);
    if above_function.take_while(|it| it.starts_with("//")).any(|it| it.starts_with("// lab:")) {
        return false;
    }
    let mut tar = Command::new("tar");
    tar.args(["-xzOf", ORIGINAL_FILES_ARCHIVE, "--", file]).current_dir(root);
    let original = tar.output().map(|tar| tar.stdout).unwrap_or_default();
    String::from_utf8_lossy(&original).lines().any(|it| Some(&it.trim()) == lines.last())
}
