//! The folder with all files of a test, which is kept if the test fails.

use std::{
    cmp::Reverse,
    fs, io,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use tempfile::TempDir;

const FOLDER_PREFIX: &str = "lab-mr-";
/// An empty file that marks the folder of a failed test.
const FAILED_MARKER_FILE: &str = "failed";
/// The number of folders that are kept, so that repeated failures do not fill the disk.
const KEPT_FOLDERS_MAX: usize = 20;
/// No test runs for this long, so an older folder without the marker is that of a killed run.
const ABANDONED_AGE: Duration = Duration::from_secs(15 * 60);

/// A temporary folder. Dropping it removes it, unless [`keep`] was called with its path.
pub(super) struct TestFolder(TempDir);

impl TestFolder {
    pub(super) fn create_in(parent: &Path) -> io::Result<Self> {
        let folder = tempfile::Builder::new().prefix(FOLDER_PREFIX).tempdir_in(parent)?;
        // `make next` kills the runs that it turns out not to need, and they cannot clean up.
        for other in test_folders_beside(folder.path())? {
            let is_old = modification_time(&other)
                .is_some_and(|time| time.elapsed().is_ok_and(|age| age > ABANDONED_AGE));
            if is_old && !other.join(FAILED_MARKER_FILE).exists() {
                // A concurrent run may be removing the same folder.
                fs::remove_dir_all(other).ok();
            }
        }
        Ok(Self(folder))
    }

    pub(super) fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for TestFolder {
    fn drop(&mut self) {
        self.0.disable_cleanup(self.path().join(FAILED_MARKER_FILE).exists());
    }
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
pub(super) fn keep(folder: &Path) -> io::Result<()> {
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

/// Returns the regular files at any depth below `folder` whose names match, as `find` does.
pub(super) fn find_files(folder: &Path, matches: fn(&str) -> bool) -> Vec<PathBuf> {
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

    #[test]
    fn an_old_folder_is_removed_only_if_it_is_that_of_a_killed_run() {
        let parent = tempfile::tempdir().unwrap();
        let folders = ["lab-mr-killed", "lab-mr-failed", "other"].map(|it| parent.path().join(it));
        for folder in &folders {
            fs::create_dir(folder).unwrap();
        }
        keep(&folders[1]).unwrap();
        for folder in &folders {
            let long_ago = SystemTime::now() - 2 * ABANDONED_AGE;
            fs::File::open(folder).unwrap().set_modified(long_ago).unwrap();
        }
        TestFolder::create_in(parent.path()).unwrap();
        assert_eq!(folders.map(|folder| folder.exists()), [false, true, true]);
    }
}
