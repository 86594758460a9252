//! Reads a submission, decides which files count, and writes notes about the others.
//!
//! Nothing in a submission is trusted. Symbolic links are not followed, files outside the students'
//! folders are read only for comparison, and the amount read is limited to what a student would
//! write.

pub(super) mod archive;
pub(super) mod course;
mod dependencies;
mod letter_case;
mod locate;
mod protected;
mod replaced;
mod walk;

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Result, anyhow, bail};
pub(super) use dependencies::{BuildRisk, explain_failed_build};
pub(super) use handout::Files;
use handout::{HandoutScope, Lab};
use itertools::Itertools;
pub(super) use locate::unpack_inner_archive;
use locate::{LooseSources, find_loose_sources, find_workspaces, labs_present_in};
pub(super) use replaced::{ReplacedLab, blame_replaced_labs, explain_replaced_labs};
use run_protocol::course::Edition;
pub(super) use walk::read_regular_file as file_in;

use super::{
    student_files::{Limits, StudentFileRules, source_folder},
    tokens::{ScanErrorCause, tokenize},
};

/// The maximum number of folders per level that are searched for a workspace. It also limits the
/// number of entries in other searches of a submission.
const SEARCHED_ENTRIES_MAX: usize = 1000;
const MANIFEST_BYTES_MAX: u64 = 1 << 20;

/// The parts of a submission that count for grading.
#[derive(Debug)]
pub(super) struct Submission {
    /// The root of the workspace within the submission.
    root: PathBuf,
    /// The labs whose folders the submission contains.
    pub(super) present: Vec<Lab>,
    /// The labs that are offered for grading, if the submission comes from a workspace for a whole
    /// course.
    pub(super) course_labs: Option<Vec<Lab>>,
    /// The sources that are not in a lab's usual folder.
    loose: Vec<LooseSources>,
    /// Whether the sources to grade have been found and read.
    pub(super) has_sources: bool,
    /// The files that are built.
    pub(super) files: Files,
    /// Files and folders that cannot be read, but that would or might be graded otherwise.
    pub(super) unreadable: Vec<PathBuf>,
    /// Files and folders for which the course's version is always used.
    pub(super) given: Vec<PathBuf>,
    /// The reasons why the files may not compile with our manifests.
    pub(super) build_risks: Vec<BuildRisk>,
    /// The earlier labs for which our solution takes the place of the student's.
    pub(super) replaced_labs: Vec<ReplacedLab>,
    /// A note for each archive beside the sources that cannot be opened.
    pub(super) unopened_archives: Vec<String>,
    /// Notes for the report.
    pub(super) notes: Vec<String>,
}

impl Submission {
    /// Finds the workspace in `dir`, and the labs that it contains.
    pub(super) fn find(dir: &Path) -> Self {
        // If there are several workspaces, we cannot tell which is meant, so none is graded.
        let workspaces = find_workspaces(dir);
        let root = if let [only] = workspaces.as_slice() { only.clone() } else { dir.to_owned() };
        let mut found = Self {
            present: Vec::new(),
            course_labs: course::offered_labs(&root),
            loose: if workspaces.len() > 1 { Vec::new() } else { find_loose_sources(&root) },
            has_sources: false,
            root,
            files: Files::new(),
            unreadable: Vec::new(),
            given: Vec::new(),
            build_risks: Vec::new(),
            replaced_labs: Vec::new(),
            unopened_archives: Vec::new(),
            notes: Vec::new(),
        };
        if locate::has_code(dir) {
            found.unopened_archives = locate::unopened_archive_notes(dir);
        }
        found.present = found.labs_with_sources();
        found
    }

    fn labs_with_sources(&self) -> Vec<Lab> {
        let usual = labs_present_in(&self.root);
        let is_present = |lab: &Lab| usual.contains(lab) || self.loose_sources_of(*lab).is_some();
        Lab::ALL.into_iter().filter(is_present).collect()
    }

    /// Returns a lab's sources outside its usual folder, unless there are several candidates.
    fn loose_sources_of(&self, lab: Lab) -> Option<&LooseSources> {
        let is_of_lab = |one: &&LooseSources| one.lab.map(Lab::folder) == Some(lab.folder());
        self.loose.iter().filter(is_of_lab).exactly_one().ok()
    }

    /// Converts a path in our workspace to the path of the submitted file, relative to `root`.
    fn submitted_path(&self, path: &Path) -> PathBuf {
        let moved = self.present.iter().find_map(|&lab| {
            let (sources, inner) =
                (self.loose_sources_of(lab)?, path.strip_prefix(lab.folder()).ok()?);
            Some(match inner.strip_prefix("src") {
                Ok(file) => sources.folder.iter().chain(file).collect(),
                Err(_) => sources.crate_folder().join(inner),
            })
        });
        moved.unwrap_or_else(|| path.to_owned())
    }

