//! Tells a file that is written again in place from one that a rename replaces.
//!
//! The files stay open. A rename does not affect an open file, whereas a write changes its
//! modification time.

use std::{
    fs::File,
    io::{self, Read, Seek},
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

use super::test_folder::find_files;

/// The time after which the kernel gives a write a later timestamp.
const TIMESTAMP_RESOLUTION: Duration = Duration::from_millis(20);

/// The nonempty files of a folder at one moment, each with its path in that folder.
pub(crate) struct FinishedFiles(Vec<(PathBuf, File, Version)>);

struct Version {
    modified: SystemTime,
    /// A repeated task may write the same pairs in another order, so the bytes are sorted.
    sorted_bytes: Vec<u8>,
}

impl Version {
    fn read(file: &mut File) -> io::Result<Self> {
        let mut sorted_bytes = Vec::new();
        file.rewind()?;
        file.read_to_end(&mut sorted_bytes)?;
        sorted_bytes.sort_unstable();
        Ok(Self { modified: file.metadata()?.modified()?, sorted_bytes })
    }
}

impl FinishedFiles {
    /// Opens the files at any depth below `folder`.
    pub(crate) async fn open(folder: &Path) -> Self {
        let open = |path: PathBuf| {
            let mut file = File::open(&path).ok()?;
            let version = Version::read(&mut file).ok()?;
            let name = path.strip_prefix(folder).ok()?.to_owned();
            (!version.sorted_bytes.is_empty()).then_some((name, file, version))
        };
        let files = find_files(folder, |_| true).into_iter().filter_map(open).collect();
        tokio::time::sleep(TIMESTAMP_RESOLUTION).await;
        Self(files)
    }

    /// Returns the first name of a file whose contents have been written again. A file with other
    /// contents, such as a log, is not the result of a repeated task.
    pub(crate) fn find_rewritten(self) -> Option<PathBuf> {
        let rewritten = self.0.into_iter().filter_map(|(name, mut file, old)| {
            let new = Version::read(&mut file).ok()?;
            (new.modified != old.modified && new.sorted_bytes == old.sorted_bytes).then_some(name)
        });
        rewritten.min()
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[tokio::test]
    async fn only_a_file_that_is_written_again_in_place_counts() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name| folder.path().join(name);
        for name in ["appended", "removed", "renamed", "untouched", "written"] {
            fs::write(path(name), "a b").unwrap();
        }
        fs::write(path("lock"), "").unwrap();
        let files = FinishedFiles::open(folder.path()).await;
        fs::write(path("appended"), "a b c").unwrap();
        fs::write(path("lock"), "").unwrap();
        fs::remove_file(path("removed")).unwrap();
        fs::write(path("temporary"), "a b").unwrap();
        fs::rename(path("temporary"), path("renamed")).unwrap();
        fs::write(path("written"), "b a").unwrap();
        assert_eq!(files.find_rewritten(), Some("written".into()));
    }
}
