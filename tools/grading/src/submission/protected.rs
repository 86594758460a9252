//! Finds changes to files that are not the student's. The changes are ignored, and reported so that
//! nobody is surprised.

use std::path::{Path, PathBuf};

use super::{Files, Manifest, walk};
use handout::{Handout, Lab, Scope};

/// The maximum number of files that are named individually.
const NAMED_MAX: usize = 20;
/// No protected file is this large, so a larger file must have been changed.
const FILE_BYTES_MAX: u64 = 4 << 20;
/// Files that would affect the build.
const BUILD_FILES: [&str; 4] =
    [".cargo/config.toml", ".cargo/config", "rust-toolchain", "build.rs"];

/// Ends the note on a lab that somebody wrote, but that is not graded.
pub(crate) const OURS_IS_USED: &str = "not graded, ours is used";

/// The file that Cargo itself may change in any build.
const BY_CARGO: &str = "Cargo.lock";

/// Returns a note for each ignored change.
pub(super) fn notes(
    root: &Path,
    labs: &[Lab],
    manifest: &Manifest,
    pristine: &Files,
    workspace: &Path,
) -> Vec<String> {
    let mut notes = edited(root, manifest, pristine, workspace);
    notes.extend(not_graded(root, labs, manifest, pristine));
    let places = labs.iter().map(|lab| Path::new(lab.folder()).join("build.rs"));
    for path in BUILD_FILES.iter().map(PathBuf::from).chain(places) {
        if !pristine.contains_key(&path) && root.join(&path).symlink_metadata().is_ok() {
            notes.push(format!("{}: has no say in the build, ignored", path.display()));
        }
    }
    notes
}

fn edited(root: &Path, manifest: &Manifest, pristine: &Files, workspace: &Path) -> Vec<String> {
    let changed = |path: &Path, ours: &[u8]| {
        let there = root.join(path).symlink_metadata().is_ok_and(|found| found.is_file());
        there
            && !walk::file(root, path, FILE_BYTES_MAX)
                .is_some_and(|theirs| is_same_text(&theirs, ours))
    };
    let mut paths: Vec<&Path> = pristine
        .iter()
        .filter(|(path, bytes)| {
            !manifest.is_students(path) && *path != Path::new(BY_CARGO) && changed(path, bytes)
        })
        .map(|(path, _)| path.as_path())
        .collect();
    // A handout differs from its source workspace, and those differences are not edits.
    for scope in scopes(root) {
        if !paths.is_empty() {
            let handout = handed_out(workspace, &scope);
            paths.retain(|path| handout.get(*path).is_none_or(|ours| changed(path, ours)));
        }
    }
    let mut notes: Vec<String> = paths
        .iter()
        .take(NAMED_MAX)
        .map(|path| format!("{}: edited, ignored: ours is used", path.display()))
        .collect();
    if paths.len() > NAMED_MAX {
        notes.push(format!("{} more protected files: edited, ignored", paths.len() - NAMED_MAX));
    }
    notes
}

/// Compares two texts, ignoring line endings and byte order marks, which editors and archivers
/// change.
fn is_same_text(theirs: &[u8], ours: &[u8]) -> bool {
    let plain =
        |bytes: &[u8]| plain_text::decode(bytes).map(|text| text.replace("\r\n", "\n")).ok();
    theirs == ours || plain(theirs).is_some_and(|theirs| Some(theirs) == plain(ours))
}

/// Returns the handouts that this submission may be based on. The starting part is ignored, because
/// it does not affect protected files.
fn scopes(root: &Path) -> impl Iterator<Item = Scope> {
    let lab = Lab::ALL.into_iter().rev().find(|lab| walk::is_folder(root, Path::new(lab.folder())));
    let kinds = |lab| {
        [Scope::new(lab, None), Some(Scope::blank(lab)), Scope::blank(lab).on_course_service()]
    };
    lab.into_iter().flat_map(kinds).flatten()
}

fn handed_out(workspace: &Path, scope: &Scope) -> Files {
    let Ok(handout) = Handout::new(workspace, scope) else { return Files::new() };
    handout.files().map(|(path, bytes)| (path.to_owned(), bytes.to_owned())).collect()
}

/// Labs that somebody wrote, but that are not graded: ours is used instead.
fn not_graded(root: &Path, labs: &[Lab], manifest: &Manifest, pristine: &Files) -> Vec<String> {
    let others = Lab::ALL.into_iter().filter(|lab| !labs.contains(lab));
    let changed = others.filter(|&lab| {
        let ours = pristine.iter().filter(|(path, _)| manifest.takes(lab, path));
        walk::is_folder(root, manifest.folder(lab))
            && ours.into_iter().any(|(path, ours)| {
                !walk::file(root, path, FILE_BYTES_MAX)
                    .is_some_and(|theirs| is_same_text(&theirs, ours))
            })
    });
    changed.map(|lab| format!("{}: {OURS_IS_USED}", manifest.folder(lab).display())).collect()
}
