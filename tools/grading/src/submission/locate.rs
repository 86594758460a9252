//! Finds the code in a submission, which may be a workspace, a lab's folder, its `src`, or an
//! archive of one of those.

use std::{
    collections::HashSet,
    path::{Path, PathBuf},
};

use anyhow::{Result, ensure};
use handout::Lab;
use itertools::Itertools;
use sha2::{Digest, Sha256};
use xtask::earlier_results::HAND_IN_FOLDER;

use super::{
    MANIFEST_BYTES_MAX, SEARCHED_ENTRIES_MAX,
    archive::{self, Support, UnpackedArchive},
    walk, with_unix_encoding,
};
use crate::student_files::source_folder;

/// How many levels of enclosing folders are searched for a workspace.
const WORKSPACE_SEARCH_DEPTH_MAX: usize = 3;
/// The maximum number of archives inside a submission that are unpacked to look for code.
const INNER_ARCHIVES_MAX: usize = 5;
/// The size limit of a source file that is compared with those in an archive.
const SOURCE_BYTES_MAX: u64 = 4 << 20;
/// The folders of a workspace in which our tools and tests keep archives.
const FOLDERS_WITH_OUR_ARCHIVES: [&str; 5] =
    [HAND_IN_FOLDER, "before-update", "target", "tests", "tools"];

/// A folder with a `lib.rs` that is not where a workspace has it.
#[derive(Debug)]
pub(super) struct LooseSources {
    /// The folder, relative to the root of the search.
    pub(super) folder: PathBuf,
    /// The lab that the crate's folder or package is named after.
    pub(super) lab: Option<Lab>,
}

impl LooseSources {
    /// Returns the folder that contains the crate's manifest, if there is a manifest.
    pub(super) fn crate_folder(&self) -> &Path {
        self.folder.parent().filter(|_| self.folder.ends_with("src")).unwrap_or(&self.folder)
    }

    fn new(root: &Path, folder: &Path) -> Self {
        let sources = Self { folder: folder.to_owned(), lab: None };
        let place = root.join(sources.crate_folder());
        let named = |name: &str| {
            Lab::ALL.into_iter().find(|lab| lab.solution_crate_name().eq_ignore_ascii_case(name))
        };
        let by_package = || {
            let bytes =
                walk::read_regular_file(&place, Path::new("Cargo.toml"), MANIFEST_BYTES_MAX)?;
            let manifest: toml::Table = plain_text::decode(&bytes).ok()?.parse().ok()?;
            named(manifest.get("package")?.get("name")?.as_str()?)
        };
        let lab = place.file_name().and_then(|name| named(name.to_str()?)).or_else(by_package);
        Self { lab, ..sources }
    }
}

/// Returns the sources below `root` that may belong to a lab which is not in its usual folder.
pub(super) fn find_loose_sources(root: &Path) -> Vec<LooseSources> {
    if is_handout(root) {
        return Vec::new();
    }
    let is_searched = |folder: &PathBuf| {
        let name = folder.file_name().unwrap_or_default().to_string_lossy();
        !name.starts_with('.') && !["target", "tests"].contains(&&*name)
    };
    let (mut found, mut level) = (Vec::new(), vec![root.to_owned()]);
    // A lab's sources are two levels below its workspace.
    for _ in 0..=WORKSPACE_SEARCH_DEPTH_MAX + 2 {
        let libraries = level.iter().filter(|folder| folder.join("lib.rs").is_file());
        let libraries = libraries.filter_map(|folder| folder.strip_prefix(root).ok());
        found.extend(libraries.map(|folder| LooseSources::new(root, folder)));
        let below = level.iter().flat_map(|folder| walk::folders(folder).unwrap_or_default());
        level = below.filter(is_searched).take(SEARCHED_ENTRIES_MAX).collect();
    }
    let present = labs_present_in(root);
    if !present.is_empty() {
        // In a workspace, a crate further down is probably a backup.
        found.retain(|one| {
            one.crate_folder().components().count() == 1
                && one.lab.is_some_and(|lab| !present.contains(&lab))
        });
    }
    found
}

/// Unpacks the archive in `dir` that contains the student's code. Returns `None` if `dir` has a
/// workspace itself, or if there is not exactly one such archive.
///
/// # Errors
/// Fails with a message for the student if an archive cannot be unpacked, or if `dir` has sources
/// and an archive with other sources, because either may be the newer ones.
pub(crate) fn unpack_inner_archive(dir: &Path) -> Result<Option<UnpackedArchive>> {
    let has_sources = has_code(dir);
    if has_sources {
        reject_archives_with_other_sources(dir)?;
    }
    if !find_workspaces(dir).is_empty() {
        return Ok(None);
    }
    let archives = find_archives(dir, Support::Readable);
    if archives.len() > INNER_ARCHIVES_MAX {
        return Ok(None);
    }
    let mut unpacked: Vec<UnpackedArchive> =
        archives.iter().map(|path| archive::unpack(&dir.join(path))).try_collect()?;
    // If there is nothing else, keep an archive without code, so that the refusal describes it.
    if unpacked.len() > 1 || has_sources {
        unpacked.retain(|folder| has_code(folder.path()));
    }
    let only = unpacked.into_iter().exactly_one().ok();
    let mut notes = unopened_archive_notes(dir);
    // Moodle puts all files of a hand-in into one folder, where a loose file may be the newer one.
    let files = walk::walk(dir, Path::new(""), SEARCHED_ENTRIES_MAX).unwrap_or_default().files;
    let sources = files.iter().map(|(path, _)| path.to_string_lossy()).filter(|name| {
        !has_sources && name.to_lowercase().ends_with(".rs") && !name.contains("._")
    });
    notes.extend(sources.map(|name| format!("{name}: ignored, because it is outside the archive")));
    Ok(only.map(|one| UnpackedArchive { unopened_neighbours: notes, ..one }))
}

