//! A mutant: one error, as edits of the reference.

use std::{
    collections::BTreeMap,
    fs,
    hash::{DefaultHasher, Hash, Hasher},
    path::{Path, PathBuf},
    rc::Rc,
};

use runner::{build, select::most_alike, suites};
use serde::{Deserialize, de::DeserializeOwned};

use super::results::Detection;

/// One file below `tests/teaching/mutants`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Patch {
    /// Folder and file without its ending: `raft/figure8-rule-missing`.
    #[serde(skip)]
    pub(super) name: String,
    #[serde(skip)]
    pub(super) group: Group,
    /// What is wrong, in words.
    #[serde(rename = "name")]
    pub(super) title: String,
    /// The rule that it breaks; of something harmless, why it breaks none.
    pub(super) rule: String,
    /// Where the rule is stated: a section of the paper, or of the lab.
    pub(super) section: String,
    /// Which tests are relevant, as `lab test --extra` takes them. Without any, the unit tests of the crate that is changed are.
    #[serde(default)]
    pub(super) tests: Vec<String>,
    /// What runs instead of both, for errors that only real processes or sockets show.
    pub(super) script: Option<Script>,
    /// The tests that should detect it; the one that does first is among them.
    #[serde(default)]
    pub(super) expect: Vec<String>,
    /// Why no test detects it, if none does: what a test would have to do.
    pub(super) uncaught: Option<String>,
    /// What `lab logs --first-bad` says of the failing run's trace, in part: the first event that is wrong by itself. Without it that event
    /// is not known, and the moment at which the test failed is good enough.
    pub(super) first_bad: Option<String>,
    #[serde(default, rename = "edit")]
    edits: Vec<Edit>,
    /// Edits that come before those: [`UNGUARDED`].
    #[serde(skip)]
    unguarded: Rc<[Edit]>,
}

/// A shell's lines that test a mutant, in the copy of the workspace.
#[derive(Debug, Deserialize, Hash)]
#[serde(deny_unknown_fields)]
pub(super) struct Script {
    /// Must succeed: what does not compile is no proof.
    pub(super) build: String,
    /// Must fail.
    pub(super) run: String,
}

/// What the mutants of a folder change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub(super) enum Group {
    /// What students write, in the reference.
    Lab,
    /// The same in the alternative implementations.
    Alternative,
    /// What no student writes. The reference's own guards stay: its unit tests rely on them.
    Given,
    /// Nothing that matters: they must pass all tests.
    #[default]
    Harmless,
}

/// Each folder with its group and its title, in the order of the page.
pub(super) const FOLDERS: [(&str, Group, &str); 13] = [
    ("raft", Group::Lab, "Raft: elections and the log"),
    ("snapshots", Group::Lab, "Raft: snapshots and persistence"),
    ("replies", Group::Lab, "Raft: late, twice, in another term"),
    ("timers", Group::Lab, "Raft: timers and liveness"),
    ("mapreduce", Group::Lab, "Lab 1: MapReduce"),
    ("lab-3", Group::Lab, "Lab 3"),
    ("sessions", Group::Lab, "Services: exactly once, and reads"),
    ("lab-4", Group::Lab, "Lab 4"),
    ("moves", Group::Lab, "Lab 4B: shards that move"),
    ("real-servers", Group::Given, "Real servers: storage, reads, transport, clients"),
    ("framework", Group::Given, "Test framework: simulator, invariants, checker"),
    ("second", Group::Alternative, "Another design, official tests alone"),
    ("harmless", Group::Harmless, "What is harmless"),
];

/// Takes away what the reference checks of itself: a student's code has no such guards, and a test must detect a mutant without them. Comes
/// before the edits of every mutant, the harmless ones too; the alternative implementations have none.
const UNGUARDED: &str = "unguarded.toml";

/// The file of that name.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Unguarded {
    #[serde(rename = "edit")]
    edits: Vec<Edit>,
}

/// One place where the reference is changed.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Edit {
    /// From the root of the workspace.
    file: PathBuf,
    /// Is in that file exactly once.
    find: String,
    replace: String,
}

/// Changed files by their path inside the workspace.
pub(super) type Changes = BTreeMap<PathBuf, String>;

/// Reads all mutants, group by group, in the order of names.
pub(super) fn read_all(folder: &Path) -> Result<Vec<Patch>, String> {
    let mut patches = Vec::new();
    let unguarded: Rc<[Edit]> = parse::<Unguarded>(&folder.join(UNGUARDED))?.edits.into();
    for (name, group, _) in FOLDERS {
        let inner = folder.join(name);
        let entries =
            fs::read_dir(&inner).map_err(|error| format!("no mutants in {}: {error}", inner.display()))?;
        let mut files: Vec<PathBuf> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
        files.retain(|file| file.extension().is_some_and(|extension| extension == "toml"));
        files.sort();
        let is_guarded = matches!(group, Group::Alternative | Group::Given);
        for file in files {
            let name = format!("{name}/{}", file.file_stem().unwrap_or_default().display());
            let unguarded = if is_guarded { Rc::default() } else { Rc::clone(&unguarded) };
            let patch = Patch { name, group, unguarded, ..parse(&file)? };
            if patch.edits.is_empty() && group != Group::Harmless {
                return Err(format!("{}: a mutant without an [[edit]] changes nothing", file.display()));
            }
            patches.push(patch);
        }
    }
    Ok(patches)
}

