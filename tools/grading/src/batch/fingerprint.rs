//! Detects whether a submission or the grading settings have changed since the submission was
//! graded.

use std::{
    fs::{self, File},
    io::{self, BufRead, BufReader, ErrorKind},
    path::{Path, PathBuf},
    sync::OnceLock,
};

use anyhow::{Context, Result};
use sha2::{Digest, Sha256};

use super::options::{Batch, Submission};
use crate::{files::hex, scratch, student_files::StudentFileRules, submission::archive};

/// Returns the version of the tests that `lab grade` records in a grade. It is computed once,
/// because that reads the whole workspace.
pub(super) fn current_version_of_tests() -> Result<String> {
    static VERSION: OnceLock<String> = OnceLock::new();
    if let Some(version) = VERSION.get() {
        return Ok(version.clone());
    }
    let workspace = handout::find_workspace_root()
        .context("the workspace has moved since `lab` was built; run this command inside it")?;
    let files = scratch::read_original_files(&workspace)?;
    Ok(VERSION.get_or_init(|| StudentFileRules::load().version_of_tests(&files)).clone())
}

/// Hashes everything besides the tests that determines the points: the submission's Rust files and
/// manifests, the policy, the hidden seeds, and the arguments of `lab grade`.
pub(super) fn hash_grading_inputs(batch: &Batch, submission: &Submission) -> io::Result<String> {
    let mut hash = Sha256::new();
    // `--jobs` does not affect the points. Neither does the policy's path, because its text is
    // hashed below.
    let is_rule =
        |argument: &&String| !argument.starts_with("--jobs") && !argument.starts_with("--policy");
    for argument in batch.arguments.iter().filter(is_rule) {
        hash_with_length_prefix(&mut hash, argument.as_bytes());
    }
    hash_with_length_prefix(&mut hash, &batch.rules);
    finish_with_files(hash, &submission.place)
}

/// Hashes only the files of a submission, or a loose file.
pub(super) fn hash_upload(place: &Path) -> io::Result<String> {
    finish_with_files(Sha256::new(), place)
}

/// Adds the submission's files to the hash, and returns it. File times are excluded, because a
/// submission may be downloaded again.
fn finish_with_files(mut hash: Sha256, place: &Path) -> io::Result<String> {
    let mut files = Vec::new();
    if place.is_dir() {
        collect_relevant_files(place, &mut files)?;
        files.sort();
    } else {
        files.push(place.to_owned());
    }
    for file in files {
        let name = file.strip_prefix(place).unwrap_or(&file);
        hash_with_length_prefix(&mut hash, name.as_os_str().as_encoded_bytes());
        hash_file(&mut hash, &file)?;
    }
    Ok(hex(&hash.finalize()))
}

/// Adds `piece` to the hash. Its length is hashed first, so that the pieces `ab`, `c` give a
/// different hash than `a`, `bc`.
fn hash_with_length_prefix(hash: &mut Sha256, piece: &[u8]) {
    hash.update((piece.len() as u64).to_le_bytes());
    hash.update(piece);
}

/// Hashes a file like [`hash_with_length_prefix`], without loading it, because it may have any
/// size. A file without read permission counts as empty, because it is not graded either.
fn hash_file(hash: &mut Sha256, path: &Path) -> io::Result<()> {
    let file = match File::open(path) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            hash_with_length_prefix(hash, &[]);
            return Ok(());
        }
        file => file?,
    };
    hash.update(file.metadata()?.len().to_le_bytes());
    let mut reader = BufReader::new(file);
    while let piece @ [_, ..] = reader.fill_buf()? {
        let length = piece.len();
        hash.update(piece);
        reader.consume(length);
    }
    Ok(())
}

/// Returns whether a file is a source file, a manifest, or an archive that may contain them.
fn affects_grade(file: &Path) -> bool {
    file.extension().is_some_and(|extension| extension == "rs" || extension == "toml")
        || archive::support_for(file) != archive::Support::NoArchive
}

/// Adds the source files, manifests and archives below `folder` to `files`. Hidden folders and
/// `target` are skipped.
fn collect_relevant_files(folder: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => return Ok(()),
        entries => entries?,
    };
    for entry in entries {
        let entry = entry?;
        let (path, kind) = (entry.path(), entry.file_type()?);
        let name = entry.file_name();
        // Symbolic links are not followed, because they could lead anywhere or form a cycle.
        if kind.is_dir() && name != "target" && !name.as_encoded_bytes().starts_with(b".") {
            collect_relevant_files(&path, files)?;
        } else if kind.is_file() && affects_grade(&path) {
            files.push(path);
        }
    }
    Ok(())
}
