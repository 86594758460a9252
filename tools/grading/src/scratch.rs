//! The scratch workspace in which submissions are built: our files, overlaid with the student's.
//!
//! It is kept from one submission to the next, so that Cargo rebuilds only what changed. Cargo
//! relies on paths and modification times, so the folder is always the same and only changed files
//! are rewritten. One build uses it at a time.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use toml_edit::{DocumentMut, Item, Table, value};
use xtask::files::{Mirror, list};

use super::{
    lock::Lock,
    submission::{Files, names_given},
};
use handout::{Lab, Scope, inside, leave_out_examples};

/// The top-level files of the workspace that affect the build.
const FILES: [&str; 5] =
    ["Cargo.lock", "Cargo.toml", "clippy.toml", "rust-toolchain.toml", "rustfmt.toml"];
/// The folder of solutions that are not workspace members.
pub(super) const FIXTURES: &str = "tests/solutions";

/// The scratch workspace and its target folder, locked by this process.
pub(super) struct Scratch {
    pub(super) workspace: PathBuf,
    /// The workspace for the tests that are built without the submission.
    pub(super) judge: PathBuf,
    /// The target folder of that workspace's executables.
    pub(super) tests: PathBuf,
    pub(super) target: PathBuf,
    _lock: Lock,
}

impl Scratch {
    /// Opens the scratch workspace in `cache`, waiting while another process builds there.
    ///
    /// # Errors
    /// If the folder cannot be written, or contains files that grading did not create. A build
    /// would delete such files.
    pub(super) fn open(cache: &Path) -> io::Result<Self> {
        fs::create_dir_all(cache)?;
        let cache = cache.canonicalize()?;
        let is_ours = cache.join(LOCK).is_file() || fs::read_dir(&cache)?.next().is_none();
        if !is_ours {
            let what = "has files that no grading has made; name a new or an empty folder";
            return Err(io::Error::other(format!("--cache {} {what}", cache.display())));
        }
        let lock = lock(&cache)?;
        let folders = ["workspace", "judge", "tests", TARGET].map(|name| cache.join(name));
        folders.iter().try_for_each(fs::create_dir_all)?;
        let [workspace, judge, tests, target] = folders;
        let scratch = Self { workspace, judge, tests, target, _lock: lock };
        Ok(scratch)
    }

    /// Returns true if no build has completed here yet. The first takes minutes for any submission.
    pub(super) fn is_new(&self) -> bool {
        !self.target.join(BUILT).exists()
    }

    /// Records that a build has completed.
    pub(super) fn is_built(&self) -> io::Result<()> {
        fs::write(self.target.join(BUILT), "")
    }

    /// Makes the workspace contain exactly these files. Returns whether any of them changed.
    pub(super) fn place(&self, files: &Files) -> io::Result<bool> {
        place(&self.workspace, files)
    }

    /// Like `place`, for the tests' workspace. Its lock file is kept, because Cargo rewrites it
    /// there to match the lab crates.
    pub(super) fn place_judge(&self, files: &Files) -> io::Result<()> {
        let lock = Path::new("Cargo.lock");
        let mut files = files.clone();
        if let Ok(written) = fs::read(self.judge.join(lock)) {
            files.insert(lock.into(), written);
        }
        place(&self.judge, &files).map(drop)
    }
}

/// Locks this cache, waiting until no other process builds in it.
pub(super) fn lock(cache: &Path) -> io::Result<Lock> {
    Lock::wait(&cache.join(LOCK))
}

/// Returns whether a build has completed in this cache.
pub(super) fn is_built(cache: &Path) -> bool {
    cache.join(TARGET).join(BUILT).exists()
}

const TARGET: &str = "target";
/// A marker file that exists after the first build.
const BUILT: &str = "built";
/// The lock file, which also identifies a folder as a cache.
const LOCK: &str = "lock";

