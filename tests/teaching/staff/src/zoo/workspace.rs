//! The copy of the workspace that mutants are put into.
//!
//! A file is written only if its content is another one: cargo goes by the times of files. And each call begins by comparing all of
//! them, so what an interrupted one has left is put right.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use runner::{build, workspace::sources};

use super::{
    Stop,
    patch::{Changes, Group, Patch},
    results::HERE,
};
use handout::inside;

/// What a build needs, apart from the crates' folders.
const FILES: [&str; 3] = ["Cargo.toml", "Cargo.lock", "rust-toolchain.toml"];
const FOLDERS: [&str; 8] =
    ["labgob", "labrpc", "mapreduce", "raft", "kvraft", "shardctrler", "shardkv", "tests"];
/// Of these, what students write.
const LABS: [&str; 5] = ["mapreduce", "raft", "kvraft", "shardctrler", "shardkv"];
/// Not compiled, and large.
const LEFT_OUT: [&str; 2] = ["tests/solutions", "tests/teaching/mutants"];

/// Crates that there are twice, and where the alternative implementations are.
const ALTERNATIVES: [(&str, &str); 4] = [
    ("raft", "tests/solutions/classic-raft"),
    ("kvraft", "tests/solutions/classic-kvraft"),
    ("shardctrler", "tests/solutions/classic-shardctrler"),
    ("shardkv", "tests/solutions/classic-shardkv"),
];

/// The reference, and its copy.
pub(super) struct Scratch {
    pub(super) reference: PathBuf,
    pub(super) copy: PathBuf,
    /// Whether the copy has the alternative implementations in the place of the reference.
    pub(super) is_alternative: bool,
}

/// Files of the copy, and where they come from.
type Files = BTreeMap<PathBuf, PathBuf>;

impl Scratch {
    /// For this mutant: each is in one of the two solutions.
    pub(super) fn new(reference: &Path, copy: PathBuf, patch: &Patch) -> Self {
        Self { reference: reference.to_owned(), copy, is_alternative: patch.group == Group::Alternative }
    }

    /// Builds programs of the reference with this patch; returns the folder where they are. Third-party crates are the reference's own.
    pub(super) async fn build(&self, patch: &Patch, programs: &[&str]) -> Result<PathBuf, Stop> {
        self.put(&patch.changes(&self.reference).map_err(Stop::Refused)?)?;
        let (shared, own) = (build::target(&self.reference), self.reference.join(HERE).join("target"));
        let built = build::of_copy(&self.copy, programs, &shared, &own).await?;
        built.ok_or_else(|| Stop::NoBuild(patch.name.clone()))
    }

    /// The same for the unit tests of one crate; returns their program.
    pub(super) async fn build_unit_tests(&self, patch: &Patch, krate: &Path) -> Result<PathBuf, Stop> {
        self.put(&patch.changes(&self.reference).map_err(Stop::Refused)?)?;
        let (shared, own) = (build::target(&self.reference), self.reference.join(HERE).join("target"));
        let built = build::unit_tests(&self.copy, krate, &shared, &own).await?;
        built.ok_or_else(|| Stop::NoBuild(patch.name.clone()))
    }

    /// Makes the copy what the reference is, with these changes.
    fn put(&self, changes: &Changes) -> io::Result<()> {
        let files = self.files()?;
        for (file, from) in &files {
            let content = self.read(from, changes)?;
            let content = if self.knows_the_reference(file) {
                inside::left_out(&String::from_utf8_lossy(&content)).into_bytes()
            } else if file == Path::new("Cargo.toml") {
                self.named(&String::from_utf8_lossy(&content)).into_bytes()
            } else {
                content
            };
            write_if_other(&self.copy.join(file), &content)?;
        }
        let mut copied = Files::new();
        FOLDERS
            .iter()
            .try_for_each(|folder| list(&self.copy, Path::new(folder), Path::new(folder), &mut copied))?;
        copied
            .keys()
            .filter(|file| !files.contains_key(*file))
            .try_for_each(|gone| fs::remove_file(self.copy.join(gone)))
    }

    /// Makes the copy the submission of a student with this error.
    pub(super) fn hand_in(&self, patch: &Patch) -> Result<(), Stop> {
        let changes = patch.changes(&self.reference).map_err(Stop::Refused)?;
        for (file, from) in self.files()? {
            if LABS.iter().any(|lab| file.starts_with(lab)) {
                write_if_other(&self.copy.join(file), &self.read(&from, &changes)?)?;
            }
        }
        Ok(())
    }

    /// A file of the reference, as the changes have it.
    fn read(&self, file: &Path, changes: &Changes) -> io::Result<Vec<u8>> {
        match changes.get(file) {
            Some(changed) => Ok(changed.clone().into_bytes()),
            None => fs::read(self.reference.join(file)),
        }
    }

    /// The workspace's manifest, with a version of the copy's own. Cargo names what it builds after a crate's version and its place in the workspace,
    /// which are otherwise the reference's: one could be taken for the other where they are built side by side.
    fn named(&self, manifest: &str) -> String {
        let name = self.copy.file_name().unwrap_or_default().to_string_lossy();
        let own = |line: &str| line.strip_prefix("version = \"")?.strip_suffix('"').map(str::to_owned);
        let lines = manifest.lines().map(|line| match own(line) {
            Some(version) => format!("version = \"{version}+zoo-{name}\"\n"),
            None => format!("{line}\n"),
        });
        lines.collect()
    }

    fn files(&self) -> io::Result<Files> {
        let mut files: Files = FILES.iter().map(|file| (file.into(), file.into())).collect();
        for folder in FOLDERS.map(Path::new) {
            let second =
                ALTERNATIVES.iter().find(|(first, _)| self.is_alternative && folder == Path::new(first));
            let from = second.map_or(folder, |(_, second)| Path::new(second));
            list(&self.reference, from, folder, &mut files)?;
        }
        Ok(files)
    }

    /// Whether this is the manifest of tests that know how the reference is built.
    fn knows_the_reference(&self, file: &Path) -> bool {
        let mut manifests = ALTERNATIVES.iter().flat_map(|(first, _)| inside::manifests(first));
        self.is_alternative && manifests.any(|manifest| file == manifest)
    }
}

fn write_if_other(file: &Path, content: &[u8]) -> io::Result<()> {
    if fs::read(file).is_ok_and(|there| there == content) {
        return Ok(());
    }
    fs::create_dir_all(file.parent().unwrap_or(Path::new(".")))?;
    fs::write(file, content)
}

/// Adds all files below `from`, as they are called below `to`. Both are seen from `root`.
fn list(root: &Path, from: &Path, to: &Path, files: &mut Files) -> io::Result<()> {
    for place in sources(&root.join(from))? {
        let name = place.file_name().unwrap_or_default();
        let (from, to) = (from.join(name), to.join(name));
        if name == "target" || LEFT_OUT.iter().any(|out| from == Path::new(out)) {
            continue;
        }
        if place.is_dir() {
            list(root, &from, &to, files)?;
        } else {
            files.insert(to, from);
        }
    }
    Ok(())
}
