//! `lab handout --update`: brings a started handout up to date.
//!
//! An update compares three versions of each file: the *original* in the handout's archive, the
//! *local* one on disk, and the *new* one. `started` reads the first two, `plan` decides what the
//! folder should contain, and `merge` combines Cargo's files.
//!
//! Every file is replaced by a rename, and the archive is replaced last. An interrupted update
//! therefore reaches the same decisions when it is repeated.

mod merge;
mod plan;
mod started;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use course::shell;
use xtask::cargo::Metadata;

use crate::{
    Error, Handout, HandoutScope, ORIGINAL_FILES_ARCHIVE, PublicGradingRules, archive, manifest,
    write_file,
};
use plan::Plan;
use started::StartedHandout;
pub use started::scope_of_handout;

/// The folder that receives a provided file before it is replaced, if the student may have edited it.
const BACKUP_FOLDER: &str = "before-update";
/// The file in [`BACKUP_FOLDER`] that lists the backups which no finished update has reported.
const UNREPORTED_BACKUPS_FILE: &str = ".unreported";
/// The folder for the update's own temporary files.
const SCRATCH_FOLDER: &str = "target/update";

/// Updates the handout in `dir`, whose scope is `scope`. Returns a description of the changes.
///
/// # Errors
/// Fails if a file cannot be read or written. If a manifest is invalid, or a started lab is too old,
/// nothing is changed.
pub fn update(
    scope: &HandoutScope,
    rules: Option<&PublicGradingRules>,
    dir: &Path,
) -> Result<String, Error> {
    let mut handout = Handout::for_learners(scope, rules)?;
    let scratch = dir.join(SCRATCH_FOLDER);
    let _lock = lock_and_clear(&scratch).map_err(at(&scratch))?;
    let started = StartedHandout::read(dir, &handout.files)?;
    started.check_labs_are_supported(&handout.files)?;
    let notes = plan::adapt_new_files(&mut handout.files, &started, scope);
    // Write the new handout once, because only cargo can make its exact lock file.
    handout.write(&scratch)?;
    let lock = scratch.join("Cargo.lock");
    handout.files.insert("Cargo.lock".into(), fs::read(&lock).map_err(at(&lock))?);
    fs::remove_dir_all(&scratch).map_err(at(&scratch))?;

    let plan = Plan::new(&started, &handout.files)?;
    let unreported = dir.join(BACKUP_FOLDER).join(UNREPORTED_BACKUPS_FILE);
    let backups = add_unreported_backups(&unreported, &plan.backups).map_err(at(&unreported))?;
    for path in &plan.backups {
        back_up(dir, path, &started.local[path]).map_err(at(&dir.join(BACKUP_FOLDER)))?;
    }
    for (path, bytes) in &plan.changes {
        let path = dir.join(path);
        bytes
            .as_ref()
            .map_or_else(|| remove(&path), |bytes| replace(&path, bytes))
            .map_err(at(&path))?;
    }
    remove_built_suites(dir).map_err(at(dir))?;
    manifest::settle_lock_file(dir);
    let path = dir.join(ORIGINAL_FILES_ARCHIVE);
    archive::pack(&handout.files).and_then(|packed| replace(&path, &packed)).map_err(at(&path))?;
    remove(&unreported).map_err(at(&unreported))?;
    if plan.changes.is_empty() {
        return Ok(
            format!("{} is already up to date\n", dir.display()) + &describe_backups(&backups)
        );
    }
    Ok(describe(&plan, &started)
        + &describe_backups(&backups)
        + &notes
        + &format!("next: make -C {} next\n", shell::quote_path(dir)))
}

/// Returns a function that adds a path to an error.
fn at(path: &Path) -> impl FnOnce(io::Error) -> Error {
    |error| Error::Io(path.to_owned(), error)
}

