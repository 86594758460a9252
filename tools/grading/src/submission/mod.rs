//! Reads a submission, decides which files count, and writes notes about the others.
//!
//! Nothing in a submission is trusted. Symbolic links are not followed, files outside the students'
//! folders are read only for comparison, and the amount read is limited to what a student would
//! write.

pub(super) mod archive;
mod dependencies;
mod protected;
mod walk;

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use super::manifest::{Limits, Manifest};
use handout::Lab;
use itertools::Itertools;
pub(super) use protected::OURS_IS_USED;
pub(super) use walk::file as file_in;

/// File contents by path, relative to the workspace.
pub(super) type Files = BTreeMap<PathBuf, Vec<u8>>;

/// How many levels of enclosing folders are searched for a workspace. `FOLDERS_MAX` limits the
/// number of folders per level.
const WRAPPED_MAX: usize = 3;
const FOLDERS_MAX: usize = 1000;
const MANIFEST_BYTES_MAX: u64 = 1 << 20;

/// The parts of a submission that count for grading.
#[derive(Debug)]
pub(super) struct Submission {
    /// The root of the workspace within the submission.
    root: PathBuf,
    /// The labs whose folders are there.
    pub(super) present: Vec<Lab>,
    /// The files that count.
    pub(super) files: Files,
    /// Files and folders that would count, or might, if they could be read.
    pub(super) closed: Vec<PathBuf>,
    /// Files and folders for which the course's version is always used.
    pub(super) given: Vec<PathBuf>,
    /// Notes for the report.
    pub(super) notes: Vec<String>,
}

impl Submission {
    /// Finds the workspace in `dir`, and the labs that it contains.
    pub(super) fn find(dir: &Path, manifest: &Manifest) -> Self {
        // If there are several workspaces, we cannot tell which is meant, so none is graded.
        let workspaces = workspaces(dir, manifest);
        let root = if let [only] = workspaces.as_slice() { only.clone() } else { dir.to_owned() };
        let inner = root.strip_prefix(dir).ok().filter(|inner| !inner.as_os_str().is_empty());
        let note = inner.map(|inner| {
            format!("the workspace is the folder {} of the submission", inner.display())
        });
        Self {
            present: present(&root, manifest),
            root,
            files: Files::new(),
            closed: Vec::new(),
            given: Vec::new(),
            notes: note.into_iter().collect(),
        }
    }

    /// Reads the files that count for `labs`. `pristine` holds the original workspace's files, and
    /// `workspace` is its folder.
    ///
    /// # Errors
    /// Returns a message for the student that says why the submission cannot be graded.
    pub(super) fn take(
        &mut self,
        labs: &[Lab],
        manifest: &Manifest,
        pristine: &Files,
        workspace: &Path,
    ) -> Result<(), String> {
        let asked = if labs.is_empty() { &Lab::ALL } else { labs };
        let labs: Vec<Lab> =
            labs.iter().copied().filter(|lab| self.present.contains(lab)).collect();
        if labs.is_empty() {
            let there = walk::walk(&self.root, Path::new(""), FOLDERS_MAX).unwrap_or_default();
            self.closed = there.closed;
            return Err(self.nothing_there(asked, manifest));
        }
        for &lab in &labs {
            self.take_folder(lab, manifest)?;
        }
        let mut crates = Vec::new();
        for &lab in &labs {
            let theirs = walk::file(
                &self.root.join(lab.folder()),
                Path::new("Cargo.toml"),
                MANIFEST_BYTES_MAX,
            );
            crates.extend(dependencies::check(lab, theirs.as_deref(), &self.files, pristine)?);
        }
        let mut protected = protected::notes(&self.root, &labs, manifest, pristine, workspace);
        // A note about added crates replaces the less specific note that the manifest was edited.
        let is_said = |file: &str| crates.iter().any(|said| said.starts_with(file));
        protected
            .retain(|note| !note.split_once(": edited").is_some_and(|(file, _)| is_said(file)));
        self.notes.extend(crates.into_iter().chain(protected));
        Ok(())
    }

