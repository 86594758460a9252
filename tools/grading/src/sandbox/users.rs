//! Reserves UIDs for runs, so that no two graders on this machine use the same UID at once.
//!
//! The kernel counts processes per user. If two graders used the same UID, one submission's
//! processes would count against the other's limit. Each UID therefore has a file that is locked
//! while the UID is in use.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
};

use super::FIRST_RUN_UID;
use crate::lock::Lock;

/// The number of UIDs, starting at `FIRST_RUN_UID`, that runs may use. Debian leaves this many
/// unassigned.
const UID_COUNT: u32 = 500;
/// The name of the folder that has a lock file for each UID.
const UID_LOCK_FOLDER: &str = "lab-grade-users";

/// UIDs reserved by this grader.
#[derive(Debug, Default)]
pub(crate) struct ReservedUids {
    taken: Vec<(u32, Lock)>,
}

impl ReservedUids {
    /// Reserves `count` free UIDs.
    ///
    /// # Errors
    /// If too few are free, or the folder of lock files is not writable.
    pub(super) fn reserve(count: usize) -> io::Result<Self> {
        Self::reserve_in_folder(&create_lock_folder()?, count)
    }

    /// Reserves `count` free UIDs by locking their files in `folder`.
    fn reserve_in_folder(folder: &Path, count: usize) -> io::Result<Self> {
        let mut taken = Vec::new();
        for uid in FIRST_RUN_UID..FIRST_RUN_UID + UID_COUNT {
            if taken.len() == count {
                break;
            }
            if let Some(lock) = Lock::try_acquire(&folder.join(uid.to_string()))? {
                taken.push((uid, lock));
            }
        }
        if taken.len() < count {
            return Err(io::Error::other(format!(
                "{count} parallel runs need a UID each, but only {} of the {UID_COUNT} UIDs are \
                 free, because other graders are using the rest; use --jobs {}",
                taken.len(),
                taken.len().max(1)
            )));
        }
        Ok(Self { taken })
    }

    /// Returns the UID of the concurrent run with the number `slot`, or `None` if runs use the
    /// grader's UID.
    pub(crate) fn uid_for_slot(&self, slot: usize) -> Option<u32> {
        self.taken.get(slot).map(|(uid, _)| *uid)
    }
}

/// Returns the folder of lock files that all graders share. Only root can write to the preferred
/// folder.
fn create_lock_folder() -> io::Result<PathBuf> {
    let places =
        [PathBuf::from("/run").join(UID_LOCK_FOLDER), env::temp_dir().join(UID_LOCK_FOLDER)];
    let mut refused = io::Error::other("no folder");
    for place in places {
        match fs::create_dir_all(&place) {
            Ok(()) => return Ok(place),
            Err(error) => refused = error,
        }
    }
    Err(refused)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_graders_never_reserve_the_same_uid() {
        let folder = tempfile::tempdir().expect("a folder");
        let take = |count| ReservedUids::reserve_in_folder(folder.path(), count);
        let (first, second) = (take(3).expect("free"), take(400).expect("free"));
        assert!((0..400).all(|slot| {
            (0..3).all(|other| second.uid_for_slot(slot) != first.uid_for_slot(other))
        }));
        assert_eq!(first.uid_for_slot(3), None);
        let refusal = take(98).expect_err("97 are left").to_string();
        assert!(refusal.contains("only 97 of the 500 UIDs are free, because other graders are using the rest; use --jobs 97"), "{refusal}");
        drop(first);
        assert!(take(98).is_ok(), "UIDs must be free again after they are released");
    }
}
