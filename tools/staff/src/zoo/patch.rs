//! A mutant: one bug, expressed as edits to the reference.

use std::{
    collections::BTreeMap,
    fs,
    hash::{DefaultHasher, Hash, Hasher},
    path::{Path, PathBuf},
    rc::Rc,
};

use runner::{build, select::most_similar_name, suites};
use serde::{Deserialize, de::DeserializeOwned};
use xtask::targets::REAL_PROGRAMS_FOLDER;

use super::{
    error::{EditError, Error},
    results::Detection,
};

/// The definition of one mutant, read from one file below `tests/mutants`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct MutantDefinition {
    /// The folder and file name without its extension, such as `raft/figure8-rule-missing`.
    #[serde(skip)]
    pub(super) name: String,
    #[serde(skip)]
    pub(super) group: MutantCategory,
    /// A one-line description of the change.
    #[serde(rename = "name")]
    pub(super) title: String,
    /// The rule that the mutant breaks or, for a harmless change, why it breaks none.
    pub(super) rule: String,
    /// Where the rule is stated: a section of the paper, or of the lab.
    pub(super) section: String,
    /// The relevant tests, as patterns for `lab test --extra`. If empty, the unit tests of the
    /// changed crate are used.
    #[serde(default)]
    pub(super) tests: Vec<String>,
    /// A script that is run instead of the lab tests and unit tests, for bugs that need real
    /// processes or sockets.
    pub(super) script: Option<MutantTestCommands>,
    /// The tests that should detect the mutant. The first test that fails must be among them.
    #[serde(default)]
    pub(super) expect: Vec<String>,
    /// If no test detects the mutant, explains why, and what a test would have to do.
    pub(super) uncaught: Option<String>,
    /// The text that `lab logs --first-bad` must print for the failing run's trace. It describes
    /// the first event that breaks a rule. If this is `None`, that event is unknown, and the
    /// command may instead report the moment when the test failed.
    pub(super) first_bad: Option<String>,
    #[serde(default, rename = "edit")]
    edits: Vec<Edit>,
    /// The edits from [`CHECK_REMOVAL_FILE`], which are applied before the mutant's own.
    #[serde(skip)]
    unguarded: Rc<[Edit]>,
}

/// Shell commands that test a mutant in the copy of the workspace.
#[derive(Debug, Deserialize, Hash)]
#[serde(deny_unknown_fields)]
pub(super) struct MutantTestCommands {
    /// The command that builds the mutant. It must succeed, because a mutant that does not compile
    /// proves nothing.
    pub(super) build: String,
    /// The command that tests the mutant. It must fail.
    pub(super) run: String,
}

/// The kind of code that the mutants of a folder change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub(super) enum MutantCategory {
    /// The reference's version of the code that students write.
    Lab,
    /// The alternative implementations of the code that students write.
    Alternative,
    /// Code that students do not write. The reference's internal checks are kept, because its unit
    /// tests rely on them.
    Provided,
    /// Changes that do not affect correctness, and so must pass all tests.
    #[default]
    Harmless,
}

/// Each folder with its group, in the order in which the mutants run. A folder is named after the
/// code that its mutants break, followed by their topic if that code has several folders.
const MUTANT_FOLDERS: [(&str, MutantCategory); 16] = [
    ("raft", MutantCategory::Lab),           // elections and the log
    ("raft-snapshots", MutantCategory::Lab), // snapshots and persistence
    ("raft-replies", MutantCategory::Lab),   // late, duplicated and stale messages
    ("raft-timers", MutantCategory::Lab),    // timers and liveness
    ("mapreduce", MutantCategory::Lab),
    ("kvraft", MutantCategory::Lab),
    ("service-sessions", MutantCategory::Lab), // Labs 3 and 4: duplicate detection and reads
    ("shardctrler", MutantCategory::Lab),
    ("shardkv", MutantCategory::Lab),
    ("shardkv-moves", MutantCategory::Lab), // shard transfers
    ("spring-2026", MutantCategory::Lab),
    ("mapreduce-jobs", MutantCategory::Provided),
    ("real-servers", MutantCategory::Provided), // storage, reads, transport, clients
    ("framework", MutantCategory::Provided),    // simulator, invariants, checker
    ("classic-solutions", MutantCategory::Alternative),
    ("harmless", MutantCategory::Harmless),
];

/// The file of edits that remove the reference's internal checks. A student's code has no such
/// checks, so the tests must detect a mutant without them. These edits precede those of every lab
/// mutant and harmless change. The alternative implementations have no such checks to remove.
const CHECK_REMOVAL_FILE: &str = "unguarded.toml";

/// The contents of `unguarded.toml`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct CheckRemovalFile {
    #[serde(rename = "edit")]
    edits: Vec<Edit>,
}

/// One place where the reference is changed.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Edit {
    /// The path, relative to the root of the workspace.
    file: PathBuf,
    /// The text to replace, which must occur exactly once in the file.
    find: String,
    replace: String,
}

/// Changed files by their path inside the workspace.
pub(super) type ChangedFiles = BTreeMap<PathBuf, String>;

