//! Where submissions are built: a slot has what the last build has left, and nobody else builds there.
//!
//! The next worker on this machine takes the first free one, another shard too. The first build takes minutes; a new slot takes over what another one has built.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use crate::{files::if_there, lock::Lock, scratch};

/// A folder of the cache, ours until this is dropped.
pub(super) struct Slot {
    pub(super) folder: PathBuf,
    _lock: Lock,
}

impl Slot {
    /// The first free one.
    pub(super) fn take(cache: &Path) -> io::Result<Slot> {
        fs::create_dir_all(cache)?;
        let mut number = 1;
        loop {
            let folder = cache.join(format!("slot-{number}"));
            if let Some(lock) = Lock::take(&folder.with_extension("lock"))? {
                return Ok(Slot { folder, _lock: lock });
            }
            number += 1;
        }
    }

    /// Takes over what was built in another slot. Cargo goes by the times of files, so these stay as they are.
    pub(super) async fn take_over(&self, other: PathBuf) -> io::Result<()> {
        let folder = self.folder.clone();
        tokio::task::spawn_blocking(move || copy(&other.canonicalize()?, &folder)).await?
    }
}

fn copy(from: &Path, to: &Path) -> io::Result<()> {
    let _no_build_there = scratch::lock(from)?;
    if_there(fs::remove_dir_all(to))?;
    let copied = Command::new("cp").arg("-Rp").args([from, to]).stdin(Stdio::null()).output()?;
    if copied.status.success() {
        return Ok(());
    }
    fs::remove_dir_all(to).ok();
    Err(io::Error::other(String::from_utf8_lossy(&copied.stderr).trim().to_owned()))
}
