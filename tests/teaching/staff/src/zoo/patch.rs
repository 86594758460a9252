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

/// A folder of mutants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub(super) enum Group {
    /// Lab 2: elections and the log.
    Raft,
    /// Lab 2: snapshots, and what is saved.
    Snapshots,
    /// Lab 2: messages that come late, twice, or in another term.
    Replies,
    /// Lab 2: timers, and that it goes on.
    Timers,
    /// Lab 1.
    MapReduce,
    /// Lab 3.
    Lab3,
    /// Labs 3 and 4: exactly once, and reads.
    Sessions,
    /// Lab 4.
    Lab4,
    /// Lab 4B: shard transfers.
    Moves,
    /// What only real servers use: storage, reads without the log, TCP, the clients' protocol.
    RealServers,
    /// The test framework itself.
    Framework,
    /// All labs: errors in the alternative implementations.
    Alternative,
    /// Changes that must pass all tests.
    #[default]
    Harmless,
}

/// Each group with its folder and its title, in the order of the page.
const GROUPS: [(Group, &str, &str); 13] = [
    (Group::Raft, "raft", "Raft: elections and the log"),
    (Group::Snapshots, "snapshots", "Raft: snapshots and persistence"),
    (Group::Replies, "replies", "Raft: late, twice, in another term"),
    (Group::Timers, "timers", "Raft: timers and liveness"),
    (Group::MapReduce, "mapreduce", "Lab 1: MapReduce"),
    (Group::Lab3, "lab-3", "Lab 3"),
    (Group::Sessions, "sessions", "Services: exactly once, and reads"),
    (Group::Lab4, "lab-4", "Lab 4"),
    (Group::Moves, "moves", "Lab 4B: shards that move"),
    (Group::RealServers, "real-servers", "Real servers: storage, reads, transport, clients"),
    (Group::Framework, "framework", "Test framework: simulator, invariants, checker"),
    (Group::Alternative, "second", "Another design, official tests alone"),
    (Group::Harmless, "harmless", "What is harmless"),
];

impl Group {
    /// All groups, with their titles.
    pub(super) fn all() -> impl Iterator<Item = (Group, &'static str)> {
        GROUPS.into_iter().map(|(group, _, title)| (group, title))
    }

    /// What its folder was called in a release: people may have commands with that name.
    fn earlier_folder(self) -> Option<&'static str> {
        matches!(self, Group::MapReduce | Group::Lab3).then_some("labs-1-3")
    }

    /// Whether students write what is broken there. In the rest, the reference's own guards stay: its unit tests rely on them.
    pub(super) fn is_of_a_lab(self) -> bool {
        !matches!(self, Group::RealServers | Group::Framework)
    }
}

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
    for (group, name, _) in GROUPS {
        let inner = folder.join(name);
        let entries =
            fs::read_dir(&inner).map_err(|error| format!("no mutants in {}: {error}", inner.display()))?;
        let mut files: Vec<PathBuf> = entries.filter_map(|entry| Some(entry.ok()?.path())).collect();
        files.retain(|file| file.extension().is_some_and(|extension| extension == "toml"));
        files.sort();
        for file in files {
            let is_guarded = group == Group::Alternative || !group.is_of_a_lab();
            let unguarded = if is_guarded { Rc::default() } else { Rc::clone(&unguarded) };
            patches.push(Patch { unguarded, ..read(&file, group, name)? });
        }
    }
    Ok(patches)
}

fn parse<T: DeserializeOwned>(file: &Path) -> Result<T, String> {
    let cannot = |error: &dyn std::fmt::Display| format!("{}: {error}", file.display());
    let text = fs::read_to_string(file).map_err(|error| cannot(&error))?;
    toml::from_str(&text).map_err(|error| cannot(&error))
}

fn read(file: &Path, group: Group, folder: &str) -> Result<Patch, String> {
    let mut patch: Patch = parse(file)?;
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    patch.name = format!("{folder}/{stem}");
    patch.group = group;
    if patch.edits.is_empty() && group != Group::Harmless {
        return Err(format!("{}: a mutant without an [[edit]] changes nothing", file.display()));
    }
    Ok(patch)
}

/// The mutants of these names, or of these folders; without a name all.
pub(super) fn choose<'a>(all: &'a [Patch], names: &[String]) -> Result<Vec<&'a Patch>, String> {
    let is_meant = |patch: &Patch, name: &str| {
        let (folder, inside) = patch.name.split_once('/').unwrap_or_default();
        let in_folder =
            |known: &str| name.trim_end_matches('/') == known || name == format!("{known}/{inside}");
        inside == name || in_folder(folder) || patch.group.earlier_folder().is_some_and(in_folder)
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
        for edit in self.unguarded.iter().chain(&self.edits) {
            (&edit.file, &edit.find, &edit.replace).hash(&mut hasher);
        }
        format!("{:016x}", hasher.finish())
    }
}
