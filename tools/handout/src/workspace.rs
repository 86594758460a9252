//! Where the reference is, and which of its files are handed out.

use std::{
    collections::BTreeMap,
    env, fs, io,
    path::{Path, PathBuf},
};

use runner::workspace::sources;

use super::{
    chapters,
    gated::Module,
    scope::{Lab, Scope},
};

/// The page that only a handout has.
pub(super) const PAGE: &str = "HANDOUT.md";

/// The workspace's own files that are handed out. The others concern the reference, not a lab.
const FILES: &[&str] = &[
    ".gitignore",
    ".vscode/settings.json",
    "Cargo.lock",
    "Cargo.toml",
    "LICENSE",
    "Makefile",
    "clippy.toml",
    "rust-toolchain.toml",
    "rustfmt.toml",
    "tools/xtask/run",
];

/// The entries of a crate's folder that are handed out. Anything else, including anything added
/// later, concerns the reference: other solutions, tests of the framework, and maintainers' tools.
const OF_A_CRATE: [&str; 9] = [
    "Cargo.toml",
    "README.md",
    "benches",
    "examples",
    "given",
    "programs",
    "server",
    "src",
    "wire",
];

/// An in-memory log that replaces Raft: `make test-3A RAFT=stand-in`.
const IN_MEMORY_LOG: &str = "tests/solutions/stand-in-raft";

/// The crates that replace the labs when each server has its own process: `make test-2A ISOLATE=1`.
const ISOLATED: &str = "tests/isolation/stand-ins";

/// The folder of a crate's own tests. It is handed out unless the crate is in `WITHOUT_TESTS`.
const OWN_TESTS: &str = "tests";
/// The crates whose tests are omitted, because they cover the framework or the whole documentation.
pub(super) const WITHOUT_TESTS: [&str; 9] = [
    "tools/xtask",
    "tools/lab",
    "tools/watch",
    "tools/play",
    "tools/search",
    "tools/check",
    "tests/suites/my-tests",
    "tools/grading",
    "tools/handout",
];
/// The folder of policy files, which grading reads.
const POLICIES: &str = "tools/grading/policy";

/// The text of files by their path inside the workspace.
pub(super) type Files = BTreeMap<PathBuf, Vec<u8>>;

/// Returns the workspace that this command was built from. If that no longer exists, returns the
/// one that contains the current folder.
pub fn find() -> Option<PathBuf> {
    let built_from =
        Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().find(|folder| is_workspace(folder));
    built_from.map(Path::to_path_buf).or_else(around)
}

/// Returns the workspace that contains the current folder.
pub fn around() -> Option<PathBuf> {
    let here = env::current_dir().ok()?;
    here.ancestors().find(|folder| is_workspace(folder)).map(Path::to_path_buf)
}

/// Returns whether this workspace is a handout, and so lacks the solution of its last lab.
pub fn is_handout(workspace: &Path) -> bool {
    workspace.join(PAGE).exists()
}

fn is_workspace(folder: &Path) -> bool {
    ["Cargo.toml", "labgob/Cargo.toml", "labrpc/Cargo.toml"]
        .iter()
        .all(|file| folder.join(file).is_file())
}

/// Reads the files that are handed out, unchanged. This needs neither git nor a repository.
pub(super) fn read(workspace: &Path, scope: &Scope) -> io::Result<Files> {
    let mut files = Files::new();
    for name in FILES {
        if workspace.join(name).is_file() {
            files.insert(name.into(), fs::read(workspace.join(name))?);
        }
    }
    for folder in scope.folders() {
        let own_tests = (!WITHOUT_TESTS.contains(&folder.as_str())).then_some(OWN_TESTS);
        for name in OF_A_CRATE.into_iter().chain(own_tests) {
            read_all(workspace, Path::new(&folder).join(name), &mut files)?;
        }
    }
    read_all(workspace, POLICIES.into(), &mut files)?;
    for page in chapters::pages(scope) {
        read_all(workspace, page, &mut files)?;
    }
    if scope.has_in_memory_log() {
        read_all(workspace, IN_MEMORY_LOG.into(), &mut files)?;
    }
    for lab in Lab::ALL.into_iter().filter(|lab| scope.can_isolate() && *lab <= scope.lab()) {
        read_all(workspace, Path::new(ISOLATED).join(lab.folder()), &mut files)?;
    }
    Ok(files)
}

/// Returns the paths of all files below a folder, relative to it.
pub(super) fn all_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Files::new();
    read_all(folder, PathBuf::new(), &mut files)?;
    Ok(files.into_keys().collect())
}

/// Reads a file, or a folder recursively. Does nothing if the path does not exist.
fn read_all(workspace: &Path, path: PathBuf, files: &mut Files) -> io::Result<()> {
    let place = workspace.join(&path);
    if place.is_dir() {
        for inner in sources(&place)? {
            read_all(workspace, path.join(inner.file_name().unwrap_or_default()), files)?;
        }
    } else if place.is_file() {
        files.insert(path, fs::read(place)?);
    }
    Ok(())
}

/// Removes a module's files. `file` is where the module was declared.
pub(super) fn remove_module(files: &mut Files, file: &Path, module: &Module) {
    let places = places(file, module);
    files.retain(|path, _| !places.iter().any(|place| path.starts_with(place)));
}

/// The texts of a module's files, one after the other.
pub(super) fn module_text(files: &Files, file: &Path, module: &Module) -> String {
    let places = places(file, module);
    let own = files.iter().filter(|(path, _)| places.iter().any(|place| path.starts_with(place)));
    own.map(|(_, bytes)| String::from_utf8_lossy(bytes)).collect()
}

/// Returns the file and the folder in which a module's source may be.
fn places(file: &Path, module: &Module) -> [PathBuf; 2] {
    let folder_of_file = file.parent().unwrap_or(Path::new(""));
    let is_root =
        matches!(file.file_stem().and_then(|stem| stem.to_str()), Some("lib" | "main" | "mod"));
    let inside = if is_root { folder_of_file.to_path_buf() } else { file.with_extension("") };
    let own = match &module.path {
        Some(path) => folder_of_file.join(path),
        None => inside.join(format!("{}.rs", module.name)),
    };
    [own, inside.join(&module.name)]
}
