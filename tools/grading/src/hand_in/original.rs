//! The workspace as it was handed out.

use std::{
    io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use handout::ORIGINAL_FILES_ARCHIVE;
use tempfile::TempDir;

use crate::{cargo_settings::CargoSettings, submission::archive};

/// A workspace with the course's original tests, manifests and earlier labs.
pub(super) enum OriginalWorkspace {
    /// Unpacked from the archive that every handout contains.
    Unpacked(TempDir),
    /// The current workspace, which is the source of handouts and not itself a handout.
    Here(PathBuf),
}

impl OriginalWorkspace {
    /// Finds the files of this workspace as they were handed out.
    ///
    /// # Errors
    /// If they can no longer be read.
    pub(super) fn open(workspace: &Path) -> io::Result<Self> {
        let packed = workspace.join(ORIGINAL_FILES_ARCHIVE);
        if !packed.is_file() {
            return Ok(Self::Here(workspace.to_owned()));
        }
        let broken = |why: String| io::Error::other(format!("{}: {why}", packed.display()));
        let folder = archive::unpack(&packed).map_err(|error| broken(format!("{error:#}")))?;
        // A handout's lock file lists crates that only the omitted labs need. Graded builds may not
        // change the lock file, so update it here.
        let spare_home = tempfile::tempdir()?;
        let settings = CargoSettings::read(workspace, spare_home.path())?;
        let mut cargo = Command::new("cargo");
        cargo.args(settings.arguments).env("CARGO_HOME", settings.home);
        cargo.args(["update", "--workspace", "--offline", "--quiet"]).current_dir(folder.path());
        let output = cargo.stdin(Stdio::null()).output()?;
        if !output.status.success() {
            return Err(broken(String::from_utf8_lossy(&output.stderr).trim().to_owned()));
        }
        Ok(Self::Unpacked(folder))
    }

    pub(super) fn folder(&self) -> &Path {
        match self {
            Self::Unpacked(folder) => folder.path(),
            Self::Here(folder) => folder,
        }
    }
}
