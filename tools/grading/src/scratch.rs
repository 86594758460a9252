//! The scratch workspace in which submissions are built: our files, overlaid with the student's.
//!
//! It is kept from one submission to the next, so that Cargo rebuilds only what changed. Cargo
//! relies on paths and modification times, so the folder is always the same and only changed files
//! are rewritten. One build uses it at a time.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use toml_edit::DocumentMut;
use xtask::{
    cargo::Metadata,
    copy::is_framework_crate,
    files::{FolderSynchronizer, create_target_folder, list_files_to_copy},
    fingerprints::ChangedPackages,
    object_files, reuse,
};

use super::{lock::Lock, submission::Files};

/// The top-level files of the workspace that affect the build.
const TOP_LEVEL_BUILD_FILES: [&str; 5] =
    ["Cargo.lock", "Cargo.toml", "clippy.toml", "rust-toolchain.toml", "rustfmt.toml"];
/// The folder of solutions that are not workspace members.
const TEST_SOLUTIONS_FOLDER: &str = "tests/solutions";

/// The scratch workspace and its target folder, locked by this process.
pub(super) struct ScratchWorkspace {
    pub(super) workspace: PathBuf,
    /// The workspace for the tests that are built without the submission.
    pub(super) judge: PathBuf,
    /// The target folder for the executables that are built in the workspace `judge`.
    pub(super) tests: PathBuf,
    pub(super) target: PathBuf,
    /// The folder that becomes Cargo's home if the user's own cannot be used.
    pub(super) spare_cargo_home: PathBuf,
    _lock: Lock,
}

impl ScratchWorkspace {
    /// Opens the scratch workspace in `cache`, waiting while another process builds there.
    ///
    /// # Errors
    /// If the folder cannot be written, or contains files that grading did not create. A build
    /// would delete such files.
    pub(super) fn open(cache: &Path) -> io::Result<Self> {
        fs::create_dir_all(cache)?;
        let cache = cache.canonicalize()?;
        let is_ours = cache.join(LOCK_FILE).is_file() || fs::read_dir(&cache)?.next().is_none();
        if !is_ours {
            let what =
                "contains files that `lab grade` did not create; choose a new or empty folder";
            return Err(io::Error::other(format!("--cache {} {what}", cache.display())));
        }
        let lock = lock(&cache)?;
        let folders = ["workspace", "judge", "tests", TARGET_FOLDER].map(|name| cache.join(name));
        let [workspace, judge, tests, target] = folders;
        [&workspace, &judge].into_iter().try_for_each(fs::create_dir_all)?;
        [&tests, &target].into_iter().try_for_each(|folder| create_target_folder(folder))?;
        object_files::remove_outdated(&target);
        let spare_cargo_home = cache.join("cargo-home");
        Ok(Self { workspace, judge, tests, target, spare_cargo_home, _lock: lock })
    }

    /// Returns true if no build has completed here yet. The first build takes minutes, whatever the
    /// submission.
    pub(super) fn is_new(&self) -> bool {
        !self.target.join(BUILT_MARKER_FILE).exists()
    }

    /// Copies the crates that the workspace `origin` has compiled and that can be reused here. A
    /// failure is ignored, because it only makes the build take longer.
    pub(super) fn reuse_compiled_crates(&self, origin: &Path) {
        // The workspace for the tests is empty if no run is isolated.
        let mut workspaces = vec![&*self.workspace, &*self.judge];
        workspaces.retain(|folder| folder.join("Cargo.toml").is_file());
        if !reuse::has_compiled_crates(&self.target)
            && let Ok(origin) = Metadata::query_in_folder(origin)
        {
            reuse::copy_compiled_crates(&origin, &workspaces, &self.target).ok();
        }
    }

    /// Records that a build has completed.
    pub(super) fn mark_as_built(&self) -> io::Result<()> {
        fs::write(self.target.join(BUILT_MARKER_FILE), "")
    }

    /// Makes the workspace contain exactly these files. Returns whether any of them changed.
    pub(super) fn sync_workspace(&self, files: &Files) -> io::Result<bool> {
        self.sync_folder(&self.workspace, files)
    }

