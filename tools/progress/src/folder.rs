//! Names and writes the files in `.progress`. Each is small and is replaced as a whole, so that
//! concurrent commands need no lock.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use course::Step;

/// The folder of all results. It is outside cargo's target folder, which `cargo clean` deletes and
/// several workspaces may share.
const RESULTS_FOLDER: &str = ".progress";

/// Returns the folder with a step's results.
pub(crate) fn of_step(root: &Path, step: &Step) -> PathBuf {
    root.join(RESULTS_FOLDER).join(format!("{}-{}", step.lab().edition.year(), step.name))
}

/// Returns the folder with the records of builds.
pub(crate) fn of_builds(root: &Path) -> PathBuf {
    root.join(RESULTS_FOLDER).join("builds")
}

/// Returns the file with the check at which `make next` has stopped last.
pub(crate) fn of_latest_check(root: &Path) -> PathBuf {
    root.join(RESULTS_FOLDER).join("next").join("latest-check")
}

/// Replaces a file in one of these folders, so that no reader sees a part of it.
pub(crate) fn write(file: &Path, text: &str) -> io::Result<()> {
    let folder = file.with_file_name("");
    if !folder.is_dir() {
        fs::create_dir_all(&folder)?;
        fs::write(folder.with_file_name(".gitignore"), "*\n")?;
    }
    let temporary = folder.join(format!(".{}", std::process::id()));
    fs::write(&temporary, text)?;
    fs::rename(temporary, file)
}
