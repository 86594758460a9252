//! Finds the full workspace, and reads the files that are handed out.

use std::{
    collections::BTreeMap,
    env, fs, io,
    path::{Path, PathBuf},
};

use xtask::{copy::STAND_IN_RAFT_FOLDER, files::list_source_entries};

use crate::{HandoutScope, Lab, chapters, editors, modules::Module};

/// The page that lists the student's commands and the functions to write. Only a handout has it.
pub(crate) const TASK_PAGE: &str = "HANDOUT.md";

/// The general files of the workspace, such as its build configuration, that are handed out. The
/// remaining ones are needed only for work on the reference solutions.
const GENERAL_WORKSPACE_FILES: &[&str] = &[
    ".gitattributes",
    ".gitignore",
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
const HANDED_OUT_CRATE_ENTRIES: [&str; 5] =
    ["Cargo.toml", "README.md", "benches", "examples", "src"];

/// The folder of the crates that replace the lab solutions in the test programs when each server
/// has its own process, as in `make test-2A ISOLATE=1`.
const FORWARDERS_FOLDER: &str = "tests/isolation/forwarders";

/// The folder of a crate's own tests. It is handed out unless the crate is in
/// `CRATES_WITH_OMITTED_TESTS`.
const CRATE_TESTS_FOLDER: &str = "tests";
/// The crates whose tests are omitted, because they cover the framework or the whole documentation.
pub(crate) const CRATES_WITH_OMITTED_TESTS: [&str; 9] = [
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
const POLICIES_FOLDER: &str = "tools/grading/policy";

/// The contents of files, by their paths relative to the workspace.
pub type Files = BTreeMap<PathBuf, Vec<u8>>;

/// Returns the workspace that this command was built from. If that no longer exists, returns the
/// one that contains the current folder.
pub fn find_workspace_root() -> Option<PathBuf> {
    let built_from =
        Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().find(|folder| is_workspace(folder));
    built_from.map(Path::to_path_buf).or_else(enclosing_workspace)
}

/// Returns the workspace that contains the current folder.
pub fn enclosing_workspace() -> Option<PathBuf> {
    let here = env::current_dir().ok()?;
    here.ancestors().find(|folder| is_workspace(folder)).map(Path::to_path_buf)
}

/// Returns whether this workspace is a handout, and so lacks the solution of its last lab.
pub fn is_handout(workspace: &Path) -> bool {
    workspace.join(TASK_PAGE).exists()
}

/// Returns whether a handout can reuse the reference's build of the crate in this folder. The
/// sources of such a crate must be handed out unchanged.
pub(crate) fn is_shared_with_reference(folder: &Path) -> bool {
    // `cluster` is the only crate of the framework that depends on a lab.
    xtask::copy::is_framework_crate(folder) && folder != Path::new("tests/framework/cluster")
}

fn is_workspace(folder: &Path) -> bool {
    ["Cargo.toml", "labgob/Cargo.toml", "labrpc/Cargo.toml"]
        .iter()
        .all(|file| folder.join(file).is_file())
}

/// Reads the files that are handed out, unchanged. This needs neither git nor a repository.
pub(crate) fn read(workspace: &Path, scope: &HandoutScope) -> io::Result<Files> {
    let mut files = Files::new();
    for name in GENERAL_WORKSPACE_FILES.iter().chain(&editors::FILES) {
        if workspace.join(name).is_file() {
            files.insert(name.into(), fs::read(workspace.join(name))?);
        }
    }
    for folder in scope.folders() {
        let own_tests =
            (!CRATES_WITH_OMITTED_TESTS.contains(&folder)).then_some(CRATE_TESTS_FOLDER);
        for name in HANDED_OUT_CRATE_ENTRIES.into_iter().chain(own_tests) {
            read_all(workspace, Path::new(folder).join(name), &mut files)?;
        }
    }
    // A solution that only another solution uses comes without its lab's pages.
    for lab in scope.omitted_labs() {
        files.remove(&Path::new(lab.folder()).join("README.md"));
    }
    read_all(workspace, POLICIES_FOLDER.into(), &mut files)?;
    for page in chapters::files(scope) {
        read_all(workspace, page, &mut files)?;
    }
    if scope.builds_on(Lab::RAFT) {
        read_all(workspace, STAND_IN_RAFT_FOLDER.into(), &mut files)?;
    }
    for lab in Lab::ALL.into_iter().filter(|lab| lab.supports_isolation() && scope.contains(*lab)) {
        read_all(
            workspace,
            Path::new(FORWARDERS_FOLDER).join(lab.solution_crate_name()),
            &mut files,
        )?;
    }
    Ok(files)
}

/// Reads all files below a folder. Their paths are relative to it.
pub(crate) fn read_folder(folder: &Path) -> io::Result<Files> {
    let mut files = Files::new();
    read_all(folder, PathBuf::new(), &mut files)?;
    Ok(files)
}

/// Reads a file, or a folder recursively. Does nothing if the path does not exist.
pub(crate) fn read_all(workspace: &Path, path: PathBuf, files: &mut Files) -> io::Result<()> {
    let full_path = workspace.join(&path);
    if full_path.is_dir() {
        for inner in list_source_entries(&full_path)? {
            read_all(workspace, path.join(inner.file_name().unwrap_or_default()), files)?;
        }
    } else if full_path.is_file() {
        files.insert(path, fs::read(full_path)?);
    }
    Ok(())
}

/// Removes a module's files. `file` is where the module was declared.
pub(crate) fn remove_module(files: &mut Files, file: &Path, module: &Module) {
    let paths = module_paths(file, module);
    files.retain(|path, _| !paths.iter().any(|own| path.starts_with(own)));
}

/// Returns the concatenated text of a module's files.
pub(crate) fn module_text(files: &Files, file: &Path, module: &Module) -> String {
    let paths = module_paths(file, module);
    let own = files.iter().filter(|(path, _)| paths.iter().any(|own| path.starts_with(own)));
    own.map(|(_, bytes)| String::from_utf8_lossy(bytes)).collect()
}

/// Returns the file and the folder in which a module's source may be.
fn module_paths(file: &Path, module: &Module) -> [PathBuf; 2] {
    let folder_of_file = file.parent().unwrap_or(Path::new(""));
    let is_root =
        matches!(file.file_stem().and_then(|stem| stem.to_str()), Some("lib" | "main" | "mod"));
    let parent = if is_root { folder_of_file.to_path_buf() } else { file.with_extension("") };
    [parent.join(format!("{}.rs", module.name)), parent.join(&module.name)]
}
