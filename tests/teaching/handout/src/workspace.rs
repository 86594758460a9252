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

/// Files of the workspace itself. What is not here is about the reference, not about a lab.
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

/// What is handed out of a crate. Whatever else there is in its folder, today or later, is about the reference: other solutions, tests of
/// the test framework, tools for its makers.
const OF_A_CRATE: [&str; 9] =
    ["Cargo.toml", "README.md", "benches", "examples", "given", "programs", "server", "src", "wire"];

/// An in-memory log in the place of a Raft: `make test-3A RAFT=stand-in`.
const IN_MEMORY_LOG: &str = "tests/solutions/stand-in-raft";

/// What the labs are to tests whose servers have processes of their own: `make test-2A ISOLATE=1`.
const ISOLATED: &str = "tests/isolation/stand-ins";

/// Its own tests, of each crate but those whose tests are about the test framework, or about the whole documentation.
const OWN_TESTS: &str = "tests";
/// These crates.
pub(super) const WITHOUT_TESTS: [&str; 9] = [
    "tools/xtask",
    "tests/commands/lab",
    "tests/commands/watch",
    "tests/commands/play",
    "tests/commands/search",
    "tests/commands/check",
    "tests/suites/my-tests",
    "tests/teaching/grading",
    "tests/teaching/handout",
];
/// What grading reads.
const POLICIES: &str = "tests/teaching/policy";

/// The text of files by their path inside the workspace.
pub(super) type Files = BTreeMap<PathBuf, Vec<u8>>;

/// The workspace that this command was built from; if that has gone, the one around the current folder.
pub fn find() -> Option<PathBuf> {
    let built_from = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().find(|folder| is_workspace(folder));
    built_from.map(Path::to_path_buf).or_else(around)
}

/// The workspace around the current folder.
pub fn around() -> Option<PathBuf> {
    let here = env::current_dir().ok()?;
    here.ancestors().find(|folder| is_workspace(folder)).map(Path::to_path_buf)
}

/// Whether this workspace was handed out, and has no solution of its highest lab.
pub fn is_handout(workspace: &Path) -> bool {
    workspace.join(PAGE).exists()
}

fn is_workspace(folder: &Path) -> bool {
    ["Cargo.toml", "labgob/Cargo.toml", "labrpc/Cargo.toml"].iter().all(|file| folder.join(file).is_file())
}

/// Reads what is handed out, as it is in the reference. Neither git nor what it has to say is needed.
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

/// The paths of all files below a folder, as seen from it.
pub(super) fn all_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Files::new();
    read_all(folder, PathBuf::new(), &mut files)?;
    Ok(files.into_keys().collect())
}

/// Reads a file, or a folder with all that is in it; nothing if there is none.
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

/// Takes a module's files out. `file` is where it was declared.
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

/// Where a module may be: a file, and a folder.
fn places(file: &Path, module: &Module) -> [PathBuf; 2] {
    let folder_of_file = file.parent().unwrap_or(Path::new(""));
    let is_root = matches!(file.file_stem().and_then(|stem| stem.to_str()), Some("lib" | "main" | "mod"));
    let inside = if is_root { folder_of_file.to_path_buf() } else { file.with_extension("") };
    let own = match &module.path {
        Some(path) => folder_of_file.join(path),
        None => inside.join(format!("{}.rs", module.name)),
    };
    [own, inside.join(&module.name)]
}
