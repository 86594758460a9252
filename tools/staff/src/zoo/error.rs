//! The errors that stop `lab zoo`.

use std::{io, path::PathBuf};

use super::MUTANTS_DIR;

/// Why the command stopped early.
#[derive(Debug, thiserror::Error)]
pub(super) enum Error {
    #[error("no workspace found in this folder or its parents")]
    NoWorkspace,
    #[error("another `lab zoo` is running in {}; wait until it has finished", .0.display())]
    Locked(PathBuf),
    #[error(
        "there is no mutant or folder of mutants named `{name}`{}",
        .closest.as_ref().map(|name| format!("; did you mean {name}?")).unwrap_or_default()
    )]
    UnknownMutant { name: String, closest: Option<String> },
    /// A mutant's file, or a path from the command line, cannot be used.
    #[error("cannot {action} {}: {source}", .path.display())]
    File { action: &'static str, path: PathBuf, source: io::Error },
    #[error("{}: {source}", .path.display())]
    InvalidToml { path: PathBuf, source: Box<toml::de::Error> },
    #[error("{}: a mutant needs at least one [[edit]]", .0.display())]
    NoEdits(PathBuf),
    #[error("{MUTANTS_DIR}/{name} is stale: edit {number}, in {}: {source}", .file.display())]
    StaleEdit { name: String, number: usize, file: PathBuf, source: EditError },
    /// Some mutants do not compile. Contains their names, separated by commas.
    #[error("these mutants do not compile and must be updated: {0}")]
    BuildFailed(String),
    /// The command cannot write its own files or start a program.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Why an edit does not apply to the reference.
#[derive(Debug, thiserror::Error)]
pub(super) enum EditError {
    #[error(transparent)]
    Unreadable(io::Error),
    #[error("the `find` text must occur exactly once, but occurs {0} times")]
    MatchCount(usize),
}
