//! Writes the files and prints the final lines that summarize a class.

use std::io;

use runner::output::{line, note};

use super::{
    class::RESULTS,
    columns,
    options::Batch,
    page,
    row::{GRADED, NOT_GRADED, Row, count},
};
use crate::{
    files::replace,
    report::{PAGE, write_page},
};

/// Describes how many submissions are graded so far.
pub(super) fn progress(rows: &[Row]) -> String {
    format!("{} graded, {} not graded", count(rows, GRADED), count(rows, NOT_GRADED))
}

/// Writes the tables and `index.html`.
pub(super) fn write(batch: &Batch, rows: &[Row]) -> io::Result<()> {
    replace(&batch.out.join("summary.csv"), &columns::submissions(rows, false).csv()?)?;
    if let Some(class) = &batch.class {
        let ([workbook, csv], table) = (RESULTS, columns::students(&class.entries(rows)));
        replace(&batch.out.join(workbook), &table.workbook().map_err(io::Error::other)?)?;
        replace(&batch.out.join(csv), &table.csv()?)?;
    }
    replace(&batch.out.join("index.html"), page::page(rows, batch.class.as_ref()).as_bytes())
}

/// Writes the final summary, including what other machines have graded meanwhile. `before` is the
/// number of this shard's submissions that an earlier invocation graded.
pub(super) fn close(batch: &Batch, rows: &mut [Row], before: usize) -> io::Result<()> {
    for (row, submission) in rows.iter_mut().zip(&batch.submissions).filter(|(_, one)| !one.ours) {
        *row = Row::read(submission);
    }
    write(batch, rows)?;
    // Rewrite the students' pages. Late days and corrections may have changed since grading, and a
    // grade merged from another machine has no page.
    for (index, submission) in batch.submissions.iter().enumerate() {
        let is_due = batch.class.is_some() || !submission.out.join(PAGE).exists();
        if is_due && let Some(grade) = submission.grade() {
            let standings = batch.class.as_ref().map(|class| class.standings(index, rows));
            write_page(&grade, &standings.unwrap_or_default(), &submission.out)?;
        }
    }
    let warnings = batch.class.iter().flat_map(|class| class.warnings(rows));
    warnings.chain(page::versions(rows)).for_each(|warning| note(&warning));
    let ours = batch.submissions.iter().filter(|submission| submission.ours).count();
    let (progress, index) = (progress(rows), batch.out.join("index.html"));
    line(&format!(
        "{ours} submissions in this shard, {before} of them graded before; {progress}: {}",
        index.display()
    ))
}
