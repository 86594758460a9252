//! Lists source files, and keeps a folder equal to a set of files.

use std::{
    collections::{BTreeMap, HashSet},
    ffi::OsStr,
    fs::{self, File},
    io::{self, ErrorKind, Write},
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
};

/// The endings of backup files.
const BACKUP_SUFFIXES: [&str; 4] = ["~", ".bak", ".orig", ".rej"];

/// Returns whether a file with this name is hidden, or is an editor's backup or lock file.
pub fn is_hidden_or_editor_file(name: &OsStr) -> bool {
    let name = name.to_string_lossy();
    name.starts_with('.')
        || name.starts_with('#')
        || BACKUP_SUFFIXES.iter().any(|end| name.ends_with(end))
}

/// A file in a target folder in which the driver records which workspace was built there.
pub const WORKSPACE_RECORD_FILE: &str = ".built-from";

/// Creates a target folder, with the mark that tells backup programs to skip it. Cargo adds that
/// mark only to a folder that it creates itself.
///
/// # Errors
/// Fails if the folder cannot be written.
pub fn create_target_folder(folder: &Path) -> io::Result<()> {
    if folder.is_dir() {
        return Ok(());
    }
    fs::create_dir_all(folder)?;
    fs::write(folder.join("CACHEDIR.TAG"), "Signature: 8a477f597d28d172789f06886806bc55\n")
}

/// Returns whether `folder` holds cargo's output.
pub fn is_build_folder(folder: &Path) -> bool {
    let is_default = folder.ends_with("target") && folder.with_file_name("Cargo.toml").is_file();
    is_default
        || ["CACHEDIR.TAG", WORKSPACE_RECORD_FILE].iter().any(|mark| folder.join(mark).is_file())
}

/// Returns the files and folders directly in `folder`, sorted.
///
/// Links are followed, unless they are dangling or circular.
/// [Hidden and editor files](is_hidden_or_editor_file), pipes and sockets are skipped. Unreadable
/// entries are skipped with a note on standard error.
///
/// # Errors
/// Fails if the folder cannot be listed for another reason than its permissions.
pub fn list_source_entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            report_unreadable_path(folder);
            return Ok(Vec::new());
        }
        entries => entries?,
    };
    let mut sources = Vec::new();
    for entry in entries {
        let entry = entry?;
        let path = entry.path();
        let is_source = path.is_dir() && !is_circular_link(folder, &path) || path.is_file();
        if is_hidden_or_editor_file(&entry.file_name()) || !is_source {
            continue;
        }
        match File::open(&path) {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                report_unreadable_path(&path);
            }
            _ => sources.push(path),
        }
    }
    sources.sort();
    Ok(sources)
}

fn report_unreadable_path(path: &Path) {
    writeln!(io::stderr(), "note: {} is left out: no permission to read it", path.display()).ok();
}

/// Returns whether `link` leads to `folder`, or to a folder on the way to it.
fn is_circular_link(folder: &Path, link: &Path) -> bool {
    let contains = |target: PathBuf| {
        folder
            .ancestors()
            .any(|above| above.canonicalize().is_ok_and(|above| above.starts_with(&target)))
    };
    link.is_symlink() && link.canonicalize().is_ok_and(contains)
}

/// Maps the paths of files in a copy to the paths of their originals.
pub type OriginalPathByCopyPath = BTreeMap<PathBuf, PathBuf>;

/// Lists the [sources](list_source_entries) at any depth below `from`, under the names they would
/// have below `to`. Build folders are left out, and so is every name for which `skip` returns true.
///
/// # Errors
/// Fails if a folder cannot be listed.
pub fn list_files_to_copy(
    from: &Path,
    to: &Path,
    skip: &dyn Fn(&Path) -> bool,
) -> io::Result<OriginalPathByCopyPath> {
    let mut files = OriginalPathByCopyPath::new();
    let mut folders = vec![(from.to_owned(), to.to_owned())];
    while let Some((from, to)) = folders.pop() {
        for source in list_source_entries(&from)? {
            let name = to.join(source.file_name().unwrap_or_default());
            if skip(&name) {
                continue;
            } else if !source.is_dir() {
                files.insert(name, source);
            } else if !is_build_folder(&source) {
                folders.push((source, name));
            }
        }
    }
    Ok(files)
}

/// Makes a folder contain exactly the files that are written to it.
///
/// Cargo decides by modification times what to rebuild, so a file is written only if its content
/// differs. Every use compares all files, which also repairs what an interrupted use left behind.
#[derive(Debug)]
pub struct FolderSynchronizer {
    folder: PathBuf,
    written: HashSet<PathBuf>,
    changed: Vec<PathBuf>,
}

impl FolderSynchronizer {
    /// Starts to update `folder`, which need not exist.
    pub fn new(folder: &Path) -> Self {
        Self { folder: folder.to_owned(), written: HashSet::new(), changed: Vec::new() }
    }

