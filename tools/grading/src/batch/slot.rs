//! Slots, which are the folders that workers build submissions in. A slot keeps the artifacts of
//! its last build, and one worker uses it at a time.
//!
//! Each worker on this machine, even one of another shard, takes the first free slot. The first
//! build takes minutes, so a new slot copies the artifacts of an existing one.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use crate::{files::ignore_not_found, lock::Lock, scratch};

/// A build folder in the cache, locked until this value is dropped.
pub(super) struct BuildSlot {
    pub(super) folder: PathBuf,
    _lock: Lock,
}

impl BuildSlot {
    /// Locks and returns the first build folder in `cache` that no other worker is using.
    pub(super) fn lock_first_free(cache: &Path) -> io::Result<BuildSlot> {
        fs::create_dir_all(cache)?;
        let mut number = 1;
        loop {
            let folder = cache.join(format!("slot-{number}"));
            if let Some(lock) = Lock::try_acquire(&folder.with_extension("lock"))? {
                return Ok(BuildSlot { folder, _lock: lock });
            }
            number += 1;
        }
    }

    /// Copies the artifacts of another slot. File times are preserved, because Cargo relies on
    /// them.
    pub(super) async fn copy_build_from(&self, other: PathBuf) -> io::Result<()> {
        let folder = self.folder.clone();
        tokio::task::spawn_blocking(move || copy_build_folder(&other.canonicalize()?, &folder))
            .await?
    }
}

/// Replaces the folder `to` with a copy of the build folder `from`, once no build is running in
/// `from`.
fn copy_build_folder(from: &Path, to: &Path) -> io::Result<()> {
    let _no_build_there = scratch::lock(from)?;
    ignore_not_found(fs::remove_dir_all(to))?;
    let copied = Command::new("cp").arg("-Rp").args([from, to]).stdin(Stdio::null()).output()?;
    if copied.status.success() {
        return Ok(());
    }
    fs::remove_dir_all(to).ok();
    Err(io::Error::other(String::from_utf8_lossy(&copied.stderr).trim().to_owned()))
}
