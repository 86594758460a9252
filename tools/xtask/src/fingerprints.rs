//! Makes cargo compile a crate again, whatever the times of its files.
//!
//! For each crate and each set of its settings, cargo keeps a *fingerprint folder*. Its dep-info
//! file lists the crate's sources, and is dated at the start of the compilation. Cargo considers the
//! crate up to date unless a source is newer than that file, or the file is missing.

use std::{
    collections::{HashMap, HashSet},
    fs, io,
    path::{Path, PathBuf},
    time::SystemTime,
};

use crate::original_files::read_text;

/// Maps the name of each changed package to the earliest modification time of its changed files.
#[derive(Debug, Default)]
pub struct ChangedPackages(HashMap<String, SystemTime>);

impl ChangedPackages {
    /// Returns the packages of the workspace at `root` that contain these changed `files`.
    pub fn containing(root: &Path, files: &[PathBuf]) -> Self {
        let mut changed = Self::default();
        for file in files {
            let mut folders = file.ancestors().take_while(|folder| folder.starts_with(root));
            if let Some(name) = folders.find_map(package_name)
                && let Ok(modified) = fs::metadata(file).and_then(|file| file.modified())
            {
                changed.add(&name, modified);
            }
        }
        changed
    }

    /// Records that a file of `package` has changed, and has the time `modified`.
    pub(crate) fn add(&mut self, package: &str, modified: SystemTime) {
        // The crates that depend on this one must also be older than its coming compilation.
        let earliest = self.0.entry(package.to_owned()).or_insert_with(SystemTime::now);
        *earliest = modified.min(*earliest);
    }

    /// Returns whether no package has changed.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Makes cargo compile these packages again, and those that depend on them in the workspace at
    /// `root`. This holds for every profile in `build_dir`.
    ///
    /// A compilation that is older than the changed files is left alone, because cargo then sees by
    /// itself whether it has read one of them.
    ///
    /// # Errors
    /// Fails if a file in `build_dir` cannot be removed.
    pub fn invalidate(&self, root: &Path, build_dir: &Path) -> io::Result<()> {
        let Some(earliest) = self.0.values().min() else { return Ok(()) };
        let lock_file = read_text(&root.join("Cargo.lock"));
        let affected = with_dependents(&lock_file, self.0.keys().cloned().collect());
        for (package, folder) in fingerprint_folders(build_dir) {
            if affected.contains(&package) && has_file_since(&folder, *earliest) {
                entries(&folder).filter(|file| is_dep_info(file)).try_for_each(fs::remove_file)?;
            }
        }
        Ok(())
    }
}

/// Returns the name of the package whose manifest is in `folder`.
pub fn package_name(folder: &Path) -> Option<String> {
    let manifest = read_text(&folder.join("Cargo.toml"));
    let package = manifest.lines().skip_while(|line| !line.trim_start().starts_with("[package]"));
    let mut settings = package.filter_map(|line| line.split_once('='));
    let (_, name) = settings.find(|(key, _)| key.trim() == "name")?;
    name.split(['"', '\'']).nth(1).map(str::to_owned)
}

/// Adds to `names` every package that depends on one of them, according to the text of a
/// `Cargo.lock`.
pub fn with_dependents(lock_file: &str, mut names: HashSet<String>) -> HashSet<String> {
    let mut dependents = HashMap::<&str, Vec<&str>>::new();
    for entry in lock_file.split("[[package]]").skip(1) {
        let name = entry.split('"').nth(1).unwrap_or_default();
        let (_, list) = entry.split_once("dependencies = [").unwrap_or_default();
        // A dependency is a name, which may be followed by a version.
        for needed in list.split('"').skip(1).step_by(2).filter_map(|it| it.split(' ').next()) {
            dependents.entry(needed).or_default().push(name);
        }
    }
    let mut unvisited = Vec::from_iter(names.iter().cloned());
    while let Some(name) = unvisited.pop() {
        let found = dependents.remove(&*name).into_iter().flatten().map(str::to_owned);
        unvisited.extend(found.filter(|dependent| names.insert(dependent.clone())));
    }
    names
}

/// Lists the fingerprint folders of all profiles in `build_dir`, each after the name of its package.
pub(crate) fn fingerprint_folders(build_dir: &Path) -> Vec<(String, PathBuf)> {
    let name_of = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    // With an explicit target, the folder of a profile is one level deeper. The real programs have
    // a build directory of their own, with its own record of the sources.
    let targets = entries(build_dir).filter(|folder| {
        !is_profile(folder) && !folder.ends_with(crate::targets::REAL_PROGRAMS_FOLDER)
    });
    let folders = entries(build_dir).chain(targets.flat_map(|target| entries(&target)));
    let mut found = Vec::new();
    for profile in folders.filter(|folder| is_profile(folder)) {
        // Cargo's old layout is `.fingerprint/NAME-HASH`.
        for folder in entries(&profile.join(".fingerprint")) {
            found.extend(name_of(&folder).rsplit_once('-').map(|(name, _)| (name.into(), folder)));
        }
        // Its new layout is `build/NAME/HASH/fingerprint`.
        for package in entries(&profile.join("build")) {
            let folders = entries(&package).map(|unit| unit.join("fingerprint"));
            found.extend(folders.filter(|it| it.is_dir()).map(|it| (name_of(&package), it)));
        }
    }
    found
}

fn is_profile(folder: &Path) -> bool {
    folder.join("build").is_dir()
}

fn is_dep_info(file: &Path) -> bool {
    file.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"dep-"))
}

fn has_file_since(folder: &Path, time: SystemTime) -> bool {
    entries(folder).filter_map(|file| file.metadata().ok()?.modified().ok()).any(|it| it >= time)
}

/// Returns the paths in a folder, or nothing if it cannot be read.
pub(crate) fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dependents_are_found_at_any_depth_whatever_the_line_endings() {
        let lock_file = "version = 4\n\
            [[package]]\nname = \"kvraft\"\nversion = \"0.1.0\"\ndependencies = [\n \"raft 0.1.0\",\n]\n\
            [[package]]\nname = \"labgob\"\nversion = \"0.1.0\"\n\
            [[package]]\nname = \"raft\"\nversion = \"0.1.0\"\ndependencies = [\n \"labgob\",\n]\n\
            [[package]]\nname = \"suite\"\ndependencies = [\n \"labgob\",\n \"kvraft\",\n]\n";
        for text in [lock_file, &lock_file.replace('\n', "\r\n")] {
            let found = with_dependents(text, HashSet::from(["raft".to_owned()]));
            assert_eq!(found, ["raft", "kvraft", "suite"].map(str::to_owned).into());
        }
    }
}
