//! File names, and atomic creation of files.

use std::{
    fs::{File, Permissions},
    io::{self, Seek},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};
use mapreduce::ihash;
use tempfile::{Builder, NamedTempFile};
use xxhash_rust::xxh64::Xxh64;

/// Returns the reduce partition of `key`. Like the course, this uses the FNV-1a hash without its
/// highest bit.
pub fn partition(key: &str, count: u32) -> u32 {
    ihash(key) % count
}

/// Returns the name of the file that map task `map` writes for reduce task `reduce`.
pub(crate) fn intermediate_name(map: u32, reduce: u32) -> String {
    format!("mr-{map}-{reduce}")
}

/// Returns the name of the output file of reduce task `reduce`.
pub(crate) fn output_name(reduce: u32) -> String {
    format!("mr-out-{reduce}")
}

/// Returns the directory that contains `file`.
pub(crate) fn parent_of(file: &Path) -> &Path {
    file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// Returns a hash of the whole file, in hexadecimal.
pub(crate) fn hash_contents(file: &mut File) -> io::Result<String> {
    let mut hasher = Xxh64::new(0);
    file.rewind()?;
    io::copy(file, &mut hasher)?;
    Ok(format!("{:016x}", hasher.digest()))
}

/// A file that is being written. [`Pending::publish`] gives it its final name atomically. If it is
/// dropped before that, it is removed. A killed worker's file stays until the coordinator removes
/// the job's folder.
pub(crate) struct Pending {
    file: NamedTempFile,
    target: PathBuf,
}

impl Pending {
    /// Creates a temporary file in `folder` that will become `target`. Both must be on the same
    /// file system.
    pub(crate) fn create(folder: &Path, target: PathBuf) -> Result<Self> {
        // Temporary files are private by default. This file will be kept, so let the umask decide.
        let file = Builder::new()
            .permissions(Permissions::from_mode(0o666))
            .tempfile_in(folder)
            .with_context(|| {
                format!("cannot write {}", target.file_name().unwrap_or_default().display())
            })?;
        Ok(Self { file, target })
    }

    pub(crate) fn file(&mut self) -> &mut File {
        self.file.as_file_mut()
    }

    pub(crate) fn target(&self) -> &Path {
        &self.target
    }

    /// Renames the file to its target, replacing any existing file. The rename is atomic, so a
    /// reader sees either the old file or the new one (§3.3).
    pub(crate) fn publish(self) -> Result<()> {
        let renamed = self.file.persist(&self.target).map_err(|error| error.error);
        renamed.with_context(|| format!("cannot rename to {}", self.target.display())).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, io::Write};

    use super::*;

    #[test]
    fn partitions_match_those_of_the_course() {
        let found: Vec<u32> =
            "a b c d e f g h i j".split(' ').map(|key| partition(key, 10)).collect();
        assert_eq!(found, [2, 9, 0, 5, 6, 3, 4, 3, 4, 1]);
    }

    #[test]
    fn a_file_appears_whole_or_not_at_all() {
        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("mr-out-3");
        let half = || {
            let mut pending = Pending::create(folder.path(), target.clone()).unwrap();
            pending.file().write_all(b"half").unwrap();
            pending
        };
        drop(half());
        assert_eq!(fs::read_dir(&folder).unwrap().count(), 0);
        let mut whole = half();
        whole.file().write_all(b" and half").unwrap();
        assert!(!target.exists());
        whole.publish().unwrap();
        assert_eq!(fs::read(&target).unwrap(), b"half and half");
    }

    #[test]
    fn results_have_the_permissions_of_other_files() {
        let folder = tempfile::tempdir().unwrap();
        let [result, other] = ["mr-out-1", "other"].map(|name| folder.path().join(name));
        Pending::create(folder.path(), result.clone()).unwrap().publish().unwrap();
        fs::write(&other, "").unwrap();
        let mode = |path: &Path| format!("{:o}", path.metadata().unwrap().permissions().mode());
        assert_eq!(mode(&result), mode(&other));
    }
}
