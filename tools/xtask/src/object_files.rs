//! Removes the object files that earlier builds have left behind on macOS.
//!
//! There, a program's line numbers stay in its object files, so the compiler keeps them. Each
//! incremental compilation gives its files new names and removes none of the old ones, so every edit
//! would cost megabytes. Turning `split-debuginfo` off would lose line numbers in reports instead.
//!
//! Modification times do not show which files are the current ones, because unchanged objects are
//! hard links to the same file. So we record the compilations that we have seen. Once a crate has
//! been compiled again, the files of its recorded compilations are outdated.

use std::{
    collections::BTreeSet,
    fs, io,
    path::{Path, PathBuf},
};

/// The file in a build directory that lists the compilations seen so far.
const RECORD_FILE: &str = ".compilations";
/// The length of the random name that the compiler gives to each incremental compilation.
const COMPILATION_NAME_LENGTH: usize = 7;

/// Removes the outdated object files in a build directory. The caller must hold that directory's
/// lock. A failure is ignored, because it costs only disk space.
pub fn remove_outdated(build_dir: &Path) {
    if cfg!(target_os = "macos") {
        remove_and_record(build_dir).ok();
    }
}

fn remove_and_record(build_dir: &Path) -> io::Result<()> {
    let record = fs::read_to_string(build_dir.join(RECORD_FILE)).unwrap_or_default();
    let seen: BTreeSet<&str> = record.lines().collect();
    let objects = list_objects(build_dir)?;
    let is_new = |object: &&ObjectFile| !seen.contains(&*object.compilation);
    let compiled_again: BTreeSet<_> = objects.iter().filter(is_new).map(|one| &one.unit).collect();
    let mut kept = BTreeSet::new();
    for object in &objects {
        if is_new(&object) || !compiled_again.contains(&object.unit) {
            kept.insert(format!("{}\n", object.compilation));
        } else {
            fs::remove_file(&object.path)?;
        }
    }
    fs::write(build_dir.join(RECORD_FILE), String::from_iter(kept))
}

/// A file with a name of the form `CRATE-HASH.CODEGEN_UNIT.COMPILATION.rcgu.o`.
struct ObjectFile {
    path: PathBuf,
    /// The folder and `CRATE-HASH`, which identify a crate with its settings.
    unit: PathBuf,
    /// `CRATE-HASH.COMPILATION`.
    compilation: String,
}

impl ObjectFile {
    fn parse(path: PathBuf) -> Option<Self> {
        let name = path.file_name()?.to_str()?.strip_suffix(".rcgu.o")?;
        let [unit, _, compilation] = name.split('.').collect::<Vec<_>>()[..] else { return None };
        let is_incremental = compilation.len() == COMPILATION_NAME_LENGTH;
        let (compilation, unit) = (format!("{unit}.{compilation}"), path.with_file_name(unit));
        is_incremental.then_some(Self { path, unit, compilation })
    }
}

/// Lists the object files that cargo's profile `dev` has produced.
fn list_objects(build_dir: &Path) -> io::Result<Vec<ObjectFile>> {
    let (mut folders, mut objects) = (vec![build_dir.join("debug")], Vec::new());
    while let Some(folder) = folders.pop() {
        for entry in fs::read_dir(folder)? {
            let entry = entry?;
            if !entry.file_type()?.is_dir() {
                objects.extend(ObjectFile::parse(entry.path()));
            } else if !["incremental", ".fingerprint"].iter().any(|name| entry.file_name() == *name)
            {
                folders.push(entry.path());
            }
        }
    }
    Ok(objects)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The names have the forms that Rust 1.95 gives them for Apple silicon.
    #[test]
    fn only_the_objects_of_a_crate_that_was_compiled_again_are_removed() {
        let build_dir = tempfile::tempdir().expect("a folder");
        let deps = build_dir.path().join("debug/deps");
        fs::create_dir_all(&deps).expect("it can be made");
        let path = |name: &str| deps.join(format!("{name}.rcgu.o"));
        let build = |names: &[&str]| {
            names.iter().for_each(|name| fs::write(path(name), "").expect("it can be written"));
            remove_and_record(build_dir.path()).expect("it is ours");
        };
        let old = ["raft-01.566cohhc.1ulxdpu", "raft-01.biy0xmr1.1ulxdpu"];
        let others = ["raft-02.566cohhc.0aaaaaa", "trace-03.trace.4717dc0c-cgu.0"];
        let new = ["raft-01.566cohhc.1iprw1l", "trace-03.trace.4717dc0c-cgu.1"];
        // This file appears late, because its compilation was still running.
        let late = ["raft-01.biy0xmr1.1iprw1l"];
        for names in [&old[..], &others, &new, &late, &[]] {
            build(names);
        }
        let exists = |name: &str| path(name).exists();
        assert_eq!(old.map(exists), [false; 2]);
        assert_eq!(
            (others.map(exists), new.map(exists), late.map(exists)),
            ([true; 2], [true; 2], [true])
        );
    }
}