/// Makes a folder contain exactly these files, by writing changed files and removing extra ones.
fn place(workspace: &Path, files: &Files) -> io::Result<bool> {
    let mut mirror = Mirror::new(workspace);
    files.iter().try_for_each(|(path, bytes)| mirror.write(path, bytes))?;
    mirror.finish()
}

/// Reads the original files of the workspace.
pub(super) fn pristine(workspace: &Path) -> io::Result<Files> {
    let mut files = Files::new();
    for name in FILES.iter().filter(|name| workspace.join(name).is_file()) {
        files.insert(name.into(), fs::read(workspace.join(name))?);
    }
    for member in members(&files)? {
        read_folder(workspace, Path::new(&member), &mut files)?;
    }
    Ok(files)
}

fn members(files: &Files) -> io::Result<Vec<String>> {
    let manifest = document(files, Path::new("Cargo.toml"))?;
    let members = manifest["workspace"]["members"].as_array();
    Ok(members
        .into_iter()
        .flatten()
        .filter_map(|member| member.as_str().map(str::to_owned))
        .collect())
}

/// Reads all sources in a folder of the workspace.
pub(super) fn read_folder(workspace: &Path, folder: &Path, files: &mut Files) -> io::Result<()> {
    for (path, original) in
        list(&workspace.join(folder), folder, &|path| path == Path::new(FIXTURES))?
    {
        files.insert(path, fs::read(original)?);
    }
    Ok(())
}

/// Overlays a submission on the workspace. Files that students may write come from `theirs`, and
/// the rest from `pristine`.
///
/// The student's crates may not use `unsafe`, which could read a run's secret from memory.
pub(super) fn lay_over(
    pristine: &Files,
    labs: &[Lab],
    theirs: &Files,
    is_students: impl Fn(Lab, &Path) -> bool,
) -> io::Result<Files> {
    let mut files = pristine.clone();
    files.retain(|path, _| !labs.iter().any(|&lab| is_students(lab, path)));
    files.extend(theirs.clone());
    add_given(&mut files);
    hide_others(&mut files, labs)?;
    if let Some(highest) = labs.iter().max() {
        // The staff's own tests share a crate with examples for all labs, and that crate must
        // compile without the hidden labs.
        let is_another = |lab: Lab| {
            labs.contains(&lab) && !is_built_like(pristine, &files, Path::new(lab.folder()))
        };
        let others: Vec<Lab> = Lab::ALL.into_iter().filter(|lab| is_another(*lab)).collect();
        leave_out_examples(&mut files, *highest, |lab| others.contains(&lab));
    }
    for lab in labs {
        let path = Path::new(lab.folder()).join("Cargo.toml");
        let manifest = without_unsafe(document(&files, &path)?);
        files.insert(path, manifest.into_bytes());
        if !is_built_like(pristine, &files, Path::new(lab.folder())) {
            inside::manifests(lab.folder())
                .for_each(|path| replace(&mut files, &path, inside::left_out));
        }
    }
    Ok(files)
}

/// Copies the provided files into `raft/src`, where a Raft from an older handout expects them.
fn add_given(files: &mut Files) {
    if files.get(Path::new("raft/src/lib.rs")).is_none_or(|lib| names_given(lib)) {
        return;
    }
    for name in ["apply.rs", "persister.rs"] {
        if let Some(ours) = files.get(&Path::new("raft/given").join(name)).cloned() {
            files.insert(Path::new("raft/src").join(name), ours);
        }
    }
}

/// Changes the text of a file.
pub(super) fn replace(files: &mut Files, path: &Path, change: impl FnOnce(&str) -> String) {
    if let Some(bytes) = files.get_mut(path) {
        *bytes = change(&String::from_utf8_lossy(bytes)).into_bytes();
    }
}

