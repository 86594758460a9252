//! Writes the files and prints the final lines that summarize a class.

use std::io;

use itertools::Itertools;
use runner::output::{print_line, print_note};

use super::{
    class::RESULT_FILES,
    columns,
    options::Batch,
    page,
    platform::is_marked_late,
    row::{GRADED, GRADING_FAILED, NOTHING_TO_GRADE, SubmissionRow, count_in_state},
};
use crate::{
    files::replace,
    invocation::LATE_PENALTY_UNUSED,
    print_warnings,
    report::{STUDENT_PAGE_PATH, write_page},
    sandbox::ISOLATION_NOTE_PREFIX,
};

/// Describes how many submissions are graded so far.
pub(super) fn describe_progress(rows: &[SubmissionRow]) -> String {
    let without_sources = match count_in_state(rows, NOTHING_TO_GRADE) {
        0 => String::new(),
        count => format!(", {count} with {NOTHING_TO_GRADE}"),
    };
    format!(
        "{} graded, {} not graded{without_sources}",
        count_in_state(rows, GRADED),
        count_in_state(rows, GRADING_FAILED)
    )
}

/// Returns the warnings about settings without effect, gaps in the sandbox, withheld scores, and
/// points that the machine may have cost.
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
    let withheld = rows.iter().filter(|row| row.state == NOTHING_TO_GRADE && row.build == "failed");
    warnings.extend(withheld.map(|row| format!("{}: {}", row.name, row.findings_for_staff())));
    warnings.extend(rows.iter().filter_map(|row| {
        let (name, first) = (&row.name, row.grade.possible_machine_faults.first()?);
        Some(format!("{name}: {first}; repeat this command to grade the submission again"))
    }));
    warnings
}

/// Writes the tables and `index.html`.
pub(super) fn write(batch: &Batch, rows: &[SubmissionRow]) -> io::Result<()> {
    replace(&batch.out.join("summary.csv"), &columns::submission_table(rows, false).csv()?)?;
    if let Some(class) = &batch.class {
        let ([workbook, csv], table) =
            (RESULT_FILES, columns::student_table(&class.student_records(rows)));
        replace(&batch.out.join(workbook), &table.to_xlsx().map_err(io::Error::other)?)?;
        replace(&batch.out.join(csv), &table.csv()?)?;
    }
    replace(
        &batch.out.join("index.html"),
        page::render_class_page(rows, batch.class.as_ref(), &warnings_for_staff(batch, rows))
            .as_bytes(),
    )
}

/// Writes the final summary, including what other machines have graded meanwhile. `before` is the
/// number of this shard's submissions that an earlier invocation graded.
pub(super) fn write_final_summary(
    batch: &Batch,
    rows: &mut [SubmissionRow],
    before: usize,
) -> io::Result<()> {
    for (row, submission) in rows.iter_mut().zip(&batch.submissions).filter(|(_, one)| !one.ours) {
        *row = SubmissionRow::read(submission);
    }
    write(batch, rows)?;
    // Rewrite the students' pages. Late days and corrections may have changed since grading, and a
    // grade merged from another machine has no page.
    for (index, submission) in batch.submissions.iter().enumerate() {
        let is_due = batch.class.is_some() || !submission.out.join(STUDENT_PAGE_PATH).exists();
        if is_due && let Some(grade) = submission.read_grade() {
            let standings = batch.class.as_ref().map(|class| class.final_scores(index, rows));
            write_page(&grade, &standings.unwrap_or_default(), &submission.out)?;
        }
    }
    print_warnings(&warnings_for_staff(batch, rows));
    let warnings = batch.class.iter().flat_map(|class| class.warnings(rows));
    warnings.chain(page::mixed_versions_warning(rows)).for_each(|warning| print_note(&warning));
    let ours = batch.submissions.iter().filter(|submission| submission.ours).count();
    let (progress, index) = (describe_progress(rows), batch.out.join("index.html"));
    print_line(&format!(
        "{ours} submissions in this shard, {before} of them graded before; {progress}; summary: {}",
        index.display()
    ))
}
