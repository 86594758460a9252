//! Atomic file writes, and hashes of files.

use std::{
    collections::BTreeMap,
    fs::{self, OpenOptions, Permissions},
    io::{self, ErrorKind},
    os::unix::fs::{MetadataExt, PermissionsExt, fchown},
    path::Path,
};

use anyhow::{Result, anyhow};
use itertools::Itertools;
use serde::de::DeserializeOwned;
use sha2::{Digest, Sha256};
use tempfile::NamedTempFile;

use crate::submission::Files;

/// Replaces a file atomically. Even after `kill -9`, it has either its old or its new contents.
pub(crate) fn replace(file: &Path, bytes: &[u8]) -> io::Result<()> {
    write_temporary_file(file, bytes, 0o644)?.persist(file)?;
    Ok(())
}

/// Like [`replace`], but only the owner may read the new file. Root gives it to the owner of its
/// folder, so that staff can read what a container has written into a mounted folder.
pub(crate) fn replace_with_private_file(file: &Path, bytes: &[u8]) -> io::Result<()> {
    let temporary = write_temporary_file(file, bytes, 0o600)?;
    if let Some(Ok(folder)) = temporary.path().parent().map(fs::metadata) {
        // Only root can do this.
        fchown(temporary.as_file(), Some(folder.uid()), None).ok();
    }
    temporary.persist(file)?;
    Ok(())
}

/// Atomically replaces a user's file, preserving its permissions and any symbolic link to it.
pub(crate) fn replace_keeping_permissions(file: &Path, bytes: &[u8]) -> io::Result<()> {
    let file = file.canonicalize()?;
    // Opening for writing fails on a read-only file, which must not be replaced.
    let permissions = OpenOptions::new().write(true).open(&file)?.metadata()?.permissions();
    let temporary = write_temporary_file(&file, bytes, 0o600)?;
    temporary.as_file().set_permissions(permissions)?;
    temporary.persist(file)?;
    Ok(())
}

/// Writes `bytes` to a new temporary file with the permissions `mode`, in the same folder as
/// `next_to`.
fn write_temporary_file(next_to: &Path, bytes: &[u8], mode: u32) -> io::Result<NamedTempFile> {
    let (folder, mode) = (next_to.parent().unwrap_or(Path::new(".")), Permissions::from_mode(mode));
    let temporary =
        tempfile::Builder::new().prefix(".lab-").permissions(mode).tempfile_in(folder)?;
    fs::write(&temporary, bytes).map(|()| temporary)
}

/// Treats the removal of something that does not exist as a success.
pub(crate) fn ignore_not_found(removed: io::Result<()>) -> io::Result<()> {
    removed.or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}

/// Reads a JSON report. `hint` is appended to the error message if the file cannot be read.
pub(crate) fn read_report<T: DeserializeOwned>(file: &Path, hint: &str) -> Result<T> {
    let bytes = fs::read(file).map_err(|error| anyhow!("{}: {error}{hint}", file.display()))?;
    serde_json::from_slice(&bytes).map_err(|error| {
        anyhow!("{} is not a valid report of `lab grade`: {error}", file.display())
    })
}

/// Writes `fingerprint.json`, which maps the path of each file to its SHA-256 hash. It is meant for
/// tools that look for copied work.
pub(crate) fn write_fingerprints(files: &Files, out: &Path) -> io::Result<()> {
    let hashes: BTreeMap<String, String> =
        files.iter().map(|(path, bytes)| (path.display().to_string(), hash(bytes))).collect();
    replace(
        &out.join(xtask::result_files::FINGERPRINT_REPORT),
        &serde_json::to_vec_pretty(&hashes)?,
    )
}

/// Returns a short hash that identifies this version of the files.
pub(crate) fn version_hash(
    files: impl IntoIterator<Item = (impl AsRef<Path>, impl AsRef<[u8]>)>,
) -> String {
    let lines = files
        .into_iter()
        .map(|(path, bytes)| format!("{} {}\n", path.as_ref().display(), hash(bytes)));
    hash(lines.collect::<String>())[..12].to_owned()
}

/// Returns the SHA-256 hash of `bytes` in hexadecimal.
pub(crate) fn hash(bytes: impl AsRef<[u8]>) -> String {
    hex(&Sha256::digest(bytes))
}

/// Formats bytes as hexadecimal, with two digits per byte.
pub(crate) fn hex(bytes: &[u8]) -> String {
    format!("{:02x}", bytes.iter().format(""))
}
