//! The steps before and after `cargo build`, which the driver and `runner` share. Each caller runs
//! cargo itself, because `lab watch` and `lab play` must be able to cancel a build.

use std::{
    fs::File,
    io::{self, Write},
    path::PathBuf,
    time::SystemTime,
};

use progress::BuildStart;

use crate::{
    cargo::{Metadata, last_executable},
    compiler_warnings,
    failed_build::{FailedBuild, describe_full_disk, errors_since},
    freshness,
    workspace::WorkspaceKind,
};

/// Returns the cargo arguments that build these programs. `--workspace` gives each third-party
/// crate the same features whichever programs are built, so it is compiled only once.
pub fn cargo_build_arguments<'a>(programs: &[&'a str]) -> Vec<&'a str> {
    let options = programs.iter().flat_map(|name| ["--bin", name]);
    ["build", "--workspace"].into_iter().chain(options).collect()
}

/// The result of a build that has succeeded.
#[derive(Debug)]
pub struct BuildOutput {
    /// The folder of the programs.
    pub folder: PathBuf,
    /// The value for [`compiler_warnings::COMPILER_WARNINGS_VARIABLE`].
    pub compiler_warnings: String,
}

impl BuildOutput {
    /// Reads cargo's JSON messages. Returns `None` if they name no program.
    pub fn parse(messages: &[u8]) -> Option<Self> {
        let folder = last_executable(messages)?.parent()?.to_owned();
        Some(Self { folder, compiler_warnings: compiler_warnings::of_build(messages) })
    }
}

/// A build in progress. Other builds in its build directory wait until this value is dropped.
#[derive(Debug)]
pub struct Build {
    workspace: Metadata,
    started: SystemTime,
    /// This is present if the sources of the programs are to be recorded.
    recording: Option<BuildStart>,
    _lock: Option<File>,
}

impl Build {
    /// Waits for other builds, and makes cargo notice every change to the sources. Call this just
    /// before cargo starts. `saves_results` says whether the programs' results count as progress.
    pub fn start(workspace: Metadata, saves_results: bool) -> Self {
        let lock = freshness::reveal_or_warn(&workspace);
        // Without the lock, cargo may overlook changes.
        let is_recorded = saves_results
            && lock.is_some()
            && WorkspaceKind::of(&workspace.root) != WorkspaceKind::Reference;
        let recording = is_recorded.then(|| BuildStart::now(&workspace.root).ok()).flatten();
        Self { workspace, started: SystemTime::now(), recording, _lock: lock }
    }

    /// Records what these programs were made from, so that their results can be saved.
    pub fn record_sources(&self, programs: &[&str], output: &BuildOutput) {
        let changed = self.recording.as_ref().and_then(|it| it.record(&output.folder, programs));
        if let Some(file) = changed {
            let file = file.display();
            let warning = "the results below may be those of the earlier code, and are not saved";
            writeln!(io::stderr(), "warning: {file} changed during the build; {warning}").ok();
        }
    }

    /// Returns the lines to print after cargo's errors. `replaced` has the crates that a variable
    /// such as `RAFT=folder` has replaced.
    ///
    /// # Errors
    /// Returns a message instead if the cause is a full disk, and not the code.
    pub fn explain_failure(
        &self,
        programs: &[&str],
        replaced: &[&str],
    ) -> Result<Vec<String>, String> {
        let Metadata { root, build_dir, .. } = &self.workspace;
        let errors = errors_since(build_dir, self.started);
        match describe_full_disk(build_dir, &errors) {
            Some(problem) => Err(problem),
            None => Ok(FailedBuild { root, programs, replaced, errors }.explain()),
        }
    }
}
