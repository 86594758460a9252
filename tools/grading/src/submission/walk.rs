//! Safe traversal of untrusted folders.

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use walkdir::WalkDir;

/// The depth limit of an entry, which no genuine source tree exceeds.
const DEPTH_MAX: usize = 17;

/// The entries that [`walk`] found below a folder.
#[derive(Debug, Default)]
pub(super) struct FolderListing {
    /// Files and their sizes in bytes, sorted.
    pub(super) files: Vec<(PathBuf, u64)>,
    /// Symbolic links, sockets, and anything else that is not a regular file or folder.
    pub(super) links: Vec<PathBuf>,
    /// Folders and files without permission to read them.
    pub(super) unreadable: Vec<PathBuf>,
    /// Whether the walk stopped at a limit.
    pub(super) truncated: bool,
}

/// Lists up to `limit` entries below `root/folder`, with paths relative to `root`.
pub(super) fn walk(root: &Path, folder: &Path, limit: usize) -> io::Result<FolderListing> {
    let mut found = FolderListing::default();
    let relative = |path: &Path| path.strip_prefix(root).unwrap_or(path).to_owned();
    // Files come first, so that a huge subfolder such as `target` does not hide those beside it.
    let entries = WalkDir::new(root.join(folder)).min_depth(1);
    let mut seen = 0;
    for entry in entries.sort_by_key(|entry| entry.file_type().is_dir()) {
        let entry = match entry {
            Err(error) if error.io_error().is_some_and(is_denied) => {
                found.unreadable.extend(error.path().map(relative));
                continue;
            }
            entry => entry?,
        };
        seen += 1;
        if seen > limit || entry.depth() > DEPTH_MAX {
            found.truncated = true;
            return Ok(found);
        }
        // This is the type of the entry itself, not of a link's target.
        let (kind, path) = (entry.file_type(), relative(entry.path()));
        if kind.is_file() && File::open(entry.path()).is_err_and(|error| is_denied(&error)) {
            found.unreadable.push(path);
        } else if kind.is_file() {
            found.files.push((path, entry.metadata()?.len()));
        } else if !kind.is_dir() {
            found.links.push(path);
        }
    }
    found.files.sort_unstable();
    found.links.sort_unstable();
    found.unreadable.sort_unstable();
    Ok(found)
}

fn is_denied(error: &io::Error) -> bool {
    error.kind() == ErrorKind::PermissionDenied
}

/// Returns whether `root/path` is a folder, with no symbolic link in `path`.
pub(super) fn is_folder(root: &Path, path: &Path) -> bool {
    let mut place = root.to_owned();
    path.components().all(|component| {
        place.push(component);
        fs::symlink_metadata(&place).is_ok_and(|found| found.is_dir())
    })
}

/// Reads `root/path` if it is a regular file of at most `limit` bytes, with no symbolic link in
/// `path`.
pub(crate) fn read_regular_file(root: &Path, path: &Path, limit: u64) -> Option<Vec<u8>> {
    let folder = path.parent().unwrap_or(Path::new(""));
    let place = root.join(path);
    let found = fs::symlink_metadata(&place).ok()?;
    (is_folder(root, folder) && found.is_file() && found.len() <= limit)
        .then(|| fs::read(place).ok())?
}

/// Returns the sorted subfolders of a folder, without symbolic links.
pub(super) fn folders(dir: &Path) -> io::Result<Vec<PathBuf>> {
    let mut folders = Vec::new();
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            folders.push(entry.path());
        }
    }
    folders.sort_unstable();
    Ok(folders)
}

/// Returns whether there are Rust files directly in this folder.
pub(super) fn has_rust_files(dir: &Path) -> bool {
    let files = fs::read_dir(dir).into_iter().flatten().flatten();
    files.into_iter().any(|file| file.path().extension().is_some_and(|kind| kind == "rs"))
}
