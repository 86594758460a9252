//! The copy of the workspace that mutants are put into.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use runner::build;
use tokio::process::Command;
use xtask::{
    copy::{Replacement, WorkspaceCopy},
    files::FolderSynchronizer,
    targets::REAL_PROGRAMS_FOLDER,
};

use super::{
    Error,
    patch::{ChangedFiles, MutantCategory, MutantDefinition, MutantTestCommands},
    results::WORK_DIR,
};

/// The folders of the crates that students write.
const LAB_FOLDERS: [&str; 6] =
    ["mapreduce", "raft", "kvraft", "shardctrler", "shardkv", "spring-2026"];

/// The crates that have an alternative implementation, each with its folder.
const ALTERNATIVE_IMPLEMENTATIONS: [(&str, &str); 4] = [
    ("raft", "tests/solutions/classic-raft"),
    ("kvraft", "tests/solutions/classic-kvraft"),
    ("shardctrler", "tests/solutions/classic-shardctrler"),
    ("shardkv", "tests/solutions/classic-shardkv"),
];

/// Returns `folder`, or its subfolder `real` if the mutant is built in that workspace. The two
/// workspaces have programs of the same names, so they must not share any output folder.
fn in_workspace_of(patch: &MutantDefinition, folder: PathBuf) -> PathBuf {
    if patch.is_in_real_workspace() { folder.join(REAL_PROGRAMS_FOLDER) } else { folder }
}

/// The reference, and its copy with one mutant.
pub(super) struct MutantWorkspace<'a> {
    reference: &'a Path,
    patch: &'a MutantDefinition,
    pub(super) copy: PathBuf,
    /// The folder for the programs that are built from the copy.
    target_dir: PathBuf,
}

impl<'a> MutantWorkspace<'a> {
    pub(super) fn new(reference: &'a Path, patch: &'a MutantDefinition) -> Self {
        // The alternative implementations get their own workspace copy, because switching one copy
        // between them and the reference would rebuild nearly everything.
        let name = if patch.group == MutantCategory::Alternative {
            "workspace-second"
        } else {
            "workspace"
        };
        let work_dir = reference.join(WORK_DIR);
        let target_dir = in_workspace_of(patch, work_dir.join("target"));
        Self { reference, patch, copy: work_dir.join(name), target_dir }
    }

    /// Builds the programs of the relevant tests, and returns the folder that contains them.
    pub(super) async fn build(&self) -> Result<PathBuf, Error> {
        self.apply_patch()?;
        self.require_built(
            build::build_workspace_copy(
                &in_workspace_of(self.patch, self.copy.clone()),
                &self.patch.required_programs(),
                &self.shared_build_dir()?,
                &self.target_dir,
            )
            .await?,
        )
    }

    /// Builds the mutant's script, or else the unit tests of `krate`, and returns the command to
    /// run.
    pub(super) async fn build_unit_tests(&self, krate: &Path) -> Result<Command, Error> {
        self.apply_patch()?;
        if let Some(MutantTestCommands { build, run }) = &self.patch.script {
            let is_built = self.shell_command(build)?.status().await?.success();
            return self
                .require_built(is_built.then_some(self.shell_command(&format!("{run} 2>&1"))?));
        }
        let program =
            build::build_unit_tests(&self.copy, krate, &self.shared_build_dir()?, &self.target_dir)
                .await?;
        let mut command = Command::new(self.require_built(program)?);
        command.current_dir(self.copy.join(krate));
        Ok(command)
    }

    /// Returns the result of a build, or a `BuildFailed` error if there is none.
    fn require_built<T>(&self, artifact: Option<T>) -> Result<T, Error> {
        artifact.ok_or_else(|| Error::BuildFailed(self.patch.name.clone()))
    }

    /// Returns the reference's build directory, which already has the third-party crates.
    fn shared_build_dir(&self) -> io::Result<PathBuf> {
        Ok(in_workspace_of(self.patch, build::query_cargo_directories(self.reference)?.build_dir))
    }

    /// Returns a command that runs the shell command `line` in the workspace copy.
    fn shell_command(&self, line: &str) -> io::Result<Command> {
        let mut command = Command::new("sh");
        command.args(["-c", &format!("exec {line}")]).current_dir(&self.copy);
        command
            .env("CARGO_BUILD_BUILD_DIR", self.shared_build_dir()?)
            .env("CARGO_TARGET_DIR", &self.target_dir);
        Ok(command)
    }

    /// Makes the copy equal to the reference with the mutant's changes.
    fn apply_patch(&self) -> Result<(), Error> {
        let changes = self.patch.changed_files(self.reference)?;
        let tag = format!("zoo-{}", self.copy.file_name().unwrap_or_default().display());
        Ok(self.files_to_copy()?.write(
            &self.copy,
            &self.shared_build_dir()?,
            &tag,
            &|original| self.read_patched_file(original, &changes),
        )?)
    }

    /// Writes a submission that contains this bug into a folder.
    pub(super) fn write_submission(&self, folder: &Path) -> Result<(), Error> {
        let changes = self.patch.changed_files(self.reference)?;
        let mut submission = FolderSynchronizer::new(folder);
        for (file, original) in self.files_to_copy()?.files() {
            if LAB_FOLDERS.iter().any(|lab| file.starts_with(lab)) {
                submission.write(file, &self.read_patched_file(original, &changes)?)?;
            }
        }
        Ok(())
    }

    /// Returns a file of the reference with the changes applied.
    fn read_patched_file(&self, original: &Path, changes: &ChangedFiles) -> io::Result<Vec<u8>> {
        match original.strip_prefix(self.reference).ok().and_then(|file| changes.get(file)) {
            Some(changed) => Ok(changed.clone().into_bytes()),
            None => fs::read(original),
        }
    }

    /// Returns the list of files that make up the workspace copy, before the mutant is applied.
    fn files_to_copy(&self) -> io::Result<WorkspaceCopy> {
        let alternatives = ALTERNATIVE_IMPLEMENTATIONS
            .map(|(name, folder)| Replacement { name, folder: folder.into() });
        WorkspaceCopy::new(
            self.reference,
            if self.patch.group == MutantCategory::Alternative { &alternatives } else { &[] },
        )
    }
}
