//! The output folder of `lab grade-all`: its file names, its locks, and which files are ours.

use std::{
    fs::{self, File},
    io::{self, Read},
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail};

use super::{
    edits::{TABLE_HASHES, TableHashes, read_table_hashes},
    options::BatchShare,
    page::is_overview,
};
use crate::{files::read_report, lock::Lock, report::page::is_student_page};

/// The folder with the reports of each submission.
pub(super) const GRADED_FOLDER: &str = "graded";
/// The folder with the pages of students who are not the only owner of one graded submission.
pub(super) const STUDENT_PAGES_FOLDER: &str = "student-pages";
/// The table with one row per submission.
pub(super) const SUMMARY_CSV: &str = "summary.csv";
/// The page for staff.
pub(super) const OVERVIEW: &str = "index.html";
/// The tables with one row per student: a workbook, the same table as CSV, and the rows that can be
/// imported.
pub(super) const STUDENT_TABLES: [&str; 3] = ["grades.xlsx", "grades.csv", "grades-for-import.csv"];
/// The start of the name of a shard's lock file, which continues as in `1-of-4`.
const SHARD_LOCK_PREFIX: &str = ".lock-";

/// Returns whether `lab grade-all` has written an output file. A table with a recorded hash is ours
/// however a spreadsheet has saved it since. Any other file is recognised by its contents.
pub(super) fn is_our_file(file: &Path) -> bool {
    let text = || fs::read_to_string(file).unwrap_or_default();
    let has_headings = |start| text().trim_start_matches('\u{feff}').starts_with(start);
    let [workbook, table, import] = STUDENT_TABLES;
    match file.file_name().and_then(|name| name.to_str()).unwrap_or_default() {
        _ if file.parent().is_some_and(|folder| folder.ends_with(STUDENT_PAGES_FOLDER))
            && is_student_page(&text()) =>
        {
            true
        }
        name if file.parent().is_some_and(|out| read_table_hashes(out).contains_key(name)) => {
            file.exists()
        }
        SUMMARY_CSV => has_headings("submission,state,build,points,"),
        OVERVIEW => is_overview(&text()),
        TABLE_HASHES => read_report::<TableHashes>(file, "").is_ok(),
        name if name == table || name == import => {
            has_headings("name,number,e-mail,submission,state,points,")
        }
        name if name == workbook => {
            texts_in_workbook(file).is_some_and(|texts| texts.contains(">points_by_tests<"))
        }
        _ => false,
    }
}

/// Returns the XML that contains the texts of a workbook's cells.
fn texts_in_workbook(file: &Path) -> Option<String> {
    let (mut workbook, mut texts) =
        (zip::ZipArchive::new(File::open(file).ok()?).ok()?, String::new());
    workbook.by_name("xl/sharedStrings.xml").ok()?.read_to_string(&mut texts).ok()?;
    Some(texts)
}

/// Fails if one of these files exists in `out`, and `lab grade-all` has not written it.
pub(super) fn reject_foreign_files<'a>(
    out: &Path,
    names: impl IntoIterator<Item = &'a str>,
) -> Result<()> {
    let is_foreign = |name: &&str| {
        // Another shard may remove an outdated page at any time, so look again after reading.
        let exists = || out.join(name).symlink_metadata().is_ok();
        exists() && !is_our_file(&out.join(name)) && exists()
    };
    if let Some(name) = names.into_iter().find(is_foreign) {
        bail!(
            "--out {}: it contains a {name} that `lab grade-all` did not write; move that file, or \
             choose another folder",
            out.display()
        );
    }
    Ok(())
}

/// Returns the paths of the entries of a folder, which may be missing.
pub(super) fn entries_of(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path())
}

/// Waits until no other shard changes the files that all shards share.
pub(super) fn lock_shared_files(out: &Path) -> io::Result<Lock> {
    Lock::acquire(&out.join(".lock"))
}

/// Locks a shard. Fails if another `lab grade-all` may be grading the same submissions into `out`,
/// which is the case unless it has another shard of the same number of shards.
pub(super) fn lock_shard(out: &Path, shard: BatchShare) -> Result<Lock> {
    let context = || format!("--out {}", out.display());
    // Testing a lock takes it for a moment, which must not make a third invocation give up.
    let _only_one_starts = lock_shared_files(out).with_context(context)?;
    let acquire = |file: &Path| {
        Lock::try_acquire(file).with_context(context)?.with_context(|| {
            format!(
                "another `lab grade-all` is already grading into {}; wait until it has finished, \
                 or give each one its own --shard I/K, with the same K",
                out.display()
            )
        })
    };
    for file in entries_of(out) {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let other = name.strip_prefix(SHARD_LOCK_PREFIX).map(|name| name.replace("-of-", "/"));
        if other.and_then(|text| text.parse().ok()).is_some_and(|other| shard.may_overlap(other)) {
            acquire(&file)?;
        }
    }
    acquire(&out.join(format!("{SHARD_LOCK_PREFIX}{}", shard.file_name())))
}