/// Waits for any other update of this handout, and removes what an interrupted one left behind.
fn lock_and_clear(scratch: &Path) -> io::Result<File> {
    xtask::files::create_target_folder(scratch.parent().unwrap_or(scratch))?;
    let lock = File::create(scratch.with_extension("lock"))?;
    // Like cargo, go on without the lock on a file system that has no locks.
    lock.lock().ok();
    if scratch.exists() {
        fs::remove_dir_all(scratch)?;
    }
    Ok(lock)
}

/// Adds `paths` to the list in the file `list`, and returns the whole list. An interrupted update may
/// have replaced an edited file, which the repeated update then cannot see.
fn add_unreported_backups(list: &Path, paths: &BTreeSet<PathBuf>) -> io::Result<BTreeSet<PathBuf>> {
    let earlier = fs::read_to_string(list).unwrap_or_default();
    let all: BTreeSet<_> = earlier.lines().map(PathBuf::from).chain(paths.clone()).collect();
    if !all.is_empty() {
        let lines: String = all.iter().map(|path| format!("{}\n", path.display())).collect();
        replace(list, lines.as_bytes())?;
    }
    Ok(all)
}

/// Saves a copy of a file. If an earlier update has saved another version, a number is appended.
fn back_up(dir: &Path, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let first = dir.join(BACKUP_FOLDER).join(path);
    let (mut copy, mut number) = (first.clone(), 1);
    while copy.exists() && fs::read(&copy)? != bytes {
        number += 1;
        copy = first.with_added_extension(number.to_string());
    }
    replace(&copy, bytes)
}

/// Replaces a file in one step.
fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let name = path.file_name().unwrap_or_default().display();
    let temporary = path.with_file_name(format!(".{name}.update"));
    write_file(&temporary, bytes)?;
    fs::rename(temporary, path)
}

/// Removes a file if it exists, and the folders that become empty.
fn remove(path: &Path) -> io::Result<()> {
    if path.exists() {
        fs::remove_file(path)?;
        path.ancestors().skip(1).try_for_each(fs::remove_dir).ok();
    }
    Ok(())
}

/// Removes the suites' programs, because `lab` runs every suite that it finds, even an outdated one.
fn remove_built_suites(dir: &Path) -> io::Result<()> {
    let Ok(workspace) = Metadata::query_other_workspace(dir) else { return Ok(()) };
    let mut suites =
        course::foundation_and_labs().map(|lab| lab.suite).chain([course::MY_TESTS_SUITE]);
    suites.try_for_each(|suite| remove(&workspace.target_dir.join("debug").join(suite)))
}

/// Describes the changes with one line for each top-level file or folder.
fn describe(plan: &Plan, started: &StartedHandout) -> String {
    let mut counts = BTreeMap::<PathBuf, BTreeMap<&str, usize>>::new();
    for (path, bytes) in &plan.changes {
        let change = match bytes {
            None => "removed",
            Some(_) if started.local.contains_key(path) => "updated",
            Some(_) => "added",
        };
        *counts.entry(path.iter().take(1).collect()).or_default().entry(change).or_default() += 1;
    }
    let mut text = "changed files:\n".to_owned();
    for (place, counts) in counts {
        let counts: Vec<_> =
            counts.iter().map(|(change, count)| format!("{count} {change}")).collect();
        text += &format!("  {:22} {}\n", place.display(), counts.join(", "));
    }
    for folder in &plan.kept {
        text += &format!("kept your work in {}\n", folder.display());
    }
    text
}

/// Lists the edited files that have been replaced, if there are any.
fn describe_backups(backups: &BTreeSet<PathBuf>) -> String {
    const LISTED_BACKUPS_MAX: usize = 10;
    if backups.is_empty() {
        return String::new();
    }
    let mut text = format!(
        "you may have edited these provided files, so your versions are in {BACKUP_FOLDER}/:\n"
    );
    for path in backups.iter().take(LISTED_BACKUPS_MAX) {
        text += &format!("  {}\n", path.display());
    }
    if backups.len() > LISTED_BACKUPS_MAX {
        text += &format!("  and {} more\n", backups.len() - LISTED_BACKUPS_MAX);
    }
    text
}
