//! Notices that the files of a data directory are copies, which may be older than the originals.
//!
//! The file `origin` contains its own inode number and birth time. A copy keeps those contents, but
//! is another file. The file is replaced whenever the note is, so that it also reveals old contents
//! that were copied over the present files. It does not contain the device number, which may change
//! at every boot.

use std::{fs, io, os::unix::fs::MetadataExt, path::Path, time::UNIX_EPOCH};

use super::files::{self, Folder};

/// The name of the file that describes itself.
pub(super) const ORIGIN_FILE_NAME: &str = "origin";

/// Returns the text that tells a file from its copies. The birth time is needed because a file
/// system gives the inode of a deleted file to the next one.
pub(super) fn identity_of(file: &Path) -> Option<String> {
    let file = fs::metadata(file).ok()?;
    let born = file.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    Some(format!("inode {}, born {}\n", file.ino(), born.unwrap_or_default().as_nanos()))
}

/// Returns whether the directory's files are copies. A directory without the record is trusted.
pub(super) fn is_copy(folder: &dyn Folder) -> io::Result<bool> {
    let Some(identity) = folder.identity(ORIGIN_FILE_NAME) else { return Ok(false) };
    Ok(folder.read(ORIGIN_FILE_NAME)? != identity.as_bytes())
}

/// Records that the directory's files are the originals. A crash never leaves an incomplete record,
/// which would look like a copy.
pub(super) fn record(folder: &mut dyn Folder) -> io::Result<()> {
    let identity = |identity: Option<String>| identity.unwrap_or_default().into();
    files::replace_durably(folder, ORIGIN_FILE_NAME, identity)
}
