//! Detects tables and pages that staff have edited, so that they are not overwritten.

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use super::out_folder::{
    GRADED_FOLDER, OVERVIEW, STUDENT_PAGES_FOLDER, STUDENT_TABLES, SUMMARY_CSV, entries_of,
};
use crate::{
    files::{hash, read_report},
    report::STUDENT_PAGE_PATH,
};

/// The file that stores the [`TableHashes`].
pub(super) const TABLE_HASHES: &str = ".table-hashes.json";
/// The start of the comment at the end of a page, which continues with the hash of the page.
const PAGE_HASH_START: &str = "<!-- sha256 ";

/// The hash of each table as it was last written, by the table's name.
pub(super) type TableHashes = BTreeMap<String, String>;

/// Reads the hashes of the tables in `out`. There are none if no table has been written.
pub(super) fn read_table_hashes(out: &Path) -> TableHashes {
    read_report(&out.join(TABLE_HASHES), "").unwrap_or_default()
}

/// Returns the tables in `out` that differ from what was last written, or whose hash is unknown.
/// The students' tables are considered only if `has_class` is true.
pub(super) fn edited_tables(out: &Path, has_class: bool) -> Vec<PathBuf> {
    let hashes = read_table_hashes(out);
    let is_edited = |name: &&str| {
        fs::read(out.join(name)).is_ok_and(|bytes| hashes.get(*name) != Some(&hash(bytes)))
    };
    let names = STUDENT_TABLES.into_iter().filter(|_| has_class).chain([SUMMARY_CSV]);
    names.filter(is_edited).map(|name| out.join(name)).collect()
}

/// Appends a page's hash to it. Unlike a table, a page can carry its own hash when it is moved or
/// replaced by `lab grade`.
pub(super) fn with_hash(page: &[u8]) -> Vec<u8> {
    [page, format!("{PAGE_HASH_START}{} -->\n", hash(page)).as_bytes()].concat()
}

/// Returns the pages in `out` that have a hash, and no longer match it.
pub(super) fn edited_pages(out: &Path) -> Vec<PathBuf> {
    let is_edited = |file: &PathBuf| {
        let bytes = fs::read(file)?;
        let text = String::from_utf8_lossy(&bytes);
        let page = text.rsplit_once(PAGE_HASH_START).map(|(page, _)| page.as_bytes());
        io::Result::Ok(page.is_some_and(|page| with_hash(page) != bytes))
    };
    let reports = entries_of(&out.join(GRADED_FOLDER)).map(|one| one.join(STUDENT_PAGE_PATH));
    let all =
        reports.chain(entries_of(&out.join(STUDENT_PAGES_FOLDER))).chain([out.join(OVERVIEW)]);
    all.filter(|file| is_edited(file).unwrap_or_default()).collect()
}
