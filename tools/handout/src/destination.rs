//! Gives a folder either a whole handout or none.

use std::{fs, io, path::Path};

use crate::Error;

/// The subfolder in which a handout is written. The destination itself cannot be replaced by a
/// rename, because it may be a mount point or a shell's working directory.
const UNFINISHED_FOLDER: &str = ".unfinished-handout";

/// Checks that nothing would be overwritten, apart from what an interrupted [`fill`] has left.
///
/// # Errors
/// Fails if `dir` is a folder that is not empty, or is not a folder.
pub(crate) fn check(dir: &Path) -> Result<(), Error> {
    let is_unfinished =
        |entry: io::Result<fs::DirEntry>| entry.is_ok_and(|it| it.file_name() == UNFINISHED_FOLDER);
    match fs::read_dir(dir).map(|mut entries| entries.all(is_unfinished)) {
        Ok(true) => Ok(()),
        Ok(false) => Err(Error::NotEmpty(dir.to_path_buf())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::NotADirectory => {
            Err(Error::NotAFolder(dir.to_path_buf()))
        }
        Err(error) => Err(Error::Io(dir.to_path_buf(), error)),
    }
}

/// Lets `write` fill a subfolder of `dir`, and moves the files into `dir` if that succeeds.
///
/// # Errors
/// Fails if `write` does, or if a file cannot be moved.
pub(crate) fn fill(
    dir: &Path,
    write: impl FnOnce(&Path) -> Result<(), Error>,
) -> Result<(), Error> {
    let (unfinished, is_new) = (dir.join(UNFINISHED_FOLDER), !dir.exists());
    fs::remove_dir_all(&unfinished).ok();
    let written = write(&unfinished).and_then(|()| {
        move_entries(&unfinished, dir).map_err(|error| Error::Io(dir.to_owned(), error))
    });
    fs::remove_dir_all(&unfinished).ok();
    if written.is_err() && is_new {
        fs::remove_dir(dir).ok();
    }
    // The file that could not be written is gone, so name the destination.
    written.map_err(|error| match error {
        Error::Io(_, error) => Error::Io(dir.to_owned(), error),
        other => other,
    })
}

fn move_entries(from: &Path, to: &Path) -> io::Result<()> {
    let entries: Vec<_> = fs::read_dir(from)?.collect::<io::Result<_>>()?;
    entries.iter().try_for_each(|entry| fs::rename(entry.path(), to.join(entry.file_name())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::write_file;

    fn write_makefile(folder: &Path) -> Result<(), Error> {
        write_file(&folder.join("Makefile"), b"all:").map_err(|it| Error::Io(folder.into(), it))
    }

    #[test]
    fn a_full_disk_leaves_no_files() {
        let parent = tempfile::tempdir().expect("a folder");
        for dir in [&parent.path().join("new"), parent.path()] {
            let result = fill(dir, |folder| {
                write_makefile(folder)?;
                Err(Error::Io(folder.into(), io::ErrorKind::StorageFull.into()))
            });
            assert!(matches!(result, Err(Error::Io(named, _)) if named == dir));
            assert_eq!(fs::read_dir(parent.path()).expect("it stays").count(), 0);
        }
    }

    #[test]
    fn an_interrupted_handout_can_be_repeated() {
        let dir = tempfile::tempdir().expect("a folder");
        write_makefile(&dir.path().join(UNFINISHED_FOLDER).join("old")).expect("it is written");
        check(dir.path()).and_then(|()| fill(dir.path(), write_makefile)).expect("it is written");
        let entries = fs::read_dir(dir.path()).expect("it exists").flatten();
        assert_eq!(entries.map(|entry| entry.file_name()).collect::<Vec<_>>(), ["Makefile"]);
    }
}