/// Returns a note for each archive in `dir` that cannot be opened. It may be unrelated, such as a
/// large archive of logs, so it does not keep the code beside it from being graded.
pub(super) fn unopened_archive_notes(dir: &Path) -> Vec<String> {
    let unsupported = find_archives_beside_sources(dir, Support::Unreadable).into_iter();
    let unsupported =
        unsupported.map(|path| (path, "only zip and tar archives can be opened".to_owned()));
    let failed =
        find_archives_beside_sources(dir, Support::Readable).into_iter().filter_map(|path| {
            let error = archive::unpack(&dir.join(&path)).err()?;
            Some((path, format!("it cannot be opened ({error:#})")))
        });
    let note =
        |(path, why): (PathBuf, String)| format!("{}: ignored, because {why}", path.display());
    unsupported.chain(failed).map(note).collect()
}

/// Returns the archives in `dir`, relative to it and with the least deeply nested ones first.
fn find_archives(dir: &Path, support: Support) -> Vec<PathBuf> {
    let files = walk::walk(dir, Path::new(""), SEARCHED_ENTRIES_MAX).unwrap_or_default().files;
    let archives = files.into_iter().map(|(path, _)| path).filter(|path| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        !name.starts_with("._")
            && path.components().count() <= WORKSPACE_SEARCH_DEPTH_MAX + 1
            && archive::support_for(&dir.join(path)) == support
    });
    archives.sorted_by_key(|path| path.components().count()).collect()
}

/// Returns the first archives in `dir` that may be meant to replace its sources. Those that our
/// tools have put into a workspace are not, and neither are those in our own workspace.
fn find_archives_beside_sources(dir: &Path, support: Support) -> Vec<PathBuf> {
    let own = handout::find_workspace_root().and_then(|root| root.canonicalize().ok());
    if own.is_some() && own == dir.canonicalize().ok() {
        return Vec::new();
    }
    let workspaces = find_workspaces(dir);
    let is_left_over = |path: &PathBuf| {
        let is_in = |name| workspaces.iter().any(|one| dir.join(path).starts_with(one.join(name)));
        FOLDERS_WITH_OUR_ARCHIVES.into_iter().any(is_in)
            || path.iter().any(|name| name.as_encoded_bytes().starts_with(b"."))
    };
    let archives = find_archives(dir, support).into_iter();
    archives.filter(|path| !is_left_over(path)).take(INNER_ARCHIVES_MAX).collect()
}

/// Fails if an archive in `dir` has a source file that `dir` lacks.
fn reject_archives_with_other_sources(dir: &Path) -> Result<()> {
    for path in find_archives_beside_sources(dir, Support::Readable) {
        let Ok(inner) = archive::unpack(&dir.join(&path)) else { continue };
        ensure!(
            source_hashes(inner.path()).is_subset(&source_hashes(dir)),
            "there are sources and also an archive that contains other sources, so hand in only \
             one of them: {}",
            path.display()
        );
    }
    Ok(())
}

/// Returns a hash of each Rust file of the labs in `dir`. Line endings do not matter, because `lab
/// hand-in` converts them.
fn source_hashes(dir: &Path) -> HashSet<Vec<u8>> {
    let mut folders = find_loose_sources(dir).iter().map(|one| dir.join(&one.folder)).collect_vec();
    for root in find_workspaces(dir) {
        folders.extend(labs_present_in(&root).into_iter().map(|lab| root.join(source_folder(lab))));
    }
    let mut hashes = HashSet::new();
    for folder in folders.iter().unique() {
        let found = walk::walk(folder, Path::new(""), SEARCHED_ENTRIES_MAX).unwrap_or_default();
        let sources =
            found.files.iter().filter(|(path, _)| path.extension() == Some("rs".as_ref()));
        let texts =
            sources.filter_map(|(path, _)| walk::read_regular_file(folder, path, SOURCE_BYTES_MAX));
        hashes.extend(texts.map(|text| Sha256::digest(with_unix_encoding(text)).to_vec()));
    }
    hashes
}

/// Returns whether `dir` has sources, apart from those in archives.
pub(super) fn has_code(dir: &Path) -> bool {
    !find_workspaces(dir).is_empty() || !find_loose_sources(dir).is_empty()
}

/// Returns whether a folder is a whole handout, possibly with its lab deleted. Searching below it
/// would find one of our own crates, and mistake it for the student's solution.
fn is_handout(folder: &Path) -> bool {
    folder.join("labrpc/Cargo.toml").is_file()
}

/// Returns the least deeply nested folders that contain labs. Students and archives often wrap the
/// workspace in other folders.
pub(super) fn find_workspaces(dir: &Path) -> Vec<PathBuf> {
    let is_workspace = |folder: &PathBuf| !labs_present_in(folder).is_empty() || is_handout(folder);
    let mut level = vec![dir.to_owned()];
    for _ in 0..=WORKSPACE_SEARCH_DEPTH_MAX {
        let (found, others): (Vec<_>, Vec<_>) = level.into_iter().partition(is_workspace);
        if !found.is_empty() {
            return found;
        }
        // Skip folders that cannot be read.
        let below = others.iter().flat_map(|folder| walk::folders(folder).unwrap_or_default());
        level = below.take(SEARCHED_ENTRIES_MAX).collect();
    }
    Vec::new()
}

/// Returns the labs whose `src` folder exists below `root`.
pub(super) fn labs_present_in(root: &Path) -> Vec<Lab> {
    Lab::ALL.into_iter().filter(|&lab| walk::is_folder(root, &source_folder(lab))).collect()
}