    /// Explains why none of the labs to be graded were found.
    fn nothing_there(&self, asked: &[Lab], manifest: &Manifest) -> String {
        let wanted = asked.iter().map(|&lab| manifest.folder(lab).display()).join(", ");
        let folders = walk::folders(&self.root).unwrap_or_default();
        let names: Vec<&str> =
            folders.iter().filter_map(|path| path.file_name()?.to_str()).collect();
        let nearly = asked.iter().map(|lab| lab.folder()).find_map(|folder| {
            let name = names.iter().find(|name| name.eq_ignore_ascii_case(folder))?;
            Some(match *name == folder {
                true => format!("there is no src in {folder}"),
                false => format!("{name} is written {folder}"),
            })
        });
        let several = workspaces(&self.root, manifest);
        let several =
            several.iter().filter_map(|path| path.strip_prefix(&self.root).ok()?.to_str());
        let several: Vec<&str> = several.collect();
        let found = if let Some(nearly) = nearly {
            nearly
        } else if several.len() > 1 {
            format!("several of its folders have labs, hand in one of them: {}", several.join(", "))
        } else if walk::has_rust_files(&self.root) {
            "there are Rust files outside of any lab's folder".to_owned()
        } else if let Some(archives) = archives(&self.root) {
            archives
        } else if names.is_empty() {
            "it has no folders".to_owned()
        } else {
            format!("its folders are: {}", names[..names.len().min(10)].join(", "))
        };
        let one_of = if asked.len() == 1 { "" } else { "at least one of " };
        format!(
            "the submission has none of the folders that are to be graded; {found}. Hand in the workspace with {one_of}{wanted}"
        )
    }

    fn take_folder(&mut self, lab: Lab, manifest: &Manifest) -> Result<(), String> {
        let folder = manifest.folder(lab);
        let limits = &manifest.limits;
        let walk = walk::walk(&self.root, folder, limits.files * 4)
            .map_err(|error| format!("{}: {error}", folder.display()))?;
        for link in &walk.links {
            self.notes.push(format!("{}: a link, not followed", link.display()));
        }
        let counts = |path: &&PathBuf| manifest.takes(lab, path) || self.root.join(path).is_dir();
        self.closed.extend(walk.closed.iter().filter(counts).cloned());
        for closed in &walk.closed {
            self.notes.push(format!(
                "{}: not taken, there is no permission to read it",
                closed.display()
            ));
        }
        let is_older =
            !fs::read(self.root.join(folder).join("lib.rs")).is_ok_and(|text| names_given(&text));
        let (given, own): (Vec<_>, Vec<_>) =
            walk.files.into_iter().partition(|(path, _)| is_older && manifest.is_given(lab, path));
        self.given.extend(given.into_iter().filter_map(|(path, _)| {
            let name = path.strip_prefix(folder).ok()?.components().next()?;
            Some(folder.join(name))
        }));
        self.given.dedup();
        let (taken, others): (Vec<_>, Vec<_>) =
            own.into_iter().partition(|(path, _)| manifest.takes(lab, path));
        if let Some((path, _)) = others.first() {
            let more = match others.len() - 1 {
                0 => String::new(),
                more => format!(" and {more} more"),
            };
            self.notes.push(format!("{}{more}: not taken, only Rust files are", path.display()));
        }
        if taken.is_empty() {
            return Err(format!("{} has no Rust files", folder.display()));
        }
        check_size(&taken, walk.cut_off, folder, manifest)?;
        let is_there = |name: &str| taken.iter().any(|(path, _)| *path == folder.join(name));
        // Accept the submission even if the student copied the folder `src` into `src`.
        let doubled = folder.join("src");
        let is_doubled = !is_there("lib.rs") && is_there("src/lib.rs");
        if !is_doubled && !is_there("lib.rs") {
            return Err(format!(
                "{} has no lib.rs, where the tests look for the solution",
                folder.display()
            ));
        }
        if is_doubled {
            self.notes.push(format!("{} was taken for {}", doubled.display(), folder.display()));
        }
        for (path, _) in taken {
            let bytes = fs::read(self.root.join(&path))
                .map_err(|error| format!("{}: {error}", path.display()))?;
            let place = path
                .strip_prefix(&doubled)
                .ok()
                .filter(|_| is_doubled)
                .map(|inner| folder.join(inner));
            self.files.insert(place.unwrap_or(path), bytes);
        }
        Ok(())
    }
}

