//! Reads a handout in which a student may have worked.

use std::{fs, path::Path};

use course::MY_TESTS_FOLDER;

use super::at;
use crate::{
    Error, Files, HandoutScope, Lab, ORIGINAL_FILES_ARCHIVE, archive, recorded_scope,
    workspace::read_all,
};

/// Provided code of the guided labs before release 8f9fa17e that no longer compiles, with its file.
/// The archive cannot show a lab's age, because each update replaces it.
const UNSUPPORTED_CODE: [(Lab, &str, &str); 3] = [
    (Lab::MAPREDUCE, "src/real_jobs/contents.rs", "plain_text::decode_part"),
    (Lab::RAFT, "src/node.rs", "persister.flushed()"),
    (Lab::SHARDKV, "src/machine.rs", "fn call(command: &Command) -> Option<(ClientId, Serial)>"),
];

/// The files of a handout as they were handed out, and as they are now.
pub(super) struct StartedHandout {
    pub(super) original: Files,
    pub(super) local: Files,
}

impl StartedHandout {
    /// Reads the files in `dir` that an update to the files `new` concerns.
    pub(super) fn read(dir: &Path, new: &Files) -> Result<Self, Error> {
        let (original, mut local) = (read_original_files(dir)?, Files::new());
        let folders = Lab::ALL.map(Lab::folder).into_iter().chain([MY_TESTS_FOLDER]);
        for path in folders.map(Into::into).chain(original.keys().chain(new.keys()).cloned()) {
            if !local.contains_key(&path) {
                read_all(dir, path.clone(), &mut local).map_err(at(&dir.join(path)))?;
            }
        }
        Ok(Self { original, local })
    }

    /// Returns whether the student has added, edited or deleted a file. A file that an interrupted
    /// update has already replaced does not count.
    pub(super) fn has_changed(&self, path: &Path, new: &Files) -> bool {
        [&self.original, new].iter().all(|ours| !is_same(ours.get(path), self.local.get(path)))
    }

    /// Returns whether the student has changed a source file of the crate in `folder`.
    pub(super) fn has_worked_in(&self, folder: &Path, new: &Files) -> bool {
        let sources = folder.join("src");
        self.local.keys().any(|path| path.starts_with(&sources) && self.has_changed(path, new))
    }

    /// Fails if a lab that an update would keep is too old to compile with today's libraries.
    pub(super) fn check_labs_are_supported(&self, new: &Files) -> Result<(), Error> {
        for (lab, file, code) in UNSUPPORTED_CODE {
            let folder = Path::new(lab.folder());
            let file = folder.join(file);
            let source = self.local.get(&file).map(|bytes| String::from_utf8_lossy(bytes));
            if source.is_some_and(|text| text.contains(code)) && self.has_worked_in(folder, new) {
                return Err(Error::LabTooOld { file, code });
            }
        }
        Ok(())
    }
}

/// Compares two versions of a file, but not their line endings, which git may have converted.
pub(super) fn is_same(one: Option<&Vec<u8>>, other: Option<&Vec<u8>>) -> bool {
    let is_kept = |byte: &&u8| **byte != b'\r';
    one == other
        || one
            .zip(other)
            .is_some_and(|(a, b)| a.iter().filter(is_kept).eq(b.iter().filter(is_kept)))
}

fn read_original_files(dir: &Path) -> Result<Files, Error> {
    let path = dir.join(ORIGINAL_FILES_ARCHIVE);
    if !path.exists() {
        return Err(Error::NotAHandout(dir.to_owned()));
    }
    fs::read(&path).and_then(|packed| archive::unpack(&packed)).map_err(at(&path))
}

/// Returns the scope with which the handout in `dir` was made.
///
/// # Errors
/// Fails if the folder is not a handout.
pub fn scope_of_handout(dir: &Path) -> Result<HandoutScope, Error> {
    let original = read_original_files(dir)?;
    let scope = original.get(Path::new("Cargo.toml")).and_then(|manifest| recorded_scope(manifest));
    scope.ok_or_else(|| Error::NotAHandout(dir.to_owned()))
}