    /// Returns the lab that the submission's handout was made for, as far as the files tell.
    pub(super) fn main_lab(&self) -> Option<Lab> {
        if let Some(labs) = &self.course_labs {
            return labs.iter().copied().rfind(|lab| self.present.contains(lab));
        }
        let manifest =
            walk::read_regular_file(&self.root, Path::new("Cargo.toml"), MANIFEST_BYTES_MAX);
        let named = manifest.and_then(|manifest| handout::lab_of_handout(&manifest));
        // The editions share some folders. A submission belongs to a later edition only if it has a
        // lab that is new in that edition, and no folder that the edition does not use.
        let fits = |edition: &Edition| {
            let labs = Lab::of_edition(*edition);
            let used = labs.flat_map(|lab| HandoutScope::blank(lab).folders()).collect_vec();
            self.present.iter().any(|lab| lab.first_lab_with_same_solution().edition() == *edition)
                && self.present.iter().all(|lab| used.contains(&lab.folder()))
        };
        let edition = Edition::ALL.into_iter().rfind(fits).unwrap_or_default();
        let last = self.present.iter().copied().rfind(|lab| lab.edition() == edition);
        named.filter(|lab| self.present.contains(lab)).or(last)
    }

    /// Returns the labs that are graded if neither the command line nor the policy names any: those
    /// that the submission names, or else all labs of its edition that it contains.
    pub(super) fn default_labs(&self) -> Vec<Lab> {
        if let Some(labs) = &self.course_labs {
            return self.present.iter().copied().filter(|lab| labs.contains(lab)).collect();
        }
        let edition = self.main_lab().map(Lab::edition);
        self.present.iter().copied().filter(|lab| Some(lab.edition()) == edition).collect()
    }

    /// Returns the labs that are built from the submission's sources when `graded` are graded.
    pub(super) fn built_labs(&self, graded: &[Lab]) -> Vec<Lab> {
        let is_used = |lab: &Lab| {
            let mut submitted = graded.iter().filter(|graded| self.present.contains(graded));
            self.course_labs.is_some() && submitted.any(|later| later.prerequisites().contains(lab))
        };
        self.present.iter().copied().filter(|lab| graded.contains(lab) || is_used(lab)).collect()
    }

    /// Reads the files that count for `labs`. `pristine` holds the original workspace's files, and
    /// `workspace` is its folder.
    ///
    /// # Errors
    /// Fails with a message for the student if the submission cannot be graded.
    pub(super) fn read_graded_files(
        &mut self,
        labs: &[Lab],
        student_files: &StudentFileRules,
        pristine: &Files,
        workspace: &Path,
    ) -> Result<()> {
        // Sources without a lab's name are graded only if there is one candidate and one lab.
        if let ([LooseSources { lab: unnamed @ None, .. }], [lab]) = (&mut self.loose[..], labs) {
            *unnamed = Some(*lab);
            self.present = self.labs_with_sources();
        }
        let asked = if labs.is_empty() { &Lab::ALL } else { labs };
        let labs = self.built_labs(labs).into_iter().unique_by(|lab| lab.folder()).collect_vec();
        if labs.is_empty() {
            let there =
                walk::walk(&self.root, Path::new(""), SEARCHED_ENTRIES_MAX).unwrap_or_default();
            self.unreadable = there.unreadable;
            return Err(anyhow!(self.explain_missing_labs(asked)));
        }
        for &lab in &labs {
            self.read_lab_sources(lab, student_files)?;
            self.notes
                .extend(letter_case::correct_file_names(&mut self.files, &source_folder(lab)));
        }
        self.has_sources = true;
        self.replaced_labs = self.find_replaced_labs(&labs, student_files, pristine);
        let mut crates = Vec::new();
        for &lab in &labs {
            let mut submitted = built_sources(&self.files, lab);
            for path in [Path::new(lab.folder()).join("Cargo.toml"), "Cargo.toml".into()] {
                let manifest = file_in(&self.root, &self.submitted_path(&path), MANIFEST_BYTES_MAX);
                submitted.extend(manifest.map(|manifest| (path, manifest)));
            }
            let (risks, note) =
                dependencies::check(lab, &submitted, pristine, &student_files.crates);
            self.build_risks.extend(risks);
            crates.extend(note);
        }
        let mut protected = self.ignored_change_notes(&labs, student_files, pristine, workspace);
        // A note about added crates replaces the less specific note that the manifest was edited.
        let is_mentioned = |file: &str| crates.iter().any(|output| output.starts_with(file));
        protected.retain(|note| {
            !note.split_once(": edited").is_some_and(|(file, _)| is_mentioned(file))
        });
        self.notes.extend(crates.into_iter().chain(protected));
        Ok(())
    }

