//! Notices that the files of a data directory are copies, which may be older than the originals.
//!
//! The file `origin` contains its own inode number and birth time. A copy keeps those contents, but
//! is another file. The birth time is needed because a file system gives the inode of a deleted
//! file to the next one. The device number is left out, because it may change at every boot.
//!
//! Some systems report no birth time. No program can set a change time either, but a file cannot
//! contain its own. So `origin` also contains the change time of a second, empty file, the
//! *witness*. That time counts only without a birth time, because `chown` changes it too.
//!
//! Both files are replaced whenever the note is, so that they also reveal old contents that were
//! copied over the present files.

use std::{fs, io, os::unix::fs::MetadataExt, path::Path, time::UNIX_EPOCH};

use super::files::{self, Folder};

/// The name of the file that describes itself.
pub(super) const ORIGIN_FILE_NAME: &str = "origin";

/// The names of the witness. They alternate, so that a crash leaves the one that `origin` names.
const WITNESS_NAMES: [&str; 2] = ["origin-a", "origin-b"];

/// The properties that tell a file from its copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct FileIdentity {
    pub(super) inode: u64,
    /// The birth time in nanoseconds, or 0 if the system reports none.
    pub(super) born: u128,
    /// The change time in seconds and nanoseconds.
    pub(super) changed: (i64, i64),
}

/// Returns the identity of a file, or `None` if the file does not exist.
pub(super) fn identity_of(file: &Path) -> Option<FileIdentity> {
    let file = fs::metadata(file).ok()?;
    let born = file.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    let born = born.unwrap_or_default().as_nanos();
    Some(FileIdentity { inode: file.ino(), born, changed: (file.ctime(), file.ctime_nsec()) })
}

/// Returns the line of `origin` that describes a witness, if that file exists.
fn describe_witness(folder: &dyn Folder, name: &str) -> Option<String> {
    let (seconds, nanos) = folder.identity(name)?.changed;
    Some(format!("{name} changed {seconds}.{nanos:09}\n"))
}

/// Returns the contents of `origin`, which are empty if that file does not exist.
fn read_record(folder: &dyn Folder) -> io::Result<String> {
    let bytes = folder.identity(ORIGIN_FILE_NAME).map(|_| folder.read(ORIGIN_FILE_NAME));
    Ok(String::from_utf8_lossy(&bytes.transpose()?.unwrap_or_default()).into_owned())
}

/// Returns whether the directory's files may be copies, or `None` if there is no record.
pub(super) fn is_copy(folder: &dyn Folder) -> io::Result<Option<bool>> {
    let Some(FileIdentity { inode, born, .. }) = folder.identity(ORIGIN_FILE_NAME) else {
        return Ok(None);
    };
    let record = read_record(folder)?;
    let Some(times) = record.strip_prefix(&format!("inode {inode}, born ")) else {
        return Ok(Some(true));
    };
    let (recorded_birth, witness) = times.split_once('\n').unwrap_or_default();
    if born != 0 && recorded_birth != "0" {
        return Ok(Some(recorded_birth != born.to_string()));
    }
    let mut witnesses = WITNESS_NAMES.iter().filter_map(|name| describe_witness(folder, name));
    Ok(Some(!witnesses.any(|line| line == witness)))
}

/// Records that the directory's files are the originals. A crash never leaves an incomplete record,
/// which would look like a copy.
pub(super) fn record(folder: &mut dyn Folder) -> io::Result<()> {
    let [mut old, mut new] = WITNESS_NAMES;
    if !read_record(folder)?.contains(old) {
        (old, new) = (new, old);
    }
    remove_if_present(folder, new)?;
    folder.create(new)?.sync()?;
    folder.sync()?;
    let witness = describe_witness(folder, new).ok_or(io::ErrorKind::NotFound)?;
    files::replace_durably(folder, ORIGIN_FILE_NAME, |own| {
        let line = own.map(|own| format!("inode {}, born {}\n", own.inode, own.born));
        (line.unwrap_or_default() + &witness).into()
    })?;
    remove_if_present(folder, old)
}

fn remove_if_present(folder: &mut dyn Folder, name: &str) -> io::Result<()> {
    folder.identity(name).map_or(Ok(()), |_| folder.remove(name))
}
