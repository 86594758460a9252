//! Whether a submission is the one that was graded, under the same rules.

use std::{
    fs,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use sha2::{Digest, Sha256};

use super::options::{Batch, Submission};
use crate::{files::hex, submission::archive};

/// The hash of all that decides on the points: the Rust files and manifests of the submission, the policy, hidden seeds, and what
/// `lab grade` is asked. Times of files do not count: a submission may be downloaded again.
pub(super) fn of(batch: &Batch, submission: &Submission) -> io::Result<String> {
    let mut files = Vec::new();
    if submission.place.is_dir() {
        collect(&submission.place, &mut files)?;
        files.sort();
    } else {
        files.push(submission.place.clone());
    }
    let mut hash = Sha256::new();
    // How many runs go on at the same time is no rule; nor is where the policy is, for its text is among the rules.
    let is_rule = |argument: &&String| !argument.starts_with("--jobs") && !argument.starts_with("--policy");
    for argument in batch.arguments.iter().filter(is_rule) {
        add(&mut hash, argument.as_bytes());
    }
    add(&mut hash, &batch.rules);
    for file in files {
        let name = file.strip_prefix(&submission.place).unwrap_or(&file);
        add(&mut hash, name.as_os_str().as_encoded_bytes());
        add(&mut hash, &read_if_allowed(&file)?);
    }
    Ok(hex(&hash.finalize()))
}

/// With its length, so that no two lists of pieces look alike.
fn add(hash: &mut Sha256, piece: &[u8]) {
    hash.update((piece.len() as u64).to_le_bytes());
    hash.update(piece);
}

/// What may not be read is not graded either.
fn read_if_allowed(file: &Path) -> io::Result<Vec<u8>> {
    match fs::read(file) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => Ok(Vec::new()),
        bytes => bytes,
    }
}

/// Sources, manifests, and archives that may have them.
fn counts(name: &str) -> bool {
    name.ends_with(".rs") || name.ends_with(".toml") || archive::stem(name).is_some()
}

fn collect(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        let (path, kind) = (entry.path(), entry.file_type()?);
        let name = entry.file_name();
        // A link could lead anywhere, back to its own folder too.
        if kind.is_dir() && name != "target" && !name.as_encoded_bytes().starts_with(b".") {
            collect(&path, files)?;
        } else if kind.is_file() && counts(&name.to_string_lossy()) {
            files.push(path);
        }
    }
    Ok(())
}