    /// Explains why none of the labs to be graded were found.
    fn explain_missing_labs(&self, asked: &[Lab]) -> String {
        let wanted =
            asked.iter().map(|&lab| source_folder(lab).display().to_string()).unique().join(", ");
        let folders = walk::folders(&self.root).unwrap_or_default();
        let names: Vec<&str> =
            folders.iter().filter_map(|path| path.file_name()?.to_str()).collect();
        let nearly = asked.iter().map(|lab| lab.folder()).find_map(|folder| {
            let name = names.iter().find(|name| name.eq_ignore_ascii_case(folder))?;
            Some(match *name == folder {
                true => format!("there is no src in {folder}"),
                false => format!("the folder {name} must be called {folder}"),
            })
        });
        let several = find_workspaces(&self.root);
        let several =
            several.iter().filter_map(|path| path.strip_prefix(&self.root).ok()?.to_str());
        let several: Vec<&str> = several.collect();
        let found = if self.loose.len() > 1 {
            let files = self.loose.iter().take(10).map(|one| one.folder.join("lib.rs"));
            format!(
                "it contains several crates: {}",
                files.map(|file| file.display().to_string()).join(", ")
            )
        } else if let [LooseSources { folder, lab: None }] = &self.loose[..] {
            format!("it is unclear which lab {} belongs to", folder.join("lib.rs").display())
        } else if let Some(nearly) = nearly {
            nearly
        } else if several.len() > 1 {
            format!(
                "several of its folders contain labs, so hand in only one of them: {}",
                several.join(", ")
            )
        } else if walk::has_rust_files(&self.root) {
            "there are Rust files outside of any lab's folder".to_owned()
        } else if let Some(archives) = explain_unused_archives(&self.root) {
            archives
        } else if names.is_empty() {
            "it contains no Rust files".to_owned()
        } else {
            format!("its folders are: {}", names[..names.len().min(10)].join(", "))
        };
        let one_of = if asked.len() == 1 { "" } else { "at least one of " };
        format!(
            "the submission has none of the folders that are to be graded; {found}. Hand in the workspace with {one_of}{wanted}"
        )
    }

    /// Lists up to `limit` entries of a lab's source folder, with the paths that they have in our
    /// workspace. Adds a note if the student has put the sources elsewhere.
    fn list_sources(&mut self, folder: &Path, limit: usize) -> Result<walk::FolderListing> {
        let submitted = self.submitted_path(folder);
        if submitted != folder {
            let name = submitted.to_string_lossy();
            let name = if name.is_empty() { "the top folder" } else { &name };
            self.notes.push(format!("{name} was used as {}", folder.display()));
        }
        let mut found = walk::walk(&self.root.join(submitted), Path::new(""), limit)
            .map_err(|error| anyhow!("{}: {error}", folder.display()))?;
        let files = found.files.iter_mut().map(|(path, _)| path);
        for path in files.chain(&mut found.links).chain(&mut found.unreadable) {
            *path = folder.iter().chain(path.iter()).collect();
        }
        Ok(found)
    }

