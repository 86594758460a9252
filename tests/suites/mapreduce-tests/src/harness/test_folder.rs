//! The folder with all files of a test, which is kept if the test fails.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::SystemTime,
};

use tempfile::{NamedTempFile, TempDir};

const FOLDER_PREFIX: &str = "lab-mr-";
/// An empty file that marks the folder of a failed test.
const FAILED_MARKER_FILE: &str = "failed";
/// The number of folders that are kept, so that repeated failures do not fill the disk.
const KEPT_FOLDERS_MAX: usize = 20;
/// An empty file that a test keeps locked while it runs. The system releases the lock of a killed
/// run.
const LOCK_FILE: &str = "lock";

/// A temporary folder. Dropping it removes it, unless [`keep`] was called with its path.
pub(crate) struct TestFolder {
    folder: TempDir,
    /// This is `None` on a file system without locks, where a killed run's folder stays.
    _lock: Option<File>,
}

impl TestFolder {
    pub(crate) fn create_in(parent: &Path) -> io::Result<Self> {
        let folder = tempfile::Builder::new().prefix(FOLDER_PREFIX).tempdir_in(parent)?;
        // `make next` kills the runs that it turns out not to need, and they cannot clean up.
        for other in test_folders_beside(folder.path())?.filter(|other| is_abandoned(other)) {
            // A concurrent run may be removing the same folder.
            fs::remove_dir_all(other).ok();
        }
        Ok(Self { _lock: create_lock(folder.path()).ok(), folder })
    }

    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }
}

impl Drop for TestFolder {
    fn drop(&mut self) {
        self.folder.disable_cleanup(self.path().join(FAILED_MARKER_FILE).exists());
    }
}

/// Creates and locks the folder's [`LOCK_FILE`]. The file gets that name only when it is locked, so
/// no other run can take a new folder for an abandoned one.
fn create_lock(folder: &Path) -> io::Result<File> {
    let file = NamedTempFile::new_in(folder)?;
    file.as_file().lock()?;
    Ok(file.persist(folder.join(LOCK_FILE))?)
}

/// Returns whether the test of this folder has ended without removing or keeping it.
fn is_abandoned(folder: &Path) -> bool {
    let lock = File::open(folder.join(LOCK_FILE));
    // A test writes the marker before it releases the lock, so the lock must be examined first.
    lock.is_ok_and(|lock| lock.try_lock_shared().is_ok())
        && !folder.join(FAILED_MARKER_FILE).exists()
}

/// Returns this user's test folders that have the same parent as `folder`.
fn test_folders_beside(folder: &Path) -> io::Result<impl Iterator<Item = PathBuf>> {
    let owner = fs::metadata(folder)?.uid();
    let is_ours = move |entry: &fs::DirEntry| {
        entry.file_name().to_string_lossy().starts_with(FOLDER_PREFIX)
            && entry.metadata().is_ok_and(|metadata| metadata.uid() == owner)
    };
    let siblings = fs::read_dir(folder.join("..")).into_iter().flatten().flatten();
    Ok(siblings.filter(is_ours).map(|entry| entry.path()))
}

fn modification_time(path: &Path) -> Option<SystemTime> {
    path.metadata().ok()?.modified().ok()
}

/// Keeps the folder of a failed test, and removes this user's oldest kept folders next to it.
pub(crate) fn keep(folder: &Path) -> io::Result<()> {
    let with_failure_time =
        |path: PathBuf| Some((Reverse(modification_time(&path.join(FAILED_MARKER_FILE))?), path));
    let mut earlier: Vec<_> = test_folders_beside(folder)?.filter_map(with_failure_time).collect();
    earlier.sort_unstable();
    for (_, old) in earlier.iter().skip(KEPT_FOLDERS_MAX - 1) {
        // A concurrent run may be removing the same folder.
        fs::remove_dir_all(old).ok();
    }
    fs::write(folder.join(FAILED_MARKER_FILE), "")
}

/// Reads a file that the lab's programs have written, which need not be valid UTF-8.
pub(crate) fn read_text(file: &Path) -> io::Result<String> {
    fs::read(file).map(|bytes| String::from_utf8_lossy(&bytes).into_owned())
}

/// Returns the regular files at any depth below `folder` whose names match, as `find` does.
pub(crate) fn find_files(folder: &Path, matches: fn(&str) -> bool) -> Vec<PathBuf> {
    let mut found = Vec::new();
    // A running job may remove its folders at any time.
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let Ok(kind) = entry.file_type() else { continue };
        if kind.is_dir() {
            found.extend(find_files(&entry.path(), matches));
        } else if kind.is_file() && matches(&entry.file_name().to_string_lossy()) {
            found.push(entry.path());
        }
    }
    found
}

/// Summarises the regular files in a job's working directory, if it has any. Names that differ only
/// in their digits are counted together.
pub(crate) fn describe_files(folder: &Path) -> Option<String> {
    /// The number of kinds of names that are shown.
    const KINDS_MAX: usize = 4;
    let files = fs::read_dir(folder).ok()?.flatten().filter(|entry| entry.path().is_file());
    let mut kinds = BTreeMap::<String, BTreeSet<String>>::new();
    for name in files.map(|file| file.file_name().to_string_lossy().into_owned()) {
        kinds.entry(name.replace(|it: char| it.is_ascii_digit(), "")).or_default().insert(name);
    }
    let describe =
        |names: &BTreeSet<String>| Some(format!("{} like {:?}", names.len(), names.first()?));
    let shown: Vec<_> = kinds.values().take(KINDS_MAX).filter_map(describe).collect();
    let more = if kinds.len() > KINDS_MAX { ", and others" } else { "" };
    (!shown.is_empty()).then(|| format!("files of the job: {}{more}", shown.join(", ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_kept_folders_is_bounded_and_running_tests_are_left_alone() {
        let parent = tempfile::tempdir().unwrap();
        let running = TestFolder::create_in(parent.path()).unwrap();
        for _ in 0..KEPT_FOLDERS_MAX + 3 {
            keep(TestFolder::create_in(parent.path()).unwrap().path()).unwrap();
        }
        assert!(running.path().exists());
        drop(running);
        assert_eq!(fs::read_dir(&parent).unwrap().count(), KEPT_FOLDERS_MAX);
    }

    /// After a laptop's sleep, the folder of a running test looks old.
    #[test]
    fn only_the_folder_of_a_killed_run_is_removed_however_old_the_others_are() {
        let parent = tempfile::tempdir().unwrap();
        let running = TestFolder::create_in(parent.path()).unwrap();
        let [killed, failed, starting, other] =
            ["lab-mr-killed", "lab-mr-failed", "lab-mr-starting", "other"]
                .map(|name| parent.path().join(name));
        let folders = [&killed, &failed, &starting, &other, running.path()];
        for folder in folders {
            fs::create_dir_all(folder).unwrap();
        }
        for folder in [&killed, &failed, &other] {
            fs::write(folder.join(LOCK_FILE), "").unwrap();
        }
        keep(&failed).unwrap();
        for folder in folders {
            File::open(folder).unwrap().set_modified(SystemTime::UNIX_EPOCH).unwrap();
        }
        TestFolder::create_in(parent.path()).unwrap();
        assert_eq!(folders.map(Path::exists), [false, true, true, true, true]);
    }
}
