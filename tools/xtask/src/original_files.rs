//! Compares a handout with the files that it had when it was handed out or last updated.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    files::{list_files_to_copy, list_source_entries},
    freshness::hash_of,
};

/// The path, within a handout, of the archive that contains the handout's original files.
pub const ORIGINAL_FILES_ARCHIVE: &str = "tools/grading/given.tar.gz";

/// A handout as it is now, and as it was handed out. All paths are relative to its root.
#[derive(Debug)]
pub struct HandoutVersions<'a> {
    /// The root of the handout.
    pub root: &'a Path,
    /// The folder in which the original files have been unpacked.
    pub original: PathBuf,
}

impl<'a> HandoutVersions<'a> {
    /// Unpacks the original files of the handout at `root`, once for each archive.
    /// Returns `None` for a workspace that is not a handout, or if the archive cannot be read.
    pub fn open(root: &'a Path) -> Option<Self> {
        Some(Self { root, original: unpack_original(root)? })
    }

    /// Returns whether a file has been added, edited or deleted. Line endings do not count.
    pub(crate) fn is_changed(&self, file: &Path) -> bool {
        let [own, original] = [self.root, &self.original].map(|root| read_text(&root.join(file)));
        own != original && !own.lines().eq(original.lines())
    }

    /// Returns the new and changed Rust files at or below `path`.
    pub(crate) fn changed_sources(&self, path: &Path) -> Vec<PathBuf> {
        let below = list_files_to_copy(&self.root.join(path), path, &|_| false).unwrap_or_default();
        let sources = below.into_keys().chain([path.to_owned()]).filter(|file| is_rust_file(file));
        sources.filter(|file| self.is_changed(file)).collect()
    }

    /// Like [`Self::changed_sources`], but without the files that have been added or deleted, and
    /// those that `cargo fmt` has only laid out according to the learner's own settings.
    pub(crate) fn edited_sources(&self, path: &Path) -> Vec<PathBuf> {
        let mut files = self.changed_sources(path);
        files.retain(|file| self.original.join(file).exists() && self.root.join(file).exists());
        if ["rustfmt.toml", ".rustfmt.toml"].iter().any(|file| self.is_changed(file.as_ref())) {
            let code_in = |root: &Path, file: &Path| without_layout(&read_text(&root.join(file)));
            files.retain(|file| code_in(self.root, file) != code_in(&self.original, file));
        }
        files
    }

    /// Returns the Rust files, manifests and folders at or below `path` that have been deleted. A
    /// deleted folder stands for its contents.
    pub(crate) fn deleted_sources(&self, path: &Path) -> Vec<PathBuf> {
        let original = self.original.join(path);
        if !self.root.join(path).exists() {
            let is_source = is_rust_file(path) || path.ends_with("Cargo.toml") || original.is_dir();
            return Vec::from_iter((is_source && original.exists()).then(|| path.to_owned()));
        }
        let entries = list_source_entries(&original).unwrap_or_default();
        let names = entries.iter().filter_map(|entry| entry.file_name());
        names.flat_map(|name| self.deleted_sources(&path.join(name))).collect()
    }
}

/// Returns the folder with the original files, which is unpacked once for each archive.
fn unpack_original(root: &Path) -> Option<PathBuf> {
    let archive = std::path::absolute(root.join(ORIGINAL_FILES_ARCHIVE)).ok()?;
    let file = fs::metadata(&archive).ok()?;
    let version = hash_of(&(&archive, file.len(), file.modified().ok()));
    // Cargo cannot be asked if a manifest is broken, so find the target folder as `run` does.
    let targets = ["CARGO_TARGET_DIR", "CARGO_BUILD_TARGET_DIR"].map(env::var_os);
    let target = targets.into_iter().flatten().find(|it| !it.is_empty()).unwrap_or("target".into());
    let folder = root.join(target).join(format!("xtask/original-{version:x}"));
    if !folder.is_dir() {
        // Rename the finished folder, so that another `make` never sees a part of it.
        let partial = folder.with_extension(std::process::id().to_string());
        fs::create_dir_all(&partial).ok()?;
        let tar = Command::new("tar").arg("-xzmof").arg(archive).current_dir(&partial).output();
        if !tar.is_ok_and(|tar| tar.status.success()) || fs::rename(&partial, &folder).is_err() {
            fs::remove_dir_all(partial).ok()?;
        }
    }
    folder.is_dir().then_some(folder)
}

/// Removes the characters that rustfmt adds or removes when it breaks lines in other places.
fn without_layout(code: &str) -> String {
    code.replace(|it: char| it.is_whitespace() || ",;{}".contains(it), "")
}

fn is_rust_file(path: &Path) -> bool {
    path.extension().is_some_and(|kind| kind == "rs")
}

/// Returns the text of a file, which is empty if the file cannot be read.
pub(crate) fn read_text(file: &Path) -> String {
    let bytes = fs::read(file).unwrap_or_default();
    String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').to_owned()
}