    fn read_lab_sources(&mut self, lab: Lab, student_files: &StudentFileRules) -> Result<()> {
        let folder = &source_folder(lab);
        let walk = self.list_sources(folder, student_files.limits.files * 4)?;
        for link in &walk.links {
            self.notes.push(format!("{}: ignored, because it is a symbolic link", link.display()));
        }
        let counts = |path: &&PathBuf| {
            student_files.may_be_student_work(lab, path)
                || self.root.join(self.submitted_path(path)).is_dir()
        };
        let unreadable = walk.unreadable.iter().filter(counts).cloned().collect_vec();
        self.unreadable.extend(unreadable);
        for unreadable in &walk.unreadable {
            self.notes.push(format!(
                "{}: ignored, because there is no permission to read it",
                unreadable.display()
            ));
        }
        let (given, own): (Vec<_>, Vec<_>) = walk
            .files
            .into_iter()
            .partition(|(path, _)| student_files.enclosing_provided_path(path).is_some());
        let given =
            given.iter().filter_map(|(path, _)| student_files.enclosing_provided_path(path));
        self.given.extend(given.unique().map(Path::to_owned));
        let (taken, others): (Vec<_>, Vec<_>) =
            own.into_iter().partition(|(path, _)| student_files.may_be_student_work(lab, path));
        if let Some((path, _)) = others.first() {
            let more = match others.len() - 1 {
                0 => String::new(),
                more => format!(" and {more} more"),
            };
            self.notes.push(format!(
                "{}{more}: ignored, because only Rust files are graded",
                path.display()
            ));
        }
        if taken.is_empty() {
            bail!("{} has no Rust files", folder.display());
        }
        check_source_size_limits(&taken, walk.truncated, folder, student_files)?;
        let is_there = |name: &str| taken.iter().any(|(path, _)| *path == folder.join(name));
        // Accept the submission even if the student copied the folder `src` into `src`.
        let doubled = folder.join("src");
        let is_doubled = !is_there("lib.rs") && is_there("src/lib.rs");
        if !is_doubled && !is_there("lib.rs") {
            bail!("{} has no lib.rs, where the tests look for the solution", folder.display());
        }
        if is_doubled {
            self.notes.push(format!("{} was used as {}", doubled.display(), folder.display()));
        }
        for (path, _) in taken {
            let bytes = fs::read(self.root.join(self.submitted_path(&path)))
                .map_err(|error| anyhow!("{}: {error}", path.display()))?;
            let bytes = with_unix_encoding(bytes);
            check_nesting(&path, &bytes)?;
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

/// Converts a source file to UTF-8 with line feeds, so that it compares equal to ours whichever
/// editor saved it. A file that is not text is left for the compiler to report.
fn with_unix_encoding(bytes: Vec<u8>) -> Vec<u8> {
    let text = plain_text::decode(&bytes).map(|text| text.replace("\r\n", "\n"));
    text.map_or(bytes, String::into_bytes)
}

/// Returns the source files of `lab`, without any programs that grading does not build.
fn built_sources(files: &Files, lab: Lab) -> Files {
    let (folder, programs) = (source_folder(lab), source_folder(lab).join("bin"));
    let is_built =
        |path: &Path| !path.starts_with(&programs) || !lab.course_table_entry().programs.is_empty();
    let mut files = files.clone();
    files.retain(|path, _| path.starts_with(&folder) && is_built(path));
    files
}

/// Explains why archives among the files were not used. A single archive with code would have been
/// unpacked.
fn explain_unused_archives(root: &Path) -> Option<String> {
    let found = walk::walk(root, Path::new(""), SEARCHED_ENTRIES_MAX).ok()?;
    let names_with = |support| {
        let files = found
            .files
            .iter()
            .filter(|(path, _)| archive::support_for(&root.join(path)) == support);
        files.filter_map(|(path, _)| path.file_name()?.to_str()).collect_vec()
    };
    let [known, foreign] =
        [archive::Support::Readable, archive::Support::Unreadable].map(names_with);
    match (known.as_slice(), foreign.as_slice()) {
        ([], []) => None,
        ([], [name, ..]) => {
            Some(format!("{name} has an unsupported format, so hand in a zip or tar.gz archive"))
        }
        ([name], []) => Some(format!("the archive {name} is nested too deeply or has no code")),
        _ => Some(format!(
            "there are several archives, so hand in only one of them: {}",
            known.join(", ")
        )),
    }
}

/// Fails if the student's source files are too many, or too large singly or in total.
fn check_source_size_limits(
    taken: &[(PathBuf, u64)],
    truncated: bool,
    folder: &Path,
    student_files: &StudentFileRules,
) -> Result<()> {
    let (Limits { files, file_kb, total_kb }, folder) = (&student_files.limits, folder.display());
    if truncated || taken.len() > *files {
        bail!("{folder} has more than {files} files; hand in your own sources only");
    }
    if let Some((path, bytes)) = taken.iter().find(|(_, bytes)| *bytes > file_kb << 10) {
        bail!(
            "{} has {} KB, but the limit for a source file is {file_kb} KB",
            path.display(),
            bytes >> 10
        );
    }
    let total = taken.iter().map(|(_, bytes)| bytes >> 10).sum::<u64>();
    if total > *total_kb {
        bail!("{folder} has {total} KB, but the limit for all sources together is {total_kb} KB");
    }
    Ok(())
}

/// Fails if the brackets of a source file are nested too deeply.
fn check_nesting(path: &Path, source: &[u8]) -> Result<()> {
    match tokenize(path, source) {
        Err(error) if matches!(error.cause, ScanErrorCause::Nesting { .. }) => bail!("{error}"),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests;
