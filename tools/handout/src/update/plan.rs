//! Decides what an update does with each file.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use course::MY_TESTS_FOLDER;

use super::{
    merge,
    started::{StartedHandout, is_same},
};
use crate::{
    Error, Files, HandoutScope, Lab, POLICY_FILE, cargo_tests, chapters::IMAGES_FOLDER, editors,
    examples::MY_TESTS_MAIN_FILE, remove_examples, rules::HAND_IN_PAGE, white_box,
};

/// The files that are the student's once they have been edited, because no build depends on them.
const PERSONAL_FILES: [&str; 6] =
    [".gitattributes", ".gitignore", ".ignore", "README.md", "STRUCTURE.md", "rustfmt.toml"];

/// Adapts the new handout to what the started one keeps: the course's policy, and labs with another
/// design than today's reference. Returns notes for the student.
pub(super) fn adapt_new_files(
    new: &mut Files,
    started: &StartedHandout,
    scope: &HandoutScope,
) -> String {
    let policy = Path::new(POLICY_FILE);
    if started.original.contains_key(policy) && !new.contains_key(policy) {
        for path in [policy, Path::new(HAND_IN_PAGE)] {
            let bytes = started.original.get(path).or(started.local.get(path));
            new.extend(bytes.map(|bytes| (path.to_owned(), bytes.clone())));
        }
    }
    let mut notes = String::new();
    for lab in Lab::ALL.into_iter().filter(|lab| scope.contains(*lab)) {
        let (folder, before) = (Path::new(lab.folder()), new.clone());
        let sources = white_box::guided_handout_source_files(new, lab).unwrap_or_default();
        if started.has_worked_in(folder, new)
            && sources.iter().any(|path| !started.local.contains_key(path))
        {
            white_box::disable(new, lab);
            remove_examples(new, |_| true, |other| other == lab);
        }
        if *new != before {
            notes += &format!(
                "note: {} has other files than today's handout, so the extra tests of its internals are off\n",
                lab.folder()
            );
        }
    }
    notes
}

/// The changes that bring a handout up to date.
#[derive(Default)]
pub(super) struct Plan {
    /// The new content of each file that changes, or `None` if the file is removed.
    pub(super) changes: BTreeMap<PathBuf, Option<Vec<u8>>>,
    /// The changing files of which a copy must be saved first.
    pub(super) backups: BTreeSet<PathBuf>,
    /// The crates in which the student has worked. A crate's files only fit each other, so even those
    /// that the student has not edited stay.
    pub(super) kept: BTreeSet<&'static Path>,
}

impl Plan {
    pub(super) fn new(started: &StartedHandout, new: &Files) -> Result<Self, Error> {
        let crates = Lab::ALL.map(Lab::folder).into_iter().chain([MY_TESTS_FOLDER]).map(Path::new);
        let kept = crates.filter(|folder| started.has_worked_in(folder, new)).collect();
        let mut plan = Self { kept, ..Self::default() };
        for path in started.local.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
            plan.decide(path, started, new)?;
        }
        plan.changes.retain(|path, bytes| !is_same(bytes.as_ref(), started.local.get(path)));
        plan.backups.retain(|path| plan.changes.contains_key(path));
        Ok(plan)
    }

    /// Plans the change to one file.
    fn decide(&mut self, path: &Path, started: &StartedHandout, new: &Files) -> Result<(), Error> {
        let [original, local, ours] =
            [&started.original, &started.local, new].map(|files| files.get(path));
        if is_same(original, ours) && local.is_some() && ours.is_some() {
            return Ok(());
        }
        let is_edited = local.is_some() && started.has_changed(path, new);
        let is_in_kept_crate = self.kept.iter().any(|folder| path.starts_with(folder));
        let is_in_any = |folders: &[&str]| folders.iter().any(|folder| path.starts_with(folder));
        let is_in_lab = is_in_any(&Lab::ALL.map(Lab::folder));
        if local.is_some() && ours.is_some() && merge::is_cargo_file(path) {
            let merged = if is_in_kept_crate && is_in_lab {
                merge::extend_lab_manifest(path, started, new)?
            } else {
                merge::merge_cargo_file(path, started, new)?
            };
            self.changes.insert(path.into(), Some(merged));
            self.backups.extend(original.is_none().then(|| path.into()));
            return Ok(());
        }
        let is_students = if original.is_none() && ours.is_none() {
            true
        } else if editors::FILES.iter().any(|name| path == Path::new(name)) {
            // The student may have written such a file before we had one.
            is_edited
        } else if PERSONAL_FILES.iter().any(|name| path.ends_with(name)) {
            is_edited && original.is_some()
        } else if is_in_lab && path.ends_with(cargo_tests::FILE) {
            is_edited
        } else {
            is_in_lab && is_edited || is_in_kept_crate && !is_provided(path)
        };
        if !is_students {
            self.set(path, ours.cloned(), started);
        }
        Ok(())
    }

    /// Replaces or removes a file, with a backup unless it is known to be as it was handed out.
    /// Pictures get none, because they have no packed originals and would all look edited.
    fn set(&mut self, path: &Path, bytes: Option<Vec<u8>>, started: &StartedHandout) {
        let local = started.local.get(path).filter(|_| !path.starts_with(IMAGES_FOLDER));
        if local.is_some() && !is_same(local, started.original.get(path)) {
            self.backups.insert(path.into());
        }
        self.changes.insert(path.into(), bytes);
    }
}

/// Returns whether `path` belongs to the code that the course provides inside a student's crate.
fn is_provided(path: &Path) -> bool {
    let mut provided = Lab::ALL.iter().flat_map(|lab| lab.course_table_entry().provided_paths());
    path == Path::new(MY_TESTS_MAIN_FILE) || provided.any(|provided| path.starts_with(provided))
}
