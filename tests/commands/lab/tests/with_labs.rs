//! `RAFT=folder` as users type it: the copy of the workspace that it builds in.
//!
//! Goal: whatever editors leave in a folder, the copy has the sources, and nothing else. Method: the script that `make` calls, in a small
//! workspace full of debris, as a user who may not read everything.
#![cfg(unix)]

use std::{
    fs::{self, Permissions},
    os::unix::{
        fs::{PermissionsExt, symlink},
        process::CommandExt,
    },
    path::{Path, PathBuf},
    process::{Command, Output},
};

use nix::{
    sys::stat::Mode,
    unistd::{Uid, mkfifo},
};
use tempfile::TempDir;

/// A user who owns nothing.
const NOBODY: u32 = 65534;

fn write(root: &Path, file: &str, text: &str) {
    let file = root.join(file);
    fs::create_dir_all(file.parent().expect("it is in a folder")).expect("it can be made");
    fs::write(file, text).expect("it can be written");
}

/// A workspace, and in it a Raft of a student's.
fn workspace() -> TempDir {
    // A name that a shell would not take for one word.
    let folder = tempfile::Builder::new().prefix("pa  ths it's ü").tempdir();
    let folder = folder.expect("a temporary folder can be made");
    let root = folder.path();
    fs::set_permissions(root, Permissions::from_mode(0o777)).expect("it is ours");
    write(root, "Cargo.toml", "[workspace.package]\nversion = \"0.1.0\"\n");
    write(root, "raft/src/lib.rs", "reference");
    write(root, "labrpc/src/lib.rs", "labrpc");
    write(root, "mine/Cargo.toml", "[package]\nname = \"raft\"\n");
    write(root, "mine/src/lib.rs", "mine");
    write(root, "mine/src/deep/er.rs", "deep");
    symlink("../../labrpc/src/lib.rs", root.join("mine/src/linked.rs")).expect("a link can be made");
    folder
}

/// The script, in the folder of a workspace.
fn with_labs(root: &Path, raft: &str) -> Output {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../.ci/with-labs");
    let mut command = Command::new("sh");
    command.arg("-c").arg(fs::read_to_string(script).expect("it is there")).arg("with-labs");
    command.arg(root.join("target/copy/workspace")).arg(format!("raft={raft}")).current_dir(root);
    if Uid::effective().is_root() {
        // A user who may read everything sees no closed folders.
        command.uid(NOBODY);
    }
    command.output().expect("a shell can be started")
}

/// All files below a folder, sorted, by their paths in it.
fn files(folder: &Path) -> Vec<PathBuf> {
    let mut left = vec![folder.to_owned()];
    let mut found = Vec::new();
    while let Some(path) = left.pop() {
        if path.is_dir() {
            left.extend(fs::read_dir(path).expect("it can be listed").map(|entry| entry.expect("so").path()));
        } else {
            found.push(path.strip_prefix(folder).expect("it is inside").to_owned());
        }
    }
    found.sort();
    found
}

const SOURCES: [&str; 6] = [
    "Cargo.toml",
    "labrpc/src/lib.rs",
    "raft/Cargo.toml",
    "raft/src/deep/er.rs",
    "raft/src/lib.rs",
    "raft/src/linked.rs",
];

/// Copies, and wants these sources, in addition to what is left in `mine` by its own name.
#[track_caller]
fn check(root: &Path, notes: &[&str]) {
    let output = with_labs(root, "mine");
    let complaint = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{complaint}");
    let copy = root.join("target/copy/workspace");
    let copied: Vec<PathBuf> = files(&copy).into_iter().filter(|file| !file.starts_with("mine")).collect();
    assert_eq!(copied, SOURCES.map(PathBuf::from));
    assert_eq!(fs::read_to_string(copy.join("raft/src/lib.rs")).expect("it is there"), "mine");
    assert_eq!(fs::read_to_string(copy.join("raft/src/linked.rs")).expect("it is there"), "labrpc");
    let version = fs::read_to_string(copy.join("Cargo.toml")).expect("it is there");
    assert!(version.contains("version = \"0.1.0+copy\""), "{version}");
    let notes_printed: Vec<&str> = complaint.lines().filter(|line| line.contains(": mine")).collect();
    for note in notes {
        assert!(complaint.contains(note), "`{note}` is missing in: {complaint}");
    }
    assert!(!notes.is_empty() || complaint.is_empty(), "{notes_printed:?} in: {complaint}");
}

#[test]
fn a_clean_folder_is_copied() {
    check(workspace().path(), &[]);
}

/// Goal: a crate from a blank handout is built among programs that ask ours for more. Method: the features that it lacks are there, and empty.
#[test]
fn features_of_the_reference_are_there() {
    let folder = workspace();
    write(
        folder.path(),
        "raft/Cargo.toml",
        "[package]\nname = \"raft\"\n[features]\ndisk = []\nfaults = [\"disk\"]\n[lib]\n",
    );
    write(
        folder.path(),
        "mine/Cargo.toml",
        "[package]\nname = \"raft\"\n[features]\ndisk = [\"mine\"]\nmine = []\n",
    );
    assert!(with_labs(folder.path(), "mine").status.success());
    let copied =
        fs::read_to_string(folder.path().join("target/copy/workspace/raft/Cargo.toml")).expect("a manifest");
    assert_eq!(copied, "[package]\nname = \"raft\"\n[features]\nfaults = []\ndisk = [\"mine\"]\nmine = []\n");
}

#[test]
fn links_backups_and_swap_files_are_no_sources() {
    let folder = workspace();
    let source = folder.path().join("mine/src");
    let link = |to: &str, name: &str| symlink(to, source.join(name)).expect("a link can be made");
    link("somebody@somewhere.1234:5678", ".#lib.rs");
    link("nowhere.rs", "gone.rs");
    link("itself.rs", "itself.rs");
    link("..", "up");
    link(".", "here");
    link("../..", "top");
    for name in ["lib.rs~", "#lib.rs#", ".lib.rs.swp", "lib.rs.orig", "lib.rs.bak"] {
        write(&source, name, "debris");
    }
    mkfifo(&source.join("pipe"), Mode::S_IRWXU).expect("a pipe can be made");
    // In a crate of the workspace just the same.
    symlink("nowhere", folder.path().join("labrpc/src/.#lib.rs")).expect("a link can be made");
    symlink("nowhere", folder.path().join("labrpc/src/other.rs")).expect("a link can be made");
    check(folder.path(), &[]);
}

#[test]
fn what_may_not_be_read_is_left_out_with_a_note() {
    let folder = workspace();
    let source = folder.path().join("mine/src");
    write(&source, "closed/secret.rs", "x");
    write(&source, "private.rs", "x");
    for name in ["closed", "private.rs"] {
        fs::set_permissions(source.join(name), Permissions::from_mode(0o000)).expect("it is ours");
    }
    check(folder.path(), &["mine/src/closed is left out: no permission", "mine/src/private.rs is left out"]);
    fs::set_permissions(source.join("closed"), Permissions::from_mode(0o700)).expect("it is ours");
}

#[test]
fn a_folder_without_a_raft_is_refused() {
    let folder = workspace();
    let output = with_labs(folder.path(), "labrpc");
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("no folder with a crate named raft"));
}
