//! A workspace that is moved or copied with all that it has built.
//!
//! Goal: its programs belong to the new place, and are built again only once. Method: `make` and cargo in a small workspace whose `lab` prints
//! where it was built.
#![cfg(unix)]

use std::{fs, path::Path, process::Command};

const FILES: [(&str, &str); 3] = [
    ("Cargo.toml", "[workspace]\n[package]\nname = \"lab\"\nedition = \"2024\"\n"),
    ("src/main.rs", "fn main() { print!(env!(\"CARGO_MANIFEST_DIR\")) }"),
    ("Makefile", "run:\n\t@$(call build,lab); target/debug/lab\ninclude build.mk\n"),
];

/// Where the program was built, and whether that was just now.
fn run(root: &Path) -> (String, bool) {
    let mut make = Command::new("make");
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(|name| name.starts_with("MAKE") || name.ends_with("_DIR")) {
            make.env_remove(name);
        }
    }
    let output = make.arg("run").current_dir(root).output().expect("make is there");
    let said = rig::text(&output.stderr);
    assert!(output.status.success(), "{said}");
    (rig::text(&output.stdout), said.contains("The first build of lab"))
}

#[test]
fn a_moved_workspace_builds_its_programs_again() {
    let folder = tempfile::tempdir().expect("a temporary folder can be made");
    let folder = folder.path().canonicalize().expect("it is there");
    let [first, copied, moved] = ["last year's ü", "this year", "moved"].map(|name| folder.join(name));
    fs::create_dir_all(first.join("src")).expect("it can be made");
    for (file, text) in FILES {
        fs::write(first.join(file), text).expect("it can be written");
    }
    fs::write(first.join("build.mk"), include_str!("../../build.mk")).expect("it can be written");
    let is_built_once = |root: &Path| {
        assert_eq!([run(root), run(root)], [true, false].map(|now| (root.display().to_string(), now)));
    };
    is_built_once(&first);
    let copy = Command::new("cp").arg("-Rp").args([&first, &copied]).status();
    assert!(copy.is_ok_and(|status| status.success()), "it can be copied");
    is_built_once(&copied);
    fs::rename(&first, &moved).expect("it can be moved");
    is_built_once(&moved);
}
