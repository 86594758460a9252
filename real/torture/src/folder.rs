//! Prepares the output folder of a run.

use std::{
    fs::{self, File},
    io,
    path::Path,
};

use anyhow::{Context, bail, ensure};
use nix::{
    errno::Errno,
    fcntl::{Flock, FlockArg},
};

/// A file that marks a folder as the output of a run.
const RUN_MARKER_FILE: &str = "torture-run";
/// The file that marks cargo's target folder. Everything in that folder can be rebuilt, so it is
/// safe to delete.
const CARGO_TARGET_MARKER_FILE: &str = "CACHEDIR.TAG";

/// Keeps other runs out of an output folder, until it is dropped or the process ends.
#[derive(Debug)]
#[must_use = "another run may empty the folder once the lock is dropped"]
pub struct FolderLock {
    _folder: Flock<File>,
}

/// Creates and locks `folder`, and removes the output of any earlier run from it.
///
/// # Errors
/// Returns an error if the folder cannot be created, is in use by another run, or contains other
/// files. Those files are left untouched. Only a folder in cargo's target folder is emptied
/// whatever it contains.
pub fn lock_and_clear(folder: &Path) -> anyhow::Result<FolderLock> {
    let name = folder.display();
    fs::create_dir_all(folder).with_context(|| format!("cannot create the folder {name}"))?;
    let lock = match Flock::lock(File::open(folder)?, FlockArg::LockExclusiveNonblock) {
        Ok(lock) => FolderLock { _folder: lock },
        Err((_, Errno::EWOULDBLOCK)) => bail!(
            "another run is using {name}; wait for it, or choose a new folder with \
             ARGS=--out=FOLDER"
        ),
        Err((_, error)) => return Err(error).with_context(|| format!("cannot lock {name}")),
    };
    ensure!(
        is_safe_to_clear(folder)?,
        "{name} contains files that are not from an earlier run; choose a new folder"
    );
    // Write the marker first and keep it, so that the folder stays usable after an interruption.
    fs::write(
        folder.join(RUN_MARKER_FILE),
        "The next run that uses this folder deletes all its contents.\n",
    )?;
    // The folder itself must stay, because the lock is on it.
    for entry in folder.read_dir()? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            fs::remove_dir_all(entry.path())?;
        } else if entry.file_name() != RUN_MARKER_FILE {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(lock)
}

/// Returns whether `folder` is empty, is the output of a run, or is in cargo's target folder.
fn is_safe_to_clear(folder: &Path) -> io::Result<bool> {
    let is_empty = folder.read_dir()?.next().is_none();
    let is_built = folder
        .canonicalize()?
        .ancestors()
        .any(|above| above.join(CARGO_TARGET_MARKER_FILE).exists());
    Ok(is_empty || is_built || folder.join(RUN_MARKER_FILE).exists())
}

/// Copies a folder that has no subfolders. Files that `to` already has are overwritten in place.
///
/// # Errors
/// Returns an error if a file cannot be read or written.
pub fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    from.read_dir()?.try_for_each(|entry| {
        let entry = entry?;
        fs::copy(entry.path(), to.join(entry.file_name())).map(drop)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_output_of_an_earlier_run_is_deleted() {
        let above = tempfile::tempdir().unwrap();
        let folder = above.path().join("run");
        drop(lock_and_clear(&folder).unwrap());
        fs::create_dir(folder.join("kv-0")).unwrap();
        fs::write(folder.join("kv-0/log"), "").unwrap();
        fs::write(folder.join("page.html"), "").unwrap();
        drop(lock_and_clear(&folder).unwrap());
        let names: Vec<_> =
            folder.read_dir().unwrap().map(|entry| entry.unwrap().file_name()).collect();
        assert_eq!(names, [RUN_MARKER_FILE]);
    }

    #[test]
    fn other_files_are_deleted_only_in_the_target_folder() {
        let above = tempfile::tempdir().unwrap();
        let (folder, file) = (above.path().join("run"), above.path().join("run/thesis"));
        fs::create_dir(&folder).unwrap();
        fs::write(&file, "mine").unwrap();
        let error = lock_and_clear(&folder).unwrap_err().to_string();
        assert!(error.contains("not from an earlier run"), "{error}");
        assert_eq!(fs::read_to_string(&file).unwrap(), "mine");
        fs::write(above.path().join(CARGO_TARGET_MARKER_FILE), "").unwrap();
        drop(lock_and_clear(&folder).unwrap());
        assert!(!file.exists());
    }

    #[test]
    fn a_folder_that_another_run_is_using_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let log = folder.path().join("log");
        let _first_run = lock_and_clear(folder.path()).unwrap();
        fs::write(&log, "").unwrap();
        let error = lock_and_clear(folder.path()).unwrap_err().to_string();
        assert!(error.contains("another run is using"), "{error}");
        assert!(log.exists());
    }
}
