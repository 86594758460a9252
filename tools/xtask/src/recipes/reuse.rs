//! `make reuse`: copies compiled third-party crates from another copy of the workspace.
//!
//! Cargo does not promise a layout of its build directory. In every layout so far, the files of a
//! package are two levels below the profile's folder and are named after the package. We copy only
//! files that are named after packages from a registry, so an unknown layout can cost a rebuild,
//! but can never make this workspace run the other one's code.

use std::{
    collections::HashSet,
    fs::{self, File},
    io,
    path::Path,
};

use xtask::cargo::{self, Metadata};

use crate::{
    build::BuildConfiguration,
    process::{Failure, MACHINE_FAULT_EXIT_CODE, Result, print},
    request::MakeInvocation,
};

/// The subfolders of `target/debug` that may hold compiled crates. `.fingerprint` is copied last:
/// cargo rebuilds every crate without a fingerprint, so an interrupted copy does no harm.
const ARTIFACT_FOLDERS: [&str; 3] = ["deps", "build", ".fingerprint"];

/// Implements `make reuse`: copies compiled third-party crates from another workspace, to shorten
/// the first build.
pub(crate) fn run(request: &MakeInvocation) -> Result {
    let other = request.require("FROM", "make reuse FROM=folder")?;
    let invalid = || {
        Failure::usage_error(
            "FROM=folder must be another copy of this workspace, in which you have already run a test",
        )
    };
    // Remove the environment variables that set cargo's output folders. They apply to this
    // workspace, but the other workspace was built with its own settings.
    let mut cargo = cargo::command();
    cargo
        .env_remove("CARGO_TARGET_DIR")
        .env_remove("CARGO_BUILD_TARGET_DIR")
        .env_remove("CARGO_BUILD_BUILD_DIR");
    let theirs = Metadata::query(cargo.current_dir(other)).map_err(|_| invalid())?;
    let ours = BuildConfiguration::without_replacements(request)?.metadata;
    let (from, to) = (theirs.build_dir.join("debug"), ours.build_dir.join("debug"));
    if theirs.root == ours.root || !from.join("build").is_dir() {
        return Err(invalid());
    }
    if from.canonicalize().ok() == to.canonicalize().ok() {
        print("Nothing to copy: both workspaces already use the same build directory.");
        return Ok(());
    }
    let lock = fs::read_to_string(theirs.root.join("Cargo.lock")).map_err(|_| invalid())?;
    copy_crates(&from, &to, &third_party_names(&lock)).map_err(|error| {
        Failure::new(
            MACHINE_FAULT_EXIT_CODE,
            format!("cannot copy {} to {}: {error}", from.display(), to.display()),
        )
    })?;
    print(
        "Copied the third-party crates. The first test still compiles the crates of this workspace.",
    );
    Ok(())
}

/// Returns the names of the packages in a lock file that come from a registry, with hyphens
/// replaced by underscores. Leaves out any name that a workspace package has too.
fn third_party_names(lock: &str) -> HashSet<String> {
    let names = |is_third_party: bool| -> HashSet<String> {
        let packages = lock
            .split("[[package]]")
            .skip(1)
            .filter(|entry| entry.contains("\nsource = ") == is_third_party);
        packages.filter_map(|entry| Some(entry.split('"').nth(1)?.replace('-', "_"))).collect()
    };
    &names(true) - &names(false)
}

/// Returns whether `path` is a build artifact of one of the packages in `names`. Artifacts have
/// names such as `NAME`, `NAME-HASH`, `NAME-HASH.d` and `libNAME-HASH.rlib`.
fn is_artifact_of(names: &HashSet<String>, path: &Path) -> bool {
    // A file without an extension is a test executable, whatever its name.
    if path.is_file() && path.extension().is_none() {
        return false;
    }
    let stem = path.file_stem().unwrap_or_default().to_string_lossy().replace('-', "_");
    let is_hash = |text: &str| text.len() == 16 && text.chars().all(|c| c.is_ascii_hexdigit());
    let name =
        stem.rsplit_once('_').filter(|(_, hash)| is_hash(hash)).map_or(&stem[..], |(name, _)| name);
    names.contains(name)
        || (path.is_file() && name.strip_prefix("lib").is_some_and(|name| names.contains(name)))
}

fn copy_crates(from: &Path, to: &Path, names: &HashSet<String>) -> io::Result<()> {
    // Compiled crates fit together only if one build made them all, so remove this workspace's
    // compiled crates first.
    let staging = to.join("reuse");
    let ours = ARTIFACT_FOLDERS.iter().rev().map(|folder| to.join(folder)).chain([staging.clone()]);
    ours.filter(|folder| folder.exists()).try_for_each(fs::remove_dir_all)?;
    for folder in ARTIFACT_FOLDERS.into_iter().filter(|folder| from.join(folder).is_dir()) {
        fs::create_dir_all(&staging)?;
        for entry in fs::read_dir(from.join(folder))? {
            let entry = entry?;
            if is_artifact_of(names, &entry.path()) {
                copy_with_times(&entry.path(), &staging.join(entry.file_name()))?;
            }
        }
        fs::rename(&staging, to.join(folder))?;
    }
    Ok(())
}

/// Copies a file or a folder, and preserves the files' modification times, because cargo compares
/// them to decide what to rebuild.
fn copy_with_times(from: &Path, to: &Path) -> io::Result<()> {
    if from.is_dir() {
        fs::create_dir(to)?;
        fs::read_dir(from)?.try_for_each(|entry| {
            let name = entry?.file_name();
            copy_with_times(&from.join(&name), &to.join(&name))
        })
    } else {
        fs::copy(from, to)?;
        File::open(to)?.set_modified(fs::metadata(from)?.modified()?)
    }
}
