//! The workspace in which submissions are built: ours, with theirs laid over it.
//!
//! It stays where it is from one submission to the next, so that cargo builds again only what differs. Cargo goes by paths and
//! times; so there is one folder for it, and a file that differs is written again. It is in use by one build at a time.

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

/// Files of the workspace itself that have a say in the build.
const FILES: [&str; 5] = ["Cargo.lock", "Cargo.toml", "clippy.toml", "rust-toolchain.toml", "rustfmt.toml"];
/// Solutions that are no part of the workspace.
pub(super) const FIXTURES: &str = "tests/solutions";

/// The scratch workspace and cargo's folder for it, in use by us.
pub(super) struct Scratch {
    pub(super) workspace: PathBuf,
    /// That of the tests, if they are built without the submission.
    pub(super) judge: PathBuf,
    /// Where its programs are.
    pub(super) tests: PathBuf,
    pub(super) target: PathBuf,
    _lock: Lock,
}

impl Scratch {
    /// Opens the scratch workspace in `cache`; waits while somebody else builds there.
    ///
    /// # Errors
    /// If the folder cannot be written, or holds something that no grading has made: a build removes what is not its own.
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

    /// Whether no build has come to its end here. The first one takes minutes, whatever is handed in.
    pub(super) fn is_new(&self) -> bool {
        !self.target.join(BUILT).exists()
    }

    /// One has.
    pub(super) fn is_built(&self) -> io::Result<()> {
        fs::write(self.target.join(BUILT), "")
    }

    /// Makes the workspace consist of these files. Returns whether one of them differs from what was there.
    pub(super) fn place(&self, files: &Files) -> io::Result<bool> {
        place(&self.workspace, files)
    }

    /// The same for the workspace of the tests. Cargo itself writes its lock file there, which the labs' crates have a say in.
    pub(super) fn place_judge(&self, files: &Files) -> io::Result<()> {
        let lock = Path::new("Cargo.lock");
        let mut files = files.clone();
        if let Ok(written) = fs::read(self.judge.join(lock)) {
            files.insert(lock.into(), written);
        }
        place(&self.judge, &files).map(drop)
    }
}

/// Waits until nobody builds in this cache, and keeps it so.
pub(super) fn lock(cache: &Path) -> io::Result<Lock> {
    Lock::wait(&cache.join(LOCK))
}

/// Whether a build has come to its end in this cache.
pub(super) fn is_built(cache: &Path) -> bool {
    cache.join(TARGET).join(BUILT).exists()
}

const TARGET: &str = "target";
/// There after the first build.
const BUILT: &str = "built";
/// By it a cache is known.
const LOCK: &str = "lock";

/// Makes a folder consist of these files: writes what differs, removes what is too many.
fn place(workspace: &Path, files: &Files) -> io::Result<bool> {
    let mut mirror = Mirror::new(workspace);
    files.iter().try_for_each(|(path, bytes)| mirror.write(path, bytes))?;
    mirror.finish()
}

/// The workspace as it should be, from the folder where it stands.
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
    Ok(members.into_iter().flatten().filter_map(|member| member.as_str().map(str::to_owned)).collect())
}

/// Reads all sources in a folder of the workspace.
pub(super) fn read_folder(workspace: &Path, folder: &Path, files: &mut Files) -> io::Result<()> {
    for (path, original) in list(&workspace.join(folder), folder, &|path| path == Path::new(FIXTURES))? {
        files.insert(path, fs::read(original)?);
    }
    Ok(())
}

/// Puts a submission in its place: all that a student may write is theirs, the rest is `pristine`.
///
/// Their crates may not contain `unsafe`: it could read the secret of a run from memory.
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
        // Tests of the staff's own are next to examples for all labs, and must compile without those that were hidden.
        let is_another =
            |lab: Lab| labs.contains(&lab) && !is_built_like(pristine, &files, Path::new(lab.folder()));
        let others: Vec<Lab> = Lab::ALL.into_iter().filter(|lab| is_another(*lab)).collect();
        leave_out_examples(&mut files, *highest, |lab| others.contains(&lab));
    }
    for lab in labs {
        let path = Path::new(lab.folder()).join("Cargo.toml");
        let manifest = without_unsafe(document(&files, &path)?);
        files.insert(path, manifest.into_bytes());
        if !is_built_like(pristine, &files, Path::new(lab.folder())) {
            inside::manifests(lab.folder()).for_each(|path| replace(&mut files, &path, inside::left_out));
        }
    }
    Ok(files)
}

/// A Raft from an older handout looks for what is given among its own files.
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

/// Takes the text out of all sources that the tests of these labs do not stand on: what the compiler can be made to read aloud is no solution of
/// a later lab. The files stay, because cargo looks for them.
fn hide_others(files: &mut Files, labs: &[Lab]) -> io::Result<()> {
    let Some(scope) = labs.iter().max().and_then(|&lab| Scope::new(lab, None)) else { return Ok(()) };
    let needed = scope.folders();
    let others: Vec<String> = members(files)?.into_iter().filter(|member| !needed.contains(member)).collect();
    let is_other = |path: &Path| others.iter().any(|member| path.starts_with(member));
    for (path, text) in files.iter_mut() {
        if path.extension().is_some_and(|kind| kind == "rs") && is_other(path) {
            text.clear();
        }
    }
    Ok(())
}

/// Whether a solution has all the files of ours: then it was made by filling in its functions, and tests may look inside.
fn is_built_like(pristine: &Files, theirs: &Files, folder: &Path) -> bool {
    pristine.keys().filter(|path| path.starts_with(folder.join("src"))).all(|path| theirs.contains_key(path))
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
        // A folder where a file was, and a file where a folder was.
        scratch.place(&files(&[("a", "3"), ("c.rs", "2"), ("d/e.rs", "4")])).expect("it can be written");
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
        assert_eq!(changed, "[package]\nname = \"raft\"\n\n[lints.rust]\nunsafe_code = \"forbid\"\n");
    }
}