    /// Makes the workspace for the tests contain exactly these files. Its `Cargo.lock` is kept,
    /// because Cargo rewrites it there to match the lab crates.
    pub(super) fn sync_test_workspace(&self, files: &Files) -> io::Result<()> {
        let lock = Path::new("Cargo.lock");
        let mut files = files.clone();
        if let Ok(written) = fs::read(self.judge.join(lock)) {
            files.insert(lock.into(), written);
        }
        if !self.sync_folder(&self.judge, &files)? {
            return Ok(());
        }
        // Both workspaces share the compiled framework, which newer files would make outdated.
        let is_shared = |path: &Path| path.ancestors().any(is_framework_crate);
        for (path, bytes) in files.iter().filter(|(path, _)| is_shared(path)) {
            let twin = self.workspace.join(path);
            if fs::read(&twin).is_ok_and(|other| other == *bytes) {
                let modified = fs::metadata(twin)?.modified()?;
                File::open(self.judge.join(path))?.set_modified(modified)?;
            }
        }
        Ok(())
    }

    /// Makes a folder contain exactly these files, by writing changed files and removing extra
    /// ones. Returns whether anything changed.
    fn sync_folder(&self, workspace: &Path, files: &Files) -> io::Result<bool> {
        let mut mirror = FolderSynchronizer::new(workspace);
        files.iter().try_for_each(|(path, bytes)| mirror.write(path, bytes))?;
        let changed = mirror.finish()?;
        // If the clock has been set back, Cargo would keep the crates of the last submission.
        ChangedPackages::containing(workspace, &changed).invalidate(workspace, &self.target)?;
        Ok(!changed.is_empty())
    }
}

/// Locks this cache, waiting until no other process builds in it.
pub(super) fn lock(cache: &Path) -> io::Result<Lock> {
    Lock::acquire(&cache.join(LOCK_FILE))
}

/// Returns whether a build has completed in this cache.
pub(super) fn is_built(cache: &Path) -> bool {
    cache.join(TARGET_FOLDER).join(BUILT_MARKER_FILE).exists()
}

/// The folder of a cache that contains the compiled crates.
pub(super) const TARGET_FOLDER: &str = "target";
/// A marker file that exists after the first build.
const BUILT_MARKER_FILE: &str = "built";
/// The lock file, which also identifies a folder as a cache.
const LOCK_FILE: &str = "lock";

/// Reads the original files of the workspace.
pub(super) fn read_original_files(workspace: &Path) -> io::Result<Files> {
    let mut files = Files::new();
    for name in TOP_LEVEL_BUILD_FILES.iter().filter(|name| workspace.join(name).is_file()) {
        files.insert(name.into(), fs::read(workspace.join(name))?);
    }
    for member in workspace_members(&files)? {
        read_folder(workspace, Path::new(&member), &mut files)?;
    }
    Ok(files)
}

/// Returns the folders of the workspace's members.
pub(super) fn workspace_members(files: &Files) -> io::Result<Vec<String>> {
    let manifest = parse_toml_file(files, Path::new("Cargo.toml"))?;
    let members = manifest["workspace"]["members"].as_array();
    Ok(members
        .into_iter()
        .flatten()
        .filter_map(|member| member.as_str().map(str::to_owned))
        .collect())
}

/// Reads all sources in a folder of the workspace.
pub(super) fn read_folder(workspace: &Path, folder: &Path, files: &mut Files) -> io::Result<()> {
    for (path, original) in list_files_to_copy(&workspace.join(folder), folder, &|path| {
        path == Path::new(TEST_SOLUTIONS_FOLDER)
    })? {
        files.insert(path, fs::read(original)?);
    }
    Ok(())
}

