//! Reads a handout of any release, in which a student may have worked.

use std::{fs, path::Path};

use super::at;
use crate::{
    Error, Files, HandoutScope, Lab, ORIGINAL_FILES_ARCHIVE, archive, lab_of_handout,
    recorded_scope, regex,
    workspace::{TASK_PAGE, read_all},
};

/// Where the releases c895a2b and 1494174 kept the original files. The first release kept none.
pub(super) const OLD_ARCHIVE: &str = "tests/teaching/given.tar.gz";

/// The folders that hold the provided code and pages in every release.
pub(super) const FRAMEWORK_FOLDERS: [&str; 4] = ["docs/src", "labgob", "labrpc", "tests"];

/// The files of a handout as they were handed out, and as they are now.
pub(super) struct StartedHandout {
    /// Empty if the handout has no archive. The archives of earlier releases lack the pages.
    pub(super) original: Files,
    pub(super) local: Files,
}

impl StartedHandout {
    /// Reads the files in `dir` that an update to the files `new` concerns.
    pub(super) fn read(dir: &Path, new: &Files) -> Result<Self, Error> {
        let (original, mut local) = (read_original_files(dir)?, Files::new());
        let folders = Lab::ALL.map(Lab::folder).into_iter().chain(FRAMEWORK_FOLDERS);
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
    let mut archives = [ORIGINAL_FILES_ARCHIVE, OLD_ARCHIVE].into_iter().map(|name| dir.join(name));
    let Some(path) = archives.find(|path| path.exists()) else { return Ok(Files::new()) };
    fs::read(&path).and_then(|packed| archive::unpack(&packed)).map_err(at(&path))
}

/// Returns the scope with which the handout in `dir` was made.
///
/// # Errors
/// Fails if the folder is not a handout.
pub fn scope_of_handout(dir: &Path) -> Result<HandoutScope, Error> {
    let original = read_original_files(dir)?;
    let read = |name: &str| {
        if original.is_empty() {
            fs::read(dir.join(name)).ok()
        } else {
            original.get(Path::new(name)).cloned()
        }
    };
    let scope = || {
        let (manifest, page) = (read("Cargo.toml")?, read(TASK_PAGE)?);
        if let Some(scope) = recorded_scope(&manifest) {
            return Some(scope);
        }
        // Released handouts of one lab record at most the lab, so their page must tell the rest.
        let page = String::from_utf8_lossy(&page);
        let find = |pattern| Some(regex(pattern).captures(&page)?.get(1)?.as_str());
        let lab = lab_of_handout(&manifest).or_else(|| Lab::named(find(r"# .*Lab (\w+)")?))?;
        // Only the page of a guided handout has a section for each part.
        if let Some(part) = find(r"(?m)^## Part (\w+)") {
            return HandoutScope::guided(lab, Some(part));
        }
        let blank = HandoutScope::blank(lab);
        Some(
            blank
                .with_plain_kvraft()
                .filter(|_| read("kvraft/src/rsm.rs").is_none())
                .unwrap_or(blank),
        )
    };
    scope().ok_or_else(|| Error::NotAHandout(dir.to_owned()))
}
