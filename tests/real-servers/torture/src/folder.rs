//! The folder that a run has for itself.

use std::{fs, io, path::Path};

/// Says whose folder it is.
const MARK: &str = "torture-run";
/// What cargo puts into its own folder, all of which can be made again.
const BUILD_MARK: &str = "CACHEDIR.TAG";

/// Makes `folder`, empty. What an earlier run has left there goes.
///
/// # Errors
/// If it has other files: nothing of them is touched. Or if it cannot be made.
pub fn make_empty(folder: &Path) -> io::Result<()> {
    if folder.exists() {
        let is_empty = folder.read_dir()?.next().is_none();
        let is_built =
            folder.canonicalize()?.ancestors().any(|above| above.join(BUILD_MARK).exists());
        if !is_empty && !is_built && !folder.join(MARK).exists() {
            let why =
                format!("{} has files that no run has made: name a new folder", folder.display());
            return Err(io::Error::new(io::ErrorKind::DirectoryNotEmpty, why));
        }
        fs::remove_dir_all(folder)?;
    }
    fs::create_dir_all(folder)?;
    fs::write(folder.join(MARK), "The next run into this folder removes all that is here.\n")
}

/// Copies a folder that has only files.
///
/// # Errors
/// If one of them cannot be read or written.
pub fn copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir(to)?;
    from.read_dir()?.try_for_each(|entry| {
        let entry = entry?;
        fs::copy(entry.path(), to.join(entry.file_name())).map(drop)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_a_run_has_made_is_removed() {
        let above = std::env::temp_dir().join(format!("make-empty-{}", std::process::id()));
        let (folder, old) = (above.join("run"), above.join("run/old"));
        fs::create_dir_all(&folder).unwrap();
        make_empty(&folder).unwrap();
        fs::write(&old, "").unwrap();
        make_empty(&folder).unwrap();
        assert!(!old.exists());
        fs::write(above.join("thesis"), "mine").unwrap();
        assert!(make_empty(&above).unwrap_err().to_string().contains("no run has made"));
        assert_eq!(fs::read_to_string(above.join("thesis")).unwrap(), "mine");
        fs::write(above.join(BUILD_MARK), "").unwrap();
        make_empty(&above).unwrap();
        assert!(!folder.exists());
        fs::remove_dir_all(above).unwrap();
    }
}