/// Returns whether a crate takes the provided files from a separate folder. Older handouts had them
/// among the student's files.
pub(super) fn names_given(lib: &[u8]) -> bool {
    String::from_utf8_lossy(lib).contains("../given/")
}

/// Explains why archives among the files were not used. A single supported archive would have been
/// unpacked.
fn archives(root: &Path) -> Option<String> {
    let found = walk::walk(root, Path::new(""), FOLDERS_MAX).ok()?;
    let names = found.files.iter().filter_map(|(path, _)| path.file_name()?.to_str());
    let (known, foreign): (Vec<&str>, Vec<&str>) = names
        .filter(|name| archive::any_stem(name).is_some())
        .partition(|name| archive::stem(name).is_some());
    match (known.as_slice(), foreign.as_slice()) {
        ([], []) => None,
        ([], [name, ..]) => {
            Some(format!("{name} cannot be unpacked here, hand in a zip or tar.gz archive"))
        }
        _ => Some(format!("there are several archives, hand in one of them: {}", known.join(", "))),
    }
}

fn check_size(
    taken: &[(PathBuf, u64)],
    cut_off: bool,
    folder: &Path,
    manifest: &Manifest,
) -> Result<(), String> {
    let (Limits { files, file_kb, total_kb }, folder) = (&manifest.limits, folder.display());
    if cut_off || taken.len() > *files {
        return Err(format!("{folder} has more than {files} files; hand in your own sources only"));
    }
    if let Some((path, bytes)) = taken.iter().find(|(_, bytes)| *bytes > file_kb << 10) {
        return Err(format!(
            "{} has {} KB; a source file may have {file_kb} KB",
            path.display(),
            bytes >> 10
        ));
    }
    let total = taken.iter().map(|(_, bytes)| bytes >> 10).sum::<u64>();
    if total > *total_kb {
        return Err(format!(
            "{folder} has {total} KB; all sources together may have {total_kb} KB"
        ));
    }
    Ok(())
}

/// Returns the least deeply nested folders that contain labs. Students and archives often wrap the
/// workspace in other folders.
fn workspaces(dir: &Path, manifest: &Manifest) -> Vec<PathBuf> {
    let mut level = vec![dir.to_owned()];
    for _ in 0..=WRAPPED_MAX {
        let (with_labs, others): (Vec<_>, Vec<_>) =
            level.into_iter().partition(|folder| !present(folder, manifest).is_empty());
        if !with_labs.is_empty() {
            return with_labs;
        }
        // Skip folders that cannot be read.
        let below = others.iter().flat_map(|folder| walk::folders(folder).unwrap_or_default());
        level = below.take(FOLDERS_MAX).collect();
    }
    Vec::new()
}

/// The archive in a folder that has no labs itself, if there is just one.
pub(super) fn packed(dir: &Path, manifest: &Manifest) -> Option<PathBuf> {
    if !workspaces(dir, manifest).is_empty() {
        return None;
    }
    let found = walk::walk(dir, Path::new(""), FOLDERS_MAX).ok()?;
    let is_archive = |path: &&PathBuf| {
        path.file_name().is_some_and(|name| archive::stem(&name.to_string_lossy()).is_some())
    };
    let only = found.files.iter().map(|(path, _)| path).filter(is_archive).exactly_one().ok()?;
    (only.components().count() <= WRAPPED_MAX + 1).then(|| dir.join(only))
}

fn present(root: &Path, manifest: &Manifest) -> Vec<Lab> {
    Lab::ALL.into_iter().filter(|&lab| walk::is_folder(root, manifest.folder(lab))).collect()
}

#[cfg(test)]
mod tests;