    /// Gives the file `name` this content. A script becomes executable.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn write(&mut self, name: &Path, content: &[u8]) -> io::Result<()> {
        let path = self.folder.join(name);
        self.remove_symlinks_in_path(name)?;
        if fs::read(&path).ok().as_deref() != Some(content) {
            self.changed.push(path.clone());
            // An earlier version may have had a folder in place of a file, or the reverse.
            if path.is_dir() {
                fs::remove_dir_all(&path)?;
            }
            let above = path.ancestors().skip(1).take(name.components().count() - 1);
            above.filter(|folder| folder.is_file()).try_for_each(fs::remove_file)?;
            path.parent().map_or(Ok(()), fs::create_dir_all)?;
            fs::write(&path, content)?;
            if content.starts_with(b"#!/") {
                let mode = fs::metadata(&path)?.permissions().mode();
                fs::set_permissions(&path, fs::Permissions::from_mode(mode | (mode & 0o444) >> 2))?;
            }
        }
        self.written.insert(path);
        Ok(())
    }

    /// Makes `name` a symbolic link to `target`.
    ///
    /// # Errors
    /// Fails if the link cannot be created. Whatever was at `name` is then unchanged.
    pub fn link(&mut self, name: &Path, target: &Path) -> io::Result<()> {
        let path = self.folder.join(name);
        self.remove_symlinks_in_path(name.parent().unwrap_or(Path::new("")))?;
        if fs::read_link(&path).ok().as_deref() != Some(target) {
            self.changed.push(path.clone());
            path.parent().map_or(Ok(()), fs::create_dir_all)?;
            let temporary = path.with_extension(format!("link-{}", std::process::id()));
            symlink(target, &temporary)?;
            if path.is_dir() && !path.is_symlink() {
                fs::remove_dir_all(&path)?;
            }
            fs::rename(temporary, &path)?;
        }
        self.written.insert(path);
        Ok(())
    }

    /// Removes a link that an earlier use made at `name` or at a folder above it. Writing through
    /// that link would change the original files.
    fn remove_symlinks_in_path(&self, name: &Path) -> io::Result<()> {
        let mut path = self.folder.clone();
        for component in name.components() {
            path.push(component);
            if path.is_symlink() {
                return fs::remove_file(path);
            }
        }
        Ok(())
    }

    /// Removes all other files and empty folders. Returns the paths that have been changed.
    ///
    /// # Errors
    /// Fails if a file cannot be removed.
    pub fn finish(self) -> io::Result<Vec<PathBuf>> {
        self.remove_unwritten_files(&self.folder).map(|()| self.changed)
    }

    fn remove_unwritten_files(&self, folder: &Path) -> io::Result<()> {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            let path = entry.path();
            if entry.file_type()?.is_dir() {
                self.remove_unwritten_files(&path)?;
                if fs::read_dir(&path)?.next().is_none() {
                    fs::remove_dir(&path)?;
                }
            } else if !self.written.contains(&path) {
                fs::remove_file(&path)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn synchronizing_a_folder_never_writes_through_a_symlink() {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let [original, copy] = ["original", "copy"].map(|name| folder.path().join(name));
        fs::create_dir(&original).expect("the folder can be made");
        fs::write(original.join("lib.rs"), "original").expect("the file can be written");
        let read = |file: PathBuf| fs::read_to_string(file).expect("the file exists");
        for content in ["original", "changed", "original"] {
            let mut mirror = FolderSynchronizer::new(&copy);
            let result = match content {
                "original" => mirror.link(Path::new("labs/raft"), &original),
                _ => mirror.write(Path::new("labs/raft/lib.rs"), content.as_bytes()),
            };
            result.and_then(|()| mirror.finish()).expect("the copy can be updated");
            assert_eq!(read(copy.join("labs/raft/lib.rs")), content);
            assert_eq!(read(original.join("lib.rs")), "original");
        }
        FolderSynchronizer::new(&copy).finish().expect("the copy can be emptied");
        assert_eq!(read(original.join("lib.rs")), "original");
    }

    #[test]
    fn backups_and_broken_links_are_not_sources() {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        let place = |name: &str| folder.path().join(name);
        for name in [
            "rules.rs",
            "rules.rs~",
            "#rules.rs#",
            ".rules.rs.swp",
            "rules.rs.orig",
            "rules.rs.bak",
        ] {
            fs::write(place(name), "x").expect("it can be written");
        }
        fs::create_dir(place("deep")).expect("it can be made");
        for (name, target) in
            [(".#rules.rs", "me@here:1"), ("gone.rs", "nowhere"), ("deep/up", ".."), ("here", ".")]
        {
            symlink(target, place(name)).expect("a link can be made");
        }
        symlink("rules.rs", place("linked.rs")).expect("a link can be made");
        let expected = ["deep", "linked.rs", "rules.rs"].map(place);
        assert_eq!(list_source_entries(folder.path()).expect("it can be listed"), expected);
        assert_eq!(
            list_source_entries(&place("deep")).expect("it can be listed"),
            [""; 0].map(place)
        );
        assert!(list_source_entries(&place("nowhere")).is_err());
    }

    #[test]
    fn two_folders_that_link_to_each_other_are_listed_once() {
        let folder = tempfile::tempdir().expect("a temporary folder can be made");
        for (name, other) in [("a", "../b"), ("b", "../a")] {
            fs::create_dir(folder.path().join(name)).expect("it can be made");
            fs::write(folder.path().join(name).join("file"), "").expect("it can be written");
            symlink(other, folder.path().join(name).join("other")).expect("a link can be made");
        }
        let files = list_files_to_copy(&folder.path().join("a"), Path::new(""), &|_| false)
            .expect("it can be listed");
        assert_eq!(
            files.into_keys().collect::<Vec<_>>(),
            ["file", "other/file"].map(PathBuf::from)
        );
    }
}