fn parse<T: DeserializeOwned>(file: &Path) -> Result<T, String> {
    let cannot = |error: &dyn std::fmt::Display| format!("{}: {error}", file.display());
    let text = fs::read_to_string(file).map_err(|error| cannot(&error))?;
    toml::from_str(&text).map_err(|error| cannot(&error))
}

/// The mutants of these names, or of these folders; without a name all.
pub(super) fn choose<'a>(all: &'a [Patch], names: &[String]) -> Result<Vec<&'a Patch>, String> {
    let is_meant = |patch: &Patch, name: &str| {
        let (folder, inside) = patch.name.split_once('/').unwrap_or_default();
        let in_folder =
            |known: &str| name.trim_end_matches('/') == known || name == format!("{known}/{inside}");
        // Two folders were one in a release: people may have commands with its name.
        inside == name
            || in_folder(folder)
            || ["mapreduce", "lab-3"].contains(&folder) && in_folder("labs-1-3")
    };
    if let Some(unknown) = names.iter().find(|name| !all.iter().any(|patch| is_meant(patch, name))) {
        let nearest = most_alike(all.iter().map(|patch| patch.name.as_str()), unknown);
        let hint = nearest.map_or_else(String::new, |nearest| format!("; did you mean {nearest}?"));
        return Err(format!("no mutant and no folder of mutants is called `{unknown}`{hint}"));
    }
    let wanted = |patch: &&Patch| names.is_empty() || names.iter().any(|name| is_meant(patch, name));
    Ok(all.iter().filter(wanted).collect())
}

impl Patch {
    /// The files as this mutant has them.
    ///
    /// # Errors
    /// If an edit does not fit the reference: then the patch is stale, and says so by its name and file.
    pub(super) fn changes(&self, reference: &Path) -> Result<Changes, String> {
        let mut changes = Changes::new();
        let common = (1..).zip(&*self.unguarded).map(|(number, edit)| (UNGUARDED.to_owned(), number, edit));
        let own = (1..).zip(&self.edits).map(|(number, edit)| (format!("{}.toml", self.name), number, edit));
        for (from, number, edit) in common.chain(own) {
            let stale = |why: String| {
                let file = edit.file.display();
                format!("{}/{from} is stale: edit {number} of {file}: {why}", super::FOLDER)
            };
            let text = match changes.remove(&edit.file) {
                Some(text) => text,
                None => fs::read_to_string(reference.join(&edit.file))
                    .map_err(|error| stale(error.to_string()))?,
            };
            let count = text.matches(&edit.find).count();
            if count != 1 {
                return Err(stale(format!("what it is to find is there {count} times, not once")));
            }
            changes.insert(edit.file.clone(), text.replacen(&edit.find, &edit.replace, 1));
        }
        Ok(changes)
    }

    /// Whether `lab logs --first-bad` has found what there is to find in the trace of this failure.
    pub(super) fn is_named_by(&self, detection: &Detection) -> bool {
        let wanted = self.first_bad.as_deref().unwrap_or_default();
        detection.first_bad.as_ref().is_none_or(|said| !said.is_empty() && said.contains(wanted))
    }

    /// The crate whose unit tests are relevant, if no test of a lab is.
    pub(super) fn unit_tested(&self) -> Option<&Path> {
        let file = &self.edits.first().filter(|_| self.tests.is_empty())?.file;
        let has_sources = |folder: &&Path| {
            ["src", "given", "server", "tcp", "wire"].iter().any(|name| folder.ends_with(name))
        };
        file.ancestors().find(has_sources)?.parent()
    }

    /// The programs that must be built for its tests.
    pub(super) fn programs(&self) -> Vec<&'static str> {
        build::programs(self.tests.iter().flat_map(|pattern| suites::of_pattern(pattern)))
    }

    /// Changes with everything that decides what comes of it.
    pub(super) fn digest(&self) -> String {
        let mut hasher = DefaultHasher::new();
        (&self.tests, &self.first_bad).hash(&mut hasher);
        self.script.iter().for_each(|script| script.hash(&mut hasher));
        for edit in self.unguarded.iter().chain(&self.edits) {
            (&edit.file, &edit.find, &edit.replace).hash(&mut hasher);
        }
        format!("{:016x}", hasher.finish())
    }
}
