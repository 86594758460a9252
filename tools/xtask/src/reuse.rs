//! Copies compiled crates from one workspace's build directory to another's, so that they need not
//! be compiled again.
//!
//! Two kinds of crate are copied, and neither can make a workspace run another one's code:
//!
//! * Third-party crates. Cargo identifies them by their version and their registry.
//! * Crates of the framework whose sources are the same in both workspaces. The files in the
//!   destination get the modification times of the originals. Cargo then considers a copied crate
//!   up to date exactly if it is up to date in the workspace that it came from.
//!
//! Cargo does not promise a layout of its build directory. In every layout so far, the files of a
//! package are two levels below the profile's folder and are named after the package. We copy only
//! files with such names, so an unknown layout can at worst cost a rebuild.

use std::{
    collections::HashSet,
    ffi::OsString,
    fs::{self, File},
    io,
    os::unix::{
        ffi::{OsStrExt, OsStringExt},
        fs::MetadataExt,
    },
    path::{Path, PathBuf},
};

use crate::{cargo::Metadata, copy, files, freshness};

/// The file in a new handout's folder `target` that names the workspace which made the handout.
/// The script `run` reads it too.
const ORIGIN_RECORD_FILE: &str = ".made-from";

/// The subfolders of `target/debug` that may hold compiled crates.
const ARTIFACT_FOLDERS: [&str; 3] = [".fingerprint", "build", "deps"];

/// A way to copy a file from the first path to the second.
type CopyFile = fn(&Path, &Path) -> io::Result<()>;

/// Returns whether anything has been compiled into this build directory.
pub fn has_compiled_crates(build_dir: &Path) -> bool {
    build_dir.join("debug/build").is_dir()
}

/// Records in a new handout which workspace made it, for [`copy_from_origin_of_handout`].
///
/// # Errors
/// Fails if the handout's folder cannot be written.
pub fn record_origin_of_handout(handout: &Path, origin: &Path) -> io::Result<()> {
    let target = handout.join("target");
    files::create_target_folder(&target)?;
    fs::write(target.join(ORIGIN_RECORD_FILE), origin.as_os_str().as_bytes())
}

/// Before the first build in a handout, copies the compiled crates of the workspace that made it.
/// Does nothing in any other case, or if that workspace is gone or belongs to another user.
///
/// # Errors
/// Fails if the crates cannot be copied.
pub fn copy_from_origin_of_handout(handout: &Metadata) -> io::Result<()> {
    let record = handout.root.join("target").join(ORIGIN_RECORD_FILE);
    let Ok(origin) = fs::read(&record) else { return Ok(()) };
    let origin = PathBuf::from(OsString::from_vec(origin));
    // The handout may have been passed to another machine, where anyone may own that path.
    let owner = |path: &Path| fs::metadata(path).map(|file| file.uid()).ok();
    let is_trusted = owner(&origin) == owner(&record);
    // If several builds start at once, only the one that removes the record continues.
    if fs::remove_file(&record).is_err() || !is_trusted || has_compiled_crates(&handout.build_dir) {
        return Ok(());
    }
    match Metadata::query_other_workspace(&origin) {
        Ok(origin) if has_compiled_crates(&origin.build_dir) => {
            copy_compiled_crates(&origin, &[&handout.root], &handout.build_dir)
        }
        _ => Ok(()),
    }
}

