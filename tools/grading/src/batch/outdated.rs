//! Moves results that are no longer current out of the way. They are kept, because the cause may be
//! a wrong argument. Files that staff have edited are kept in the same way.

use std::{
    collections::HashSet,
    fs::{self, Permissions},
    io,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use itertools::Itertools;
use runner::output::print_note;

use super::{
    child::{has_current_reports, has_reports},
    edits::{edited_pages, edited_tables},
    options::Batch,
    out_folder::{GRADED_FOLDER, STUDENT_TABLES, entries_of, is_our_file, lock_shared_files},
};

/// The folder with the outdated results. It has a numbered folder for each invocation that found
/// some, which is laid out like the output folder.
const OUTDATED_FOLDER: &str = "outdated";

/// Moves the reports of submissions that are gone or have to be graded again. The students' tables
/// move with them, or if there is no class list. Reports of other shards are left to those shards.
///
/// # Errors
/// Moves nothing if this machine could not grade again, unless `will_merge` brings other grades.
pub(super) fn move_outdated_results(batch: &Batch, will_merge: bool) -> io::Result<()> {
    let _lock = lock_shared_files(&batch.out)?;
    let known: HashSet<&PathBuf> = batch.submissions.iter().map(|one| &one.out).collect();
    let folders = entries_of(&batch.out.join(GRADED_FOLDER));
    let gone = folders.filter(|folder| !known.contains(folder) && has_reports(folder));
    let ours = batch.submissions.iter().filter(|one| one.ours && one.out.exists());
    let changed = ours.filter(|one| !has_current_reports(batch, one)).map(|one| one.out.clone());
    let changed = changed.collect_vec();
    if !changed.is_empty() && !will_merge {
        batch.require_sandbox()?;
    }
    let mut outdated = gone.chain(changed).unique().collect_vec();
    if batch.class.is_none() || !outdated.is_empty() {
        let tables = STUDENT_TABLES.iter().map(|name| batch.out.join(name));
        outdated.extend(tables.filter(|file| is_our_file(file)));
    }
    let edited = [edited_tables(&batch.out, batch.class.is_some()), edited_pages(&batch.out)];
    move_to_new_folder(batch, &outdated, &edited.concat())
}

/// Moves the tables that staff have edited since they were written. The caller must hold the lock
/// of the shared files.
pub(super) fn move_edited_tables(batch: &Batch) -> io::Result<()> {
    move_to_new_folder(batch, &[], &edited_tables(&batch.out, batch.class.is_some()))
}

/// Moves outdated results and edited files to a new numbered folder, if there are any.
fn move_to_new_folder(batch: &Batch, outdated: &[PathBuf], edited: &[PathBuf]) -> io::Result<()> {
    if outdated.is_empty() && edited.is_empty() {
        return Ok(());
    }
    let folder = next_numbered_folder(&batch.out.join(OUTDATED_FOLDER));
    fs::create_dir_all(folder.join(GRADED_FOLDER))?;
    if batch.has_hidden_seeds {
        // A report keeps its permissions, which may let everybody read those seeds.
        fs::set_permissions(&folder, Permissions::from_mode(0o700))?;
    }
    let destination = |path: &Path| {
        path.strip_prefix(&batch.out).map(|inner| folder.join(inner)).map_err(io::Error::other)
    };
    // A path may have moved with its folder, or under a name that differs in letter case.
    for path in outdated.iter().chain(edited).filter(|path| path.exists()) {
        let destination = destination(path)?;
        destination.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::rename(path, destination)?;
    }
    if !outdated.is_empty() {
        print_note(&format!(
            "results for other submissions, tests or options were moved to {}",
            folder.display()
        ));
    }
    for path in edited {
        print_note(&format!(
            "{} may have been edited, so it was moved to {}; edits there do not count, so enter \
             corrections in the class list, or with `lab grade-accept`",
            path.display(),
            destination(path)?.display()
        ));
    }
    Ok(())
}

/// Returns the path in `parent` whose number is higher than that of any entry.
fn next_numbered_folder(parent: &Path) -> PathBuf {
    let number = |path: PathBuf| path.file_name()?.to_str()?.parse::<u32>().ok();
    let highest = entries_of(parent).filter_map(number).max().unwrap_or_default();
    parent.join((u64::from(highest) + 1).to_string())
}
