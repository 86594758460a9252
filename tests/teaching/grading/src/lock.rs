//! Files by which processes keep out of each other's way.

use std::{
    fs::{File, OpenOptions, TryLockError},
    io,
    os::unix::fs::OpenOptionsExt,
    path::Path,
};

use nix::fcntl::OFlag;

/// Ours until this is dropped, or the process ends in whatever way.
#[derive(Debug)]
pub struct Lock(File);

impl Lock {
    /// `None`: another process has it.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn take(file: &Path) -> io::Result<Option<Lock>> {
        let lock = open(file)?;
        match lock.try_lock() {
            Ok(()) => Ok(Some(Lock(lock))),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }

    /// Waits as long as another process has it.
    pub(crate) fn wait(file: &Path) -> io::Result<Lock> {
        let lock = open(file)?;
        lock.lock()?;
        Ok(Lock(lock))
    }
}

/// Links are not followed: others may write to its folder.
fn open(file: &Path) -> io::Result<File> {
    let mut options = OpenOptions::new();
    options.write(true).create(true).truncate(false).custom_flags(OFlag::O_NOFOLLOW.bits());
    options.open(file)
}

impl Drop for Lock {
    fn drop(&mut self) {
        // To close the file would not do: a process that is just being started has it open too, for a moment.
        self.0.unlock().ok();
    }
}

#[cfg(test)]
mod tests {
    use std::os::fd::AsFd;

    use super::*;

    /// Goal: what is given back is free at once. Method: another process, as if just being started, still has the file open.
    #[test]
    fn a_process_that_is_starting_holds_nothing() {
        let folder = tempfile::tempdir().expect("a folder");
        let file = folder.path().join("lock");
        let lock = Lock::take(&file).expect("it can be written").expect("it is free");
        assert!(Lock::take(&file).expect("it can be written").is_none(), "it is taken");
        let inherited = lock.0.as_fd().try_clone_to_owned().expect("one more number");
        drop(lock);
        assert!(Lock::take(&file).expect("it can be written").is_some(), "{inherited:?} holds it");
        drop(Lock::wait(&file).expect("nobody has it"));
    }
}