/// Replaces the compiled crates in `build_dir` with those of `origin` that can be reused.
/// `workspaces` are the roots of all workspaces that will be built in `build_dir`.
///
/// # Errors
/// Fails if a file cannot be read or written. The next build then compiles what is missing.
pub fn copy_compiled_crates(
    origin: &Metadata,
    workspaces: &[&Path],
    build_dir: &Path,
) -> io::Result<()> {
    let third_party = third_party_names(&fs::read_to_string(origin.root.join("Cargo.lock"))?);
    // A build directory that has been used may also serve copies of the workspace, whose files we
    // cannot compare, so it gets only the third-party crates.
    let framework =
        if has_compiled_crates(build_dir) { Vec::new() } else { framework_packages(origin) };
    let (from, to) = (origin.build_dir.join("debug"), build_dir.join("debug"));
    let staging = to.join(format!("reuse-{}", std::process::id()));
    let result = (|| {
        copy_artifacts(&from, &staging, &third_party, link_or_copy_file)?;
        for (name, folder) in framework {
            let name = HashSet::from([name]);
            // Copy before comparing, so that a change to the origin during the copy is noticed.
            copy_artifacts(&from, &staging, &name, copy_file)?;
            let adopt = |root: &&Path| adopt_times_if_equal(&origin.root, root, &folder);
            if !workspaces.iter().all(|root| adopt(root).unwrap_or(false)) {
                remove_artifacts(&staging, &name)?;
            }
        }
        replace_artifacts(&staging, &to)
    })();
    fs::remove_dir_all(&staging).ok();
    result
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

/// Returns the packages that work the same whichever workspace compiled them. Each is given by its
/// name, with hyphens replaced by underscores, and its folder within the workspace. Leaves out
/// a package whose compiled crate may be outdated although cargo would accept it.
fn framework_packages(workspace: &Metadata) -> Vec<(String, PathBuf)> {
    let changed = freshness::changed_packages(workspace);
    let packages = workspace.packages.iter().filter_map(|package| {
        let folder = package.folder.strip_prefix(&workspace.root).ok()?;
        (copy::is_framework_crate(folder) && !changed.contains(&*package.name))
            .then(|| (package.name.replace('-', "_"), folder.into()))
    });
    packages.collect()
}

/// Returns whether every file in `folder` of the workspace `root` is equal to the same file in
/// `origin`. If so, gives each file the modification time of its original.
///
/// A file that only `origin` has does not matter: if a crate needs it, cargo sees that it is
/// missing. Nor do the manifest and the README, which a handout adapts: no crate includes them, and
/// cargo compares the settings of a build by itself.
fn adopt_times_if_equal(origin: &Path, root: &Path, folder: &Path) -> io::Result<bool> {
    let mut times = Vec::new();
    let is_adapted = |name: &Path| ["Cargo.toml", "README.md"].iter().any(|it| name.ends_with(it));
    for (name, file) in files::list_files_to_copy(&root.join(folder), folder, &is_adapted)? {
        let original = origin.join(name);
        if fs::read(&original)? != fs::read(&file)? {
            return Ok(false);
        }
        times.push((file, fs::metadata(original)?.modified()?));
    }
    times.into_iter().try_for_each(|(file, time)| File::open(file)?.set_modified(time))?;
    Ok(true)
}

/// Returns whether `path` is a build artifact of one of the packages in `names`. Artifacts have
/// names such as `NAME`, `NAME-HASH`, `NAME-HASH.d` and `libNAME-HASH.rlib`.
fn is_artifact_of(names: &HashSet<String>, path: &Path) -> bool {
    let stem = path.file_stem().unwrap_or_default().to_string_lossy().replace('-', "_");
    let is_hash = |text: &str| text.len() == 16 && text.chars().all(|c| c.is_ascii_hexdigit());
    let name =
        stem.rsplit_once('_').filter(|(_, hash)| is_hash(hash)).map_or(&stem[..], |(name, _)| name);
    names.contains(name)
        || (path.is_file() && name.strip_prefix("lib").is_some_and(|name| names.contains(name)))
}

/// Lists the artifacts of these packages in a profile's folder, relative to that folder. The
/// fingerprints come first.
fn list_artifacts(profile: &Path, names: &HashSet<String>) -> io::Result<Vec<PathBuf>> {
    let mut artifacts = Vec::new();
    for folder in ARTIFACT_FOLDERS.into_iter().filter(|folder| profile.join(folder).is_dir()) {
        for entry in fs::read_dir(profile.join(folder))? {
            let entry = entry?;
            if is_artifact_of(names, &entry.path()) {
                artifacts.push(Path::new(folder).join(entry.file_name()));
            }
        }
    }
    Ok(artifacts)
}

/// Copies the artifacts of these packages. Cargo writes a fingerprint after its crate, so copying
/// the fingerprints first never pairs a new one with an old crate. A file that disappears belongs
/// to a build that is running in `from`, and is left out.
fn copy_artifacts(
    from: &Path,
    to: &Path,
    names: &HashSet<String>,
    copy: CopyFile,
) -> io::Result<()> {
    list_artifacts(from, names)?.into_iter().try_for_each(|name| {
        let destination = to.join(&name);
        destination.parent().map_or(Ok(()), fs::create_dir_all)?;
        match copy_recursively(&from.join(name), &destination, copy) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    })
}

fn remove_artifacts(profile: &Path, names: &HashSet<String>) -> io::Result<()> {
    let mut paths = list_artifacts(profile, names)?.into_iter().map(|name| profile.join(name));
    paths.try_for_each(
        |path| {
            if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }
        },
    )
}

/// Moves the artifacts in `from` to `to`. Compiled crates fit together only if one build made them
/// all, so those in `to` are removed first.
///
/// The fingerprints are removed first and moved last. Cargo rebuilds every crate without a
/// fingerprint, so an interruption does no harm.
fn replace_artifacts(from: &Path, to: &Path) -> io::Result<()> {
    let old = ARTIFACT_FOLDERS.into_iter().map(|folder| to.join(folder));
    old.filter(|folder| folder.exists()).try_for_each(fs::remove_dir_all)?;
    let mut new = ARTIFACT_FOLDERS.into_iter().rev().filter(|folder| from.join(folder).is_dir());
    new.try_for_each(|folder| fs::rename(from.join(folder), to.join(folder)))
}

fn copy_recursively(from: &Path, to: &Path, copy: CopyFile) -> io::Result<()> {
    if !from.is_dir() {
        return copy(from, to);
    }
    fs::create_dir(to)?;
    fs::read_dir(from)?.try_for_each(|entry| {
        let name = entry?.file_name();
        copy_recursively(&from.join(&name), &to.join(&name), copy)
    })
}

/// Copies a file with its modification time, from which cargo decides what to rebuild.
fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let modified = fs::metadata(from)?.modified()?;
    fs::copy(from, to)?;
    File::open(to)?.set_modified(modified)
}

/// Like [`copy_file`], but saves disk space with a hard link if the file is a compiled library.
/// This suits only third-party crates, whose sources never change.
fn link_or_copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let is_library = from.extension().is_some_and(|ending| ending == "rlib" || ending == "rmeta");
    if is_library && fs::hard_link(from, to).is_ok() { Ok(()) } else { copy_file(from, to) }
}