/// Parses one of the files as TOML.
pub(super) fn parse_toml_file(files: &Files, path: &Path) -> io::Result<DocumentMut> {
    let broken = |problem: String| io::Error::other(format!("{}: {problem}", path.display()));
    let bytes = files.get(path).ok_or_else(|| broken("the file is missing".into()))?;
    let text = str::from_utf8(bytes).map_err(|error| broken(error.to_string()))?;
    text.parse().map_err(|error: toml_edit::TomlError| broken(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn syncing_leaves_exactly_the_given_files_in_the_workspace() {
        let dir = tempfile::tempdir().expect("a temporary folder can be made");
        let scratch = ScratchWorkspace::open(dir.path()).expect("it is free");
        let files = |list: &[(&str, &str)]| -> Files {
            list.iter().map(|(path, text)| (path.into(), (*text).into())).collect()
        };
        scratch
            .sync_workspace(&files(&[("a/b.rs", "1"), ("c.rs", "2")]))
            .expect("it can be written");
        let kept = fs::metadata(scratch.workspace.join("c.rs"))
            .and_then(|file| file.modified())
            .expect("it is there");
        // Replace a folder with a file, and a file with a folder.
        scratch
            .sync_workspace(&files(&[("a", "3"), ("c.rs", "2"), ("d/e.rs", "4")]))
            .expect("it can be written");
        scratch
            .sync_workspace(&files(&[("a/b.rs", "1"), ("c.rs", "2")]))
            .expect("it can be written");
        assert!(!scratch.workspace.join("d/e.rs").exists());
        assert_eq!(fs::read(scratch.workspace.join("a/b.rs")).expect("it is there"), b"1");
        let now = fs::metadata(scratch.workspace.join("c.rs"))
            .and_then(|file| file.modified())
            .expect("it is there");
        assert_eq!(now, kept, "an unchanged file must keep its modification time");
    }

    /// If the clock has been set back, the last submission's crate seems newer than the next one's
    /// sources.
    #[test]
    fn a_changed_file_outdates_a_crate_that_is_dated_in_the_future() {
        let dir = tempfile::tempdir().expect("a temporary folder can be made");
        let scratch = ScratchWorkspace::open(dir.path()).expect("it is free");
        let sync = |source: &str| {
            let manifest = ("raft/Cargo.toml".into(), "[package]\nname = \"raft\"".into());
            let files = Files::from([manifest, ("raft/src/lib.rs".into(), source.into())]);
            scratch.sync_workspace(&files).expect("it can be written");
        };
        sync("first");
        let dep_info = scratch.target.join("grade/.fingerprint/raft-0123/dep-lib-raft");
        for folder in [dep_info.with_file_name(""), scratch.target.join("grade/build")] {
            fs::create_dir_all(folder).expect("it can be made");
        }
        let future = std::time::SystemTime::now() + std::time::Duration::from_secs(3600);
        File::create(&dep_info).and_then(|file| file.set_modified(future)).expect("it is ours");
        sync("first");
        assert!(dep_info.exists());
        sync("second");
        assert!(!dep_info.exists());
    }

    /// Lab 1 needs no workspace for the tests, so that one may be written long after the other.
    #[test]
    fn a_later_workspace_for_the_tests_does_not_make_the_framework_outdated() {
        let dir = tempfile::tempdir().expect("a temporary folder can be made");
        let scratch = ScratchWorkspace::open(dir.path()).expect("it is free");
        let path = "labrpc/src/lib.rs";
        let files = Files::from([(path.into(), "same".into())]);
        scratch.sync_workspace(&files).expect("it can be written");
        let earlier = std::time::UNIX_EPOCH;
        let first = File::open(scratch.workspace.join(path));
        first.and_then(|file| file.set_modified(earlier)).expect("it is there");
        scratch.sync_test_workspace(&files).expect("it can be written");
        let second = fs::metadata(scratch.judge.join(path)).and_then(|file| file.modified());
        assert_eq!(second.expect("it is there"), earlier);
    }

    /// From version 1.97 on, `cargo clean` refuses a folder without this mark.
    #[test]
    fn the_target_folder_has_the_mark_of_cargo() {
        let dir = tempfile::tempdir().expect("a temporary folder can be made");
        let scratch = ScratchWorkspace::open(dir.path()).expect("it is free");
        assert!(scratch.target.join("CACHEDIR.TAG").is_file());
    }

    #[test]
    fn a_folder_with_other_files_is_refused_as_a_cache() {
        let dir = tempfile::tempdir().expect("a temporary folder can be made");
        fs::create_dir(dir.path().join("workspace")).expect("it can be made");
        fs::write(dir.path().join("workspace/thesis.tex"), "years").expect("it can be written");
        let refused = ScratchWorkspace::open(dir.path()).err().expect("it is not ours").to_string();
        assert!(refused.contains("contains files that `lab grade` did not create"), "{refused}");
    }
}
