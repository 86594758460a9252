//! Decides what an update does with each file.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use course::MY_TESTS_FOLDER;
use xtask::old_layouts::{self, OLD_MY_TESTS_FOLDER};

use super::{
    merge,
    started::{FRAMEWORK_FOLDERS, StartedHandout, is_same},
};
use crate::{
    Error, Files, HandoutScope, Lab, POLICY_FILE, cargo_tests, editors, examples, remove_examples,
    rules::HAND_IN_PAGE, white_box,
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
        plan.copy_old_tests(started);
        plan.unlink_withdrawn_examples(started, new);
        plan.replace_old_storage(started);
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
            // What the archive does not record can be recognised only by its place.
            let is_unrecorded = |folder: &str| {
                path.starts_with(folder)
                    && !started.original.keys().any(|it| it.starts_with(folder))
            };
            is_in_kept_crate || !FRAMEWORK_FOLDERS.into_iter().any(is_unrecorded)
        } else if editors::FILES.iter().any(|name| path == Path::new(name)) {
            // The student may have written such a file before we had one.
            is_edited
        } else if PERSONAL_FILES.iter().any(|name| path.ends_with(name)) {
            is_edited && original.is_some()
        } else if is_in_lab && path.ends_with(cargo_tests::FILE) {
            is_edited
        } else {
            is_in_lab && is_edited || is_in_kept_crate && !is_provided(path, started)
        };
        if !is_students {
            self.set(path, ours.cloned(), started);
        }
        Ok(())
    }

    /// Replaces or removes a file, with a backup unless it is known to be as it was handed out.
    fn set(&mut self, path: &Path, bytes: Option<Vec<u8>>, started: &StartedHandout) {
        let local = started.local.get(path);
        if local.is_some() && !is_same(local, started.original.get(path)) {
            self.backups.insert(path.into());
        }
        self.changes.insert(path.into(), bytes);
    }

    /// Copies the student's tests from their folder in the first release to today's. The old files
    /// stay, because an interrupted update needs them.
    fn copy_old_tests(&mut self, started: &StartedHandout) {
        let [from, to] =
            [OLD_MY_TESTS_FOLDER, MY_TESTS_FOLDER].map(|name| Path::new(name).join("src"));
        for (path, bytes) in started.local.iter().filter(|_| started.original.is_empty()) {
            if let Ok(name) = path.strip_prefix(&from) {
                self.changes.remove(path);
                self.changes.insert(to.join(name), Some(bytes.clone()));
                self.kept.insert(Path::new(MY_TESTS_FOLDER));
            }
        }
    }

    /// Takes the examples that today's handout lacks out of the student's list of tests, because they
    /// would not compile. For instance, older handouts of Raft had an example for MapReduce.
    fn unlink_withdrawn_examples(&mut self, started: &StartedHandout, new: &Files) {
        let file = |name: &str| Path::new(MY_TESTS_FOLDER).join(format!("src/{name}.rs"));
        let is_withdrawn = |name: &&str| {
            (started.original.is_empty() || started.original.contains_key(&file(name)))
                && !new.contains_key(&file(name))
        };
        let (list, withdrawn): (_, Vec<_>) =
            (file("lib"), examples::module_names().filter(is_withdrawn).collect());
        let text = self.changes.get(&list).map_or(started.local.get(&list), Option::as_ref);
        if let Some(text) = text.filter(|_| !withdrawn.is_empty()) {
            self.set(&list, Some(examples::without_modules(text, &withdrawn)), started);
        }
    }

    /// Replaces the storage that older handouts provided inside `raft` with re-exports of
    /// `raft-storage`, as grading does. The student's files then compile unchanged.
    fn replace_old_storage(&mut self, started: &StartedHandout) {
        let (raft, src) =
            (Path::new(Lab::RAFT.folder()), Path::new(Lab::RAFT.folder()).join("src"));
        if !self.kept.contains(raft)
            || started.original.contains_key(Path::new("support/raft-storage/Cargo.toml"))
        {
            return;
        }
        let is_provided = |path: &Path| {
            old_layouts::FILES_PROVIDED_IN_SRC.iter().any(|name| path.starts_with(src.join(name)))
        };
        let own =
            started.local.iter().filter(|(path, _)| path.starts_with(&src) && !is_provided(path));
        let in_src = old_layouts::is_from_oldest_handout(own.map(|(_, bytes)| &**bytes));
        for path in started.local.keys().filter(|path| in_src && is_provided(path)) {
            self.set(path, None, started);
        }
        for (name, text) in old_layouts::storage_re_export_files(in_src) {
            if name.starts_with("src") == in_src
                && (in_src || started.local.contains_key(&raft.join(&name)))
            {
                self.set(&raft.join(name), Some(text.into()), started);
            }
        }
    }
}

/// Returns whether `path` belongs to provided code that the student's lab already has at that place.
fn is_provided(path: &Path, started: &StartedHandout) -> bool {
    let mut provided = Lab::ALL.iter().flat_map(|lab| lab.course_table_entry().provided_paths());
    provided.any(|provided| {
        path.starts_with(&provided)
            && started.local.keys().any(|local| local.starts_with(&provided))
    })
}
