//! Finds changes to files that are not the student's. The changes are ignored, and reported so that
//! nobody is surprised.

use std::path::{Path, PathBuf};

use handout::{Handout, HandoutScope, Lab};
use itertools::Itertools;

use super::{Files, ReplacedLab, Submission, labs_present_in, walk};
use crate::student_files::StudentFileRules;

/// The maximum number of files that are named individually.
const LISTED_FILES_MAX: usize = 20;
/// The size limit for comparing a submitted file with ours. None of our files is this large, so a
/// larger file must have been changed.
const FILE_BYTES_MAX: u64 = 4 << 20;
/// Files that would affect the build.
const BUILD_FILES: [&str; 4] =
    [".cargo/config.toml", ".cargo/config", "rust-toolchain", "build.rs"];

/// The file that Cargo itself may change in any build.
const LOCK_FILE: &str = "Cargo.lock";

impl Submission {
    /// Returns a note for each change by the student that grading ignores, such as an edit to a
    /// provided file.
    pub(super) fn ignored_change_notes(
        &self,
        labs: &[Lab],
        rules: &StudentFileRules,
        pristine: &Files,
        workspace: &Path,
    ) -> Vec<String> {
        let mut notes = self.edited_file_notes(rules, pristine, workspace);
        if self.course_labs.is_none() {
            let changed = self.changed_ungraded_labs(labs, rules, pristine);
            notes.extend(
                changed.into_iter().map(|lab| ReplacedLab { lab, is_missing: false }.note()),
            );
        }
        let scripts = labs.iter().map(|lab| Path::new(lab.folder()).join("build.rs"));
        for path in BUILD_FILES.iter().map(PathBuf::from).chain(scripts) {
            if !pristine.contains_key(&path) && self.root.join(&path).symlink_metadata().is_ok() {
                notes.push(format!(
                    "{}: ignored, because it would change the build",
                    path.display()
                ));
            }
        }
        notes
    }

    /// Returns a note for each file that the course provides and the student has edited.
    fn edited_file_notes(
        &self,
        rules: &StudentFileRules,
        pristine: &Files,
        workspace: &Path,
    ) -> Vec<String> {
        // If the root is a lab's folder, its `Cargo.toml` is not an edit of the workspace's.
        let is_workspace = !labs_present_in(&self.root).is_empty();
        let is_edited = |path: &Path, ours: &[u8]| {
            let submitted = self.submitted_path(path);
            (is_workspace || submitted != path)
                && self.root.join(submitted).symlink_metadata().is_ok_and(|found| found.is_file())
                && !self.has_file_with_text(path, ours)
        };
        let mut paths: Vec<&Path> = pristine
            .iter()
            .filter(|(path, bytes)| {
                !rules.is_student_file(path)
                    && *path != Path::new(LOCK_FILE)
                    && is_edited(path, bytes)
            })
            .map(|(path, _)| path.as_path())
            .collect();
        // A handout differs from the workspace that it was made from, and those differences are not
        // edits. If the submission does not record its kind, all kinds are tried.
        let manifest = walk::read_regular_file(&self.root, "Cargo.toml".as_ref(), FILE_BYTES_MAX);
        let recorded = || handout::recorded_scope(manifest.as_deref()?);
        let scopes = |lab: Lab| match (recorded(), &self.course_labs) {
            (Some(scope), _) => vec![scope],
            (None, Some(_)) => vec![HandoutScope::course(lab.edition())],
            (None, None) => HandoutScope::all_kinds(lab).collect(),
        };
        for scope in self.main_lab().into_iter().flat_map(scopes) {
            if !paths.is_empty() {
                let handout = handout_files_or_empty(Handout::new(workspace, &scope));
                paths.retain(|path| handout.get(*path).is_none_or(|ours| is_edited(path, ours)));
            }
        }
        let mut notes: Vec<String> = paths
            .iter()
            .take(LISTED_FILES_MAX)
            .map(|path| format!("{}: edited, but the original is used", path.display()))
            .collect();
        if paths.len() > LISTED_FILES_MAX {
            let more = paths.len() - LISTED_FILES_MAX;
            notes.push(format!("{more} more files: edited, but the original is used"));
        }
        notes
    }

    /// Returns the labs that `built` build on, and for which the submission lacks the sources or has
    /// its own, unused ones.
    pub(super) fn find_replaced_labs(
        &self,
        built: &[Lab],
        rules: &StudentFileRules,
        pristine: &Files,
    ) -> Vec<ReplacedLab> {
        let has = |all: &[Lab], lab: Lab| all.iter().any(|one| one.folder() == lab.folder());
        let changed = self.changed_ungraded_labs(built, rules, pristine);
        let earlier = built.iter().flat_map(|lab| lab.prerequisites()).unique();
        earlier
            .map(|lab| ReplacedLab { lab, is_missing: !has(&self.present, lab) })
            .filter(|one| one.is_missing || has(&changed, one.lab))
            .collect()
    }

    /// Returns the labs that differ from our solution but are not among `labs`.
    fn changed_ungraded_labs(
        &self,
        labs: &[Lab],
        rules: &StudentFileRules,
        pristine: &Files,
    ) -> Vec<Lab> {
        let is_graded = |lab: &Lab| labs.iter().any(|graded| graded.folder() == lab.folder());
        let others = self.present.iter().copied().filter(|lab| !is_graded(lab));
        let is_ours = |&lab: &Lab| {
            let mut ours = pristine.clone();
            ours.retain(|path, _| rules.may_be_student_work(lab, path));
            ours.iter().all(|(path, ours)| self.has_file_with_text(path, ours))
        };
        others.unique_by(|lab| lab.folder()).filter(|lab| !is_ours(lab)).collect()
    }

    /// Returns whether the submission has this file with this text. Line endings and byte order
    /// marks are ignored, because editors and archivers change them.
    fn has_file_with_text(&self, path: &Path, ours: &[u8]) -> bool {
        let normalized =
            |bytes: &[u8]| plain_text::decode(bytes).map(|text| text.replace("\r\n", "\n")).ok();
        walk::read_regular_file(&self.root, &self.submitted_path(path), FILE_BYTES_MAX).is_some_and(
            |theirs| {
                theirs == ours
                    || normalized(&theirs).is_some_and(|text| Some(text) == normalized(ours))
            },
        )
    }
}

fn handout_files_or_empty(handout: Result<Handout, handout::Error>) -> Files {
    let files = handout.iter().flat_map(Handout::files);
    files.map(|(path, bytes)| (path.to_owned(), bytes.to_owned())).collect()
}
