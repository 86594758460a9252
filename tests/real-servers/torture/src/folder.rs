//! Prepares the output folder of a run.

use std::{fs, io, path::Path};

/// A file that marks a folder as the output of a run.
const RUN_MARKER_FILE: &str = "torture-run";
/// The file that marks cargo's target folder. Everything in that folder can be rebuilt, so it is
/// safe to delete.
const CARGO_TARGET_MARKER_FILE: &str = "CACHEDIR.TAG";

/// Creates `folder`, and removes the output of any earlier run from it.
///
/// # Errors
/// Returns an error if the folder cannot be created, or contains other files. Those files are left
/// untouched. Only a folder in cargo's target folder is emptied whatever it contains.
pub fn create_or_clear(folder: &Path) -> io::Result<()> {
    if folder.exists() {
        let is_empty = folder.read_dir()?.next().is_none();
        let is_built = folder
            .canonicalize()?
            .ancestors()
            .any(|above| above.join(CARGO_TARGET_MARKER_FILE).exists());
        if !is_empty && !is_built && !folder.join(RUN_MARKER_FILE).exists() {
            let why = format!(
                "{} contains files that are not from an earlier run; choose a new folder",
                folder.display()
            );
            return Err(io::Error::new(io::ErrorKind::DirectoryNotEmpty, why));
        }
        fs::remove_dir_all(folder)?;
    }
    fs::create_dir_all(folder)?;
    fs::write(
        folder.join(RUN_MARKER_FILE),
        "The next run that uses this folder deletes all its contents.\n",
    )
}

/// Copies a folder that has no subfolders.
///
/// # Errors
/// Returns an error if a file cannot be read or written.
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
    fn clearing_a_folder_deletes_only_the_output_of_an_earlier_run() {
        let above = std::env::temp_dir().join(format!("make-empty-{}", std::process::id()));
        let (folder, old) = (above.join("run"), above.join("run/old"));
        fs::create_dir_all(&folder).unwrap();
        create_or_clear(&folder).unwrap();
        fs::write(&old, "").unwrap();
        create_or_clear(&folder).unwrap();
        assert!(!old.exists());
        fs::write(above.join("thesis"), "mine").unwrap();
        assert!(
            create_or_clear(&above).unwrap_err().to_string().contains("not from an earlier run")
        );
        assert_eq!(fs::read_to_string(above.join("thesis")).unwrap(), "mine");
        fs::write(above.join(CARGO_TARGET_MARKER_FILE), "").unwrap();
        create_or_clear(&above).unwrap();
        assert!(!folder.exists());
        fs::remove_dir_all(above).unwrap();
    }
}
