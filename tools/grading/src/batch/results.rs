//! Writes the files and prints the final lines that summarize a class.

use std::io;

use itertools::Itertools;
use runner::output::{print_line, print_note};

use super::{
    columns,
    edits::{TABLE_HASHES, TableHashes, with_hash},
    options::Batch,
    out_folder::{OVERVIEW, STUDENT_TABLES, SUMMARY_CSV, lock_shared_files},
    outdated::move_edited_tables,
    page::Overview,
    platform::is_marked_late,
    questions::{Notice, describe_missing_imports, notices},
    row::{State, SubmissionRow, count_in_state},
    student_pages::write_pages,
};
use crate::{
    files::hash, invocation::LATE_PENALTY_UNUSED, print_warnings, sandbox::ISOLATION_NOTE_PREFIX,
    text::strip_control_characters,
};

/// Describes how many submissions are graded so far.
pub(super) fn describe_progress(rows: &[SubmissionRow]) -> String {
    let count = |state| count_in_state(rows, state);
    let mut text =
        format!("{} graded, {} not graded", count(State::Graded), count(State::GradingFailed));
    for (state, label) in
        [(State::NothingToGrade, "with nothing to grade"), (State::Superseded, "superseded")]
    {
        if count(state) > 0 {
            text += &format!(", {} {label}", count(state));
        }
    }
    text
}

/// Returns the warnings about settings without effect and gaps in the sandbox.
fn warnings_for_staff(batch: &Batch, rows: &[SubmissionRow]) -> Vec<String> {
    let mut warnings =
        rows.iter().flat_map(|row| &row.grade.policy_warnings).unique().cloned().collect_vec();
    let notes = rows.iter().flat_map(|row| &row.grade.notes);
    warnings.extend(notes.filter(|note| note.starts_with(ISOLATION_NOTE_PREFIX)).unique().cloned());
    if batch.class.is_none() && batch.late_percent > 0.0 {
        let late = rows.iter().map(|row| &row.name).filter(|name| is_marked_late(name)).join(", ");
        let late = if late.is_empty() { late } else { format!("; marked as late: {late}") };
        warnings.push(format!("{LATE_PENALTY_UNUSED}{late}"));
    }
    warnings
}

/// Reads the row of each submission, and writes all results.
pub(super) fn read_rows_and_write(batch: &Batch) -> io::Result<Vec<SubmissionRow>> {
    let _lock = lock_shared_files(&batch.out)?;
    let rows =
        (0..batch.submissions.len()).map(|one| SubmissionRow::read(batch, one)).collect_vec();
    write(batch, &rows, None).map(|()| rows)
}

/// Updates the results after the submission with this index has been graded.
pub(super) fn update(batch: &Batch, rows: &[SubmissionRow], graded: usize) -> io::Result<()> {
    let _lock = lock_shared_files(&batch.out)?;
    write(batch, rows, Some(graded))
}

/// Writes the pages, the tables and `index.html`. `only` limits the pages as in [`write_pages`].
fn write(batch: &Batch, rows: &[SubmissionRow], only: Option<usize>) -> io::Result<()> {
    let class = batch.class.as_ref();
    let records = &class.map(|class| class.student_records(rows)).unwrap_or_default();
    write_pages(batch, rows, records, only)?;
    let mut tables = vec![(SUMMARY_CSV, columns::submission_table(rows, false).csv()?)];
    if class.is_some() {
        let ([workbook, csv, import], table) =
            (STUDENT_TABLES, columns::student_table(records, false));
        let settled = records.iter().filter(|one| one.can_be_imported());
        tables.extend([
            (workbook, table.to_xlsx().map_err(io::Error::other)?),
            (csv, table.csv()?),
            (import, columns::student_table(settled, false).csv()?),
        ]);
    }
    let save = |name: &str, bytes: &[u8]| batch.write_staff_file(&batch.out.join(name), bytes);
    // Staff may edit a table while the class is being graded.
    move_edited_tables(batch)?;
    let mut hashes = TableHashes::new();
    for (name, bytes) in tables {
        save(name, &bytes)?;
        hashes.insert(name.to_owned(), hash(bytes));
    }
    save(TABLE_HASHES, &serde_json::to_vec(&hashes)?)?;
    let (Batch { assignment, loose_files, .. }, lab) = (batch, batch.lab.as_deref());
    let warnings = &warnings_for_staff(batch, rows);
    let overview = Overview { assignment, lab, rows, class, records, loose_files, warnings };
    save(OVERVIEW, &with_hash(overview.render().as_bytes()))
}

/// Prints the notices, and the students who are missing from the import file because of them.
fn print_open_questions(batch: &Batch, rows: &[SubmissionRow]) {
    let records = batch.class.as_ref().map(|class| class.student_records(rows)).unwrap_or_default();
    let notices = notices(rows, &records, batch.lab.as_deref());
    let mut lines = notices.iter().map(Notice::to_text).collect_vec();
    if notices.iter().flat_map(|notice| &notice.items).any(|item| !item.steps.is_empty()) {
        lines.push(format!(
            "{OVERVIEW} has the steps that choose an upload, give points or confirm a question"
        ));
    }
    lines.extend(describe_missing_imports(&records));
    lines.iter().for_each(|line| print_note(&strip_control_characters(line)));
}

/// Writes the final results, including what other machines have graded meanwhile, and prints a
/// summary. `before` is the number of this shard's submissions that an earlier invocation graded.
pub(super) fn write_final_summary(
    batch: &Batch,
    rows: &mut [SubmissionRow],
    before: usize,
) -> io::Result<()> {
    let lock = lock_shared_files(&batch.out)?;
    for index in batch.submissions.iter().positions(|one| !one.ours) {
        rows[index] = SubmissionRow::read(batch, index);
    }
    write(batch, rows, None)?;
    drop(lock);
    print_warnings(&warnings_for_staff(batch, rows));
    print_open_questions(batch, rows);
    let ours = batch.submissions.iter().filter(|submission| submission.ours).count();
    let (progress, index) = (describe_progress(rows), batch.out.join(OVERVIEW));
    print_line(&format!(
        "{ours} submissions in this shard, {before} of them graded before; {progress}; summary: {}",
        index.display()
    ))
}
