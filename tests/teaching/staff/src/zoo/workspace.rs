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
use tokio::process::Command;

use super::{
    Stop,
    patch::{Changes, Group, Patch, Script},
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

/// The reference, and its copy with one mutant.
pub(super) struct Scratch<'a> {
    reference: &'a Path,
    patch: &'a Patch,
    pub(super) copy: PathBuf,
    /// Where third-party crates are built: they are the reference's own.
    shared: PathBuf,
    /// Where the programs of the copy go.
    own: PathBuf,
}

/// Files of the copy, and where they come from.
type Files = BTreeMap<PathBuf, PathBuf>;

impl<'a> Scratch<'a> {
    pub(super) fn new(reference: &'a Path, patch: &'a Patch) -> Self {
        // A copy for each solution: going from one to the other would build nearly all of it again.
        let name = if patch.group == Group::Alternative { "workspace-second" } else { "workspace" };
        let (here, shared) = (reference.join(HERE), build::target(reference));
        Self { reference, patch, copy: here.join(name), shared, own: here.join("target") }
    }

    /// Builds the programs of the relevant tests; returns the folder where they are.
    pub(super) async fn build(&self) -> Result<PathBuf, Stop> {
        self.put()?;
        self.built(build::of_copy(&self.copy, &self.patch.programs(), &self.shared, &self.own).await?)
    }

    /// Builds the mutant's script, or else the unit tests of `krate`; returns what runs them.
    pub(super) async fn build_unit_tests(&self, krate: &Path) -> Result<Command, Stop> {
        self.put()?;
        if let Some(Script { build, run }) = &self.patch.script {
            let is_built = self.shell(build).status().await?.success();
            return self.built(is_built.then(|| self.shell(&format!("{run} 2>&1"))));
        }
        let program = build::unit_tests(&self.copy, krate, &self.shared, &self.own).await?;
        let mut command = Command::new(self.built(program)?);
        command.current_dir(self.copy.join(krate));
        Ok(command)
    }

    fn built<T>(&self, built: Option<T>) -> Result<T, Stop> {
        built.ok_or_else(|| Stop::NoBuild(self.patch.name.clone()))
    }

    fn shell(&self, line: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", &format!("exec {line}")]).current_dir(&self.copy);
        command.env("CARGO_BUILD_BUILD_DIR", &self.shared).env("CARGO_TARGET_DIR", &self.own);
        command
    }

    /// Makes the copy what the reference is, with the mutant's changes.
    fn put(&self) -> Result<(), Stop> {
        let (files, changes) = (self.files()?, self.patch.changes(self.reference)?);
        for (file, from) in &files {
            let content = self.read(from, &changes)?;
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
        let mut gone = copied.keys().filter(|file| !files.contains_key(*file));
        Ok(gone.try_for_each(|gone| fs::remove_file(self.copy.join(gone)))?)
    }

    /// Writes the submission of a student with this error into a folder.
    pub(super) fn hand_in(&self, folder: &Path) -> Result<(), Stop> {
        let changes = self.patch.changes(self.reference)?;
        for (file, from) in self.files()? {
            if LABS.iter().any(|lab| file.starts_with(lab)) {
                write_if_other(&folder.join(file), &self.read(&from, &changes)?)?;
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
            let second = ALTERNATIVES
                .iter()
                .find(|(first, _)| self.patch.group == Group::Alternative && folder == Path::new(first));
            let from = second.map_or(folder, |(_, second)| Path::new(second));
            list(self.reference, from, folder, &mut files)?;
        }
        Ok(files)
    }

    /// Whether this is the manifest of tests that know how the reference is built.
    fn knows_the_reference(&self, file: &Path) -> bool {
        let mut manifests = ALTERNATIVES.iter().flat_map(|(first, _)| inside::manifests(first));
        self.patch.group == Group::Alternative && manifests.any(|manifest| file == manifest)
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
