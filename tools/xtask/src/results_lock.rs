//! Keeps two commands from writing their results into the same folder at once.

use std::{
    error::Error,
    fmt,
    fs::{File, TryLockError},
    path::{Path, PathBuf},
};

/// The exclusive use of a folder, until this value is dropped or the process ends for any reason.
/// The folder itself is locked, so that no lock file appears among the results.
#[derive(Debug)]
pub struct ResultsLock(Option<File>);

/// The error for a folder that another command has locked.
#[derive(Debug)]
pub struct FolderInUse(PathBuf);

impl ResultsLock {
    /// Locks `folder`. Locks nothing if the folder does not exist or, like cargo, if its file
    /// system has no locks.
    ///
    /// # Errors
    /// Fails if another command has locked the folder.
    pub fn acquire(folder: &Path) -> Result<Self, FolderInUse> {
        let opened = File::open(Path::new(".").join(folder)).ok();
        match opened.as_ref().map(File::try_lock) {
            Some(Err(TryLockError::WouldBlock)) => Err(FolderInUse(folder.to_owned())),
            _ => Ok(Self(opened)),
        }
    }
}

impl Drop for ResultsLock {
    fn drop(&mut self) {
        // Closing is not enough, because a child that is being spawned briefly has the folder open.
        self.0.iter().for_each(|folder| drop(folder.unlock()));
    }
}

impl fmt::Display for FolderInUse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "another command is writing its results to {}, so this one has changed nothing; \
             wait until that command ends, or choose another folder",
            self.0.display()
        )
    }
}

impl Error for FolderInUse {}
