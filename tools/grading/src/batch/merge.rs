//! Merges the results from several machines into one folder.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use runner::output::print_note;

use super::{
    child::is_graded,
    options::{Batch, Submission},
    out_folder::{GRADED_FOLDER, lock_shared_files},
};
use crate::files::ignore_not_found;

/// Copies all grades from `others`, which are output folders of earlier invocations. If a
/// submission was graded twice, the first grade counts and both are printed.
pub(super) fn merge(batch: &Batch, others: &[PathBuf]) -> io::Result<()> {
    let _lock = lock_shared_files(&batch.out)?;
    for other in others {
        for submission in &batch.submissions {
            let Some(name) = submission.out.file_name() else { continue };
            let there =
                Submission { out: other.join(GRADED_FOLDER).join(name), ..submission.clone() };
            let (name, folder) = (&submission.name, other.display());
            if !there.out.is_dir() {
                continue;
            } else if !is_graded(batch, &there) {
                let why = "is incomplete, or is for another version of the submission, the policy or the tests";
                print_note(&format!("{name}: the grade in {folder} {why}, so it is ignored"));
            } else if is_graded(batch, submission) {
                let [one, two] = [submission, &there]
                    .map(|one| one.read_grade().unwrap_or_default().totals().points);
                print_note(&format!(
                    "{name}: graded twice, with {one} and {two} points; the second grade, in {}, is ignored",
                    there.out.display()
                ));
            } else {
                copy_reports_atomically(&there.out, &submission.out)?;
            }
        }
    }
    Ok(())
}

/// Copies a folder of reports and renames it into place, so an interruption leaves no partial copy.
fn copy_reports_atomically(from: &Path, to: &Path) -> io::Result<()> {
    let copy = to.with_file_name(".merged");
    [&copy, to].into_iter().try_for_each(|old| ignore_not_found(fs::remove_dir_all(old)))?;
    fs::create_dir_all(&copy)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            fs::copy(entry.path(), copy.join(entry.file_name()))?;
        }
    }
    fs::rename(copy, to)
}
