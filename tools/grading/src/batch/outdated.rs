//! Moves results that are no longer current out of the way. They are kept, because the cause may be
//! a wrong argument.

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
    if outdated.is_empty() {
        return Ok(());
    }
    let folder = next_numbered_folder(&batch.out.join(OUTDATED_FOLDER));
    fs::create_dir_all(folder.join(GRADED_FOLDER))?;
    if batch.has_hidden_seeds {
        // A report keeps its permissions, which may let everybody read those seeds.
        fs::set_permissions(&folder, Permissions::from_mode(0o700))?;
    }
    for path in &outdated {
        let inner = path.strip_prefix(&batch.out).map_err(io::Error::other)?;
        // A file system that ignores letter case may have listed a folder under two names.
        if path.exists() {
            fs::rename(path, folder.join(inner))?;
        }
    }
    print_note(&format!(
        "results for other submissions, tests or options were moved to {}",
        folder.display()
    ));
    Ok(())
}

/// Returns the path in `parent` whose number is higher than that of any entry.
fn next_numbered_folder(parent: &Path) -> PathBuf {
    let number = |path: PathBuf| path.file_name()?.to_str()?.parse::<u32>().ok();
    let highest = entries_of(parent).filter_map(number).max().unwrap_or_default();
    parent.join((u64::from(highest) + 1).to_string())
}