/// Reads all mutants, group by group, in the order of names.
pub(super) fn read_all(folder: &Path) -> Result<Vec<MutantDefinition>, Error> {
    let mut patches = Vec::new();
    let unguarded: Rc<[Edit]> =
        read_toml_file::<CheckRemovalFile>(&folder.join(CHECK_REMOVAL_FILE))?.edits.into();
    for (name, group) in MUTANT_FOLDERS {
        let subfolder = folder.join(name);
        let entries = fs::read_dir(&subfolder).map_err(|source| Error::File {
            action: "list",
            path: subfolder.clone(),
            source,
        })?;
        let mut files: Vec<PathBuf> =
            entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
        files.retain(|file| file.extension().is_some_and(|extension| extension == "toml"));
        files.sort();
        let keeps_assertions =
            matches!(group, MutantCategory::Alternative | MutantCategory::Provided);
        for file in files {
            let name = format!("{name}/{}", file.file_stem().unwrap_or_default().display());
            let unguarded = if keeps_assertions { Rc::default() } else { Rc::clone(&unguarded) };
            let patch = MutantDefinition { name, group, unguarded, ..read_toml_file(&file)? };
            if patch.edits.is_empty() && group != MutantCategory::Harmless {
                return Err(Error::NoEdits(file));
            }
            patches.push(patch);
        }
    }
    Ok(patches)
}

fn read_toml_file<T: DeserializeOwned>(file: &Path) -> Result<T, Error> {
    let text = fs::read_to_string(file).map_err(|source| Error::File {
        action: "read",
        path: file.to_owned(),
        source,
    })?;
    toml::from_str(&text)
        .map_err(|error| Error::InvalidToml { path: file.to_owned(), source: Box::new(error) })
}

/// Returns the mutants with these names or in these folders, or all of them if `names` is empty.
pub(super) fn select_mutants<'a>(
    all: &'a [MutantDefinition],
    names: &[String],
) -> Result<Vec<&'a MutantDefinition>, Error> {
    if let Some(unknown) =
        names.iter().find(|name| !all.iter().any(|patch| patch.is_selected_by(name)))
    {
        let closest = most_similar_name(all.iter().map(|patch| patch.name.as_str()), unknown);
        let closest = closest.map(str::to_owned);
        return Err(Error::UnknownMutant { name: unknown.clone(), closest });
    }
    let is_selected = |patch: &&MutantDefinition| {
        names.is_empty() || names.iter().any(|name| patch.is_selected_by(name))
    };
    Ok(all.iter().filter(is_selected).collect())
}

impl MutantDefinition {
    /// Returns whether `name` is this mutant's folder, its file name, or both.
    fn is_selected_by(&self, name: &str) -> bool {
        let (folder, stem) = self.name.split_once('/').unwrap_or_default();
        [stem, &self.name].contains(&name) || name.trim_end_matches('/') == folder
    }

    /// Returns the changed files with this mutant applied.
    ///
    /// # Errors
    /// If an edit no longer applies to the reference. The message names the stale patch and the
    /// file.
    pub(super) fn changed_files(&self, reference: &Path) -> Result<ChangedFiles, Error> {
        let mut changes = ChangedFiles::new();
        let common = (1..)
            .zip(&*self.unguarded)
            .map(|(number, edit)| (CHECK_REMOVAL_FILE.to_owned(), number, edit));
        let own = (1..)
            .zip(&self.edits)
            .map(|(number, edit)| (format!("{}.toml", self.name), number, edit));
        for (patch_file, number, edit) in common.chain(own) {
            let stale = |source| Error::StaleEdit {
                name: patch_file.clone(),
                number,
                file: edit.file.clone(),
                source,
            };
            let text = match changes.remove(&edit.file) {
                Some(text) => text,
                None => fs::read_to_string(reference.join(&edit.file))
                    .map_err(|error| stale(EditError::Unreadable(error)))?,
            };
            let count = text.matches(&edit.find).count();
            if count != 1 {
                return Err(stale(EditError::MatchCount(count)));
            }
            changes.insert(edit.file.clone(), text.replacen(&edit.find, &edit.replace, 1));
        }
        Ok(changes)
    }

    /// Returns whether `lab logs --first-bad` found the expected event in this failure's trace.
    pub(super) fn is_expected_first_bad_event(&self, detection: &Detection) -> bool {
        let expected = self.first_bad.as_deref().unwrap_or_default();
        detection
            .first_bad
            .as_ref()
            .is_none_or(|reported| !reported.is_empty() && reported.contains(expected))
    }

    /// Returns whether the mutant changes a crate in `real`. It is then built in that workspace, and
    /// its `tests` are those of the suite there that has the name of the lab's suite.
    pub(super) fn is_in_real_workspace(&self) -> bool {
        self.edits.iter().any(|edit| edit.file.starts_with(REAL_PROGRAMS_FOLDER))
    }

    /// Returns the crate whose unit tests apply, if the mutant names no lab tests.
    pub(super) fn unit_test_crate(&self) -> Option<&Path> {
        let file = &self.edits.first().filter(|_| self.tests.is_empty())?.file;
        file.ancestors().find(|folder| folder.ends_with("src"))?.parent()
    }

    /// Returns the programs that must be built for the mutant's tests.
    pub(super) fn required_programs(&self) -> Vec<&'static str> {
        build::programs_needed_by_suites(
            self.tests.iter().flat_map(|pattern| suites::crates_for_pattern(pattern)),
        )
    }

    /// Returns a hash of the parts of the mutant that determine its result.
    pub(super) fn content_hash(&self) -> String {
        let mut hasher = DefaultHasher::new();
        (&self.tests, &self.first_bad).hash(&mut hasher);
        self.script.iter().for_each(|script| script.hash(&mut hasher));
        for edit in self.unguarded.iter().chain(&self.edits) {
            (&edit.file, &edit.find, &edit.replace).hash(&mut hasher);
        }
        format!("{:016x}", hasher.finish())
    }
}
