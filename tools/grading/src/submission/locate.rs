//! Finds the code in a submission, which may be a workspace, a lab's folder, its `src`, or an
//! archive of one of those.

use std::path::{Path, PathBuf};

use anyhow::Result;
use handout::Lab;
use itertools::Itertools;

use super::{
    MANIFEST_BYTES_MAX, SEARCHED_ENTRIES_MAX,
    archive::{self, UnpackedArchive},
    walk,
};
use crate::student_files::source_folder;

/// How many levels of enclosing folders are searched for a workspace.
const WORKSPACE_SEARCH_DEPTH_MAX: usize = 3;
/// The maximum number of archives inside a submission that are unpacked to look for code.
const INNER_ARCHIVES_MAX: usize = 5;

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
pub(crate) fn unpack_inner_archive(dir: &Path) -> Result<Option<UnpackedArchive>> {
    if !find_workspaces(dir).is_empty() {
        return Ok(None);
    }
    let mut archives =
        walk::walk(dir, Path::new(""), SEARCHED_ENTRIES_MAX).unwrap_or_default().files;
    archives.retain(|(path, _)| {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        !name.starts_with("._")
            && path.components().count() <= WORKSPACE_SEARCH_DEPTH_MAX + 1
            && archive::support_for(&dir.join(path)) == archive::Support::Readable
    });
    if archives.len() > INNER_ARCHIVES_MAX {
        return Ok(None);
    }
    let mut unpacked: Vec<UnpackedArchive> =
        archives.iter().map(|(path, _)| archive::unpack(&dir.join(path))).try_collect()?;
    // If there is nothing else, keep an archive without code, so that the refusal describes it.
    if unpacked.len() > 1 || has_code(dir) {
        unpacked.retain(|folder| has_code(folder.path()));
    }
    Ok(unpacked.into_iter().exactly_one().ok())
}

fn has_code(dir: &Path) -> bool {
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
