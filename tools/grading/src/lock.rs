//! File locks for mutual exclusion between processes.

use std::{
    fs::{File, OpenOptions, TryLockError},
    io,
    os::unix::fs::OpenOptionsExt,
    path::Path,
};

use nix::fcntl::OFlag;

/// An exclusive lock, held until this value is dropped or the process ends for any reason.
#[derive(Debug)]
pub struct Lock(File);

impl Lock {
    /// Tries to take the lock. Returns `None` if another process holds it.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn try_acquire(file: &Path) -> io::Result<Option<Lock>> {
        let lock = open(file)?;
        match lock.try_lock() {
            Ok(()) => Ok(Some(Lock(lock))),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }

    /// Takes the lock, waiting while another process holds it.
    pub(crate) fn acquire(file: &Path) -> io::Result<Lock> {
        let lock = open(file)?;
        lock.lock()?;
        Ok(Lock(lock))
    }
}

/// Opens a lock file without following symbolic links, because others may write to its folder.
fn open(file: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(false).custom_flags(OFlag::O_NOFOLLOW.bits());
    options.open(file)
}

impl Drop for Lock {
    fn drop(&mut self) {
        // Closing the file is not enough, because a child that is being spawned briefly has it open
        // too.
        self.0.unlock().ok();
    }
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsFd;

    use super::*;

    /// A released lock is free at once. The test keeps a duplicate descriptor open, as a child that
    /// is being spawned would.
    #[test]
    fn an_inherited_descriptor_does_not_keep_the_lock() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("lock");
        let lock = Lock::try_acquire(&file).expect("it can be written").expect("it is free");
        assert!(Lock::try_acquire(&file).expect("it can be written").is_none(), "it is taken");
        let inherited = lock.0.as_fd().try_clone_to_owned().expect("one more number");
        drop(lock);
        assert!(
            Lock::try_acquire(&file).expect("it can be written").is_some(),
            "{inherited:?} holds it"
        );
        drop(Lock::acquire(&file).expect("nobody has it"));
    }
}