/// Empties all source files that these labs' tests do not depend on, so that the compiler cannot be
/// made to print a later lab's solution. The files remain, because Cargo looks for them.
fn hide_others(files: &mut Files, labs: &[Lab]) -> io::Result<()> {
    let Some(scope) = labs.iter().max().and_then(|&lab| Scope::new(lab, None)) else {
        return Ok(());
    };
    let needed = scope.folders();
    let others: Vec<String> =
        members(files)?.into_iter().filter(|member| !needed.contains(member)).collect();
    let is_other = |path: &Path| others.iter().any(|member| path.starts_with(member));
    for (path, text) in files.iter_mut() {
        if path.extension().is_some_and(|kind| kind == "rs") && is_other(path) {
            text.clear();
        }
    }
    Ok(())
}

/// Returns whether a solution has all the files of the reference. If so, it was made by filling in
/// the reference's functions, and tests may use its internals.
fn is_built_like(pristine: &Files, theirs: &Files, folder: &Path) -> bool {
    pristine
        .keys()
        .filter(|path| path.starts_with(folder.join("src")))
        .all(|path| theirs.contains_key(path))
}

fn without_unsafe(mut manifest: DocumentMut) -> String {
    let mut rust = Table::new();
    rust["unsafe_code"] = value("forbid");
    let mut lints = Table::new();
    lints.set_implicit(true);
    lints["rust"] = Item::Table(rust);
    manifest["lints"] = Item::Table(lints);
    manifest.to_string()
}

fn document(files: &Files, path: &Path) -> io::Result<DocumentMut> {
    let broken = |problem: String| io::Error::other(format!("{}: {problem}", path.display()));
    let bytes = files.get(path).ok_or_else(|| broken("not there".into()))?;
    let text = str::from_utf8(bytes).map_err(|error| broken(error.to_string()))?;
    text.parse().map_err(|error: toml_edit::TomlError| broken(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_workspace_is_what_is_placed_and_nothing_else() {
        let dir = tempfile::tempdir().expect("a temporary folder can be made");
        let scratch = Scratch::open(dir.path()).expect("it is free");
        let files = |list: &[(&str, &str)]| -> Files {
            list.iter().map(|(path, text)| (path.into(), (*text).into())).collect()
        };
        scratch.place(&files(&[("a/b.rs", "1"), ("c.rs", "2")])).expect("it can be written");
        let kept = fs::metadata(scratch.workspace.join("c.rs"))
            .and_then(|file| file.modified())
            .expect("it is there");
        // Replace a folder with a file, and a file with a folder.
        scratch
            .place(&files(&[("a", "3"), ("c.rs", "2"), ("d/e.rs", "4")]))
            .expect("it can be written");
        scratch.place(&files(&[("a/b.rs", "1"), ("c.rs", "2")])).expect("it can be written");
        assert!(!scratch.workspace.join("d/e.rs").exists());
        assert_eq!(fs::read(scratch.workspace.join("a/b.rs")).expect("it is there"), b"1");
        let now = fs::metadata(scratch.workspace.join("c.rs"))
            .and_then(|file| file.modified())
            .expect("it is there");
        assert_eq!(now, kept, "what does not differ keeps its time");
    }

    #[test]
    fn a_folder_with_somebodys_work_is_no_cache() {
        let dir = tempfile::tempdir().expect("a temporary folder can be made");
        fs::create_dir(dir.path().join("workspace")).expect("it can be made");
        fs::write(dir.path().join("workspace/thesis.tex"), "years").expect("it can be written");
        let refused = Scratch::open(dir.path()).err().expect("it is not ours").to_string();
        assert!(refused.contains("has files that no grading has made"), "{refused}");
    }

    #[test]
    fn graded_crates_forbid_unsafe() {
        let manifest = "[package]\nname = \"raft\"\n\n[lints]\nworkspace = true\n";
        let changed = without_unsafe(manifest.parse().expect("this is TOML"));
        assert_eq!(
            changed,
            "[package]\nname = \"raft\"\n\n[lints.rust]\nunsafe_code = \"forbid\"\n"
        );
    }
}
