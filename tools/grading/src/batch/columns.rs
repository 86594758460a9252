//! The columns of the tables that `lab grade-all` writes. To add a column, add an entry to
//! `STUDENT_COLUMNS` or `SUBMISSION_COLUMNS`.

use itertools::Itertools;

use super::{
    class::StudentRecord,
    row::SubmissionRow,
    table::{
        Cell::{self, Empty, Link, Number, Points, Seconds},
        Table, text_cell,
    },
};
use Column::{One, Parts};

/// The columns of the tables that have one row per student. Each entry gives the heading in
/// `grades.xlsx` and `grades.csv`, the heading in `index.html`, and the cell. An empty heading omits
/// the column from that file.
const STUDENT_COLUMNS: &[(&str, &str, StudentCellFn)] = &[
    ("", "student", |one| Link(one.score.name.clone(), one.page.clone())),
    ("name", "", |one| text_cell(&one.student.name)),
    ("number", "", |one| text_cell(&one.student.number)),
    ("e-mail", "", |one| text_cell(&one.student.email)),
    ("submission", "", |one| text_cell(one.submission_names())),
    ("state", "", |one| text_cell(one.state())),
    ("points", "points", |one| one.score.points.map_or(Empty, Points)),
    ("points_max", "maximum", |one| {
        let has_report = one.graded_submission().is_some() || one.score.points.is_some();
        one.score.points_max.filter(|_| has_report).map_or(Empty, Points)
    }),
    ("points_by_tests", "by tests", |one| one.score.tests.map_or(Empty, Points)),
    ("late_days", "", |one| Number(one.student.late.into())),
    ("extension", "", |one| Number(one.student.extension.into())),
    ("reason", "", |one| text_cell(one.reason_for_score())),
    ("page", "", |one| text_cell(&one.page)),
    ("username", "", |one| text_cell(one.student.username())),
    ("open_questions", "", |one| text_cell(one.describe_questions())),
    ("", "changed by", |one| text_cell(one.score.describe_adjustments())),
    ("", "state", |one| text_cell(one.state_with_reason())),
    ("", "submission", |one| text_cell(one.submission_names())),
    ("", "open questions", |one| text_cell(one.describe_questions())),
];

/// The columns of the tables that have one row per submission. Each entry gives the heading in
/// `summary.csv`, the heading in `index.html`, and the cell. An empty heading omits the column from
/// that file.
const SUBMISSION_COLUMNS: &[Column] = &[
    One("submission", "submission", |row| {
        row.link().map_or_else(|| text_cell(&row.name), |file| Link(row.name.clone(), file))
    }),
    One("state", "", |row| text_cell(row.state.name())),
    One("build", "", |row| text_cell(row.build)),
    One("points", "points", |row| points_cell(row, row.totals.points)),
    One("points_max", "", |row| Points(row.totals.points_max)),
    One("", "maximum", |row| points_cell(row, row.totals.points_max)),
    Parts("", "PART"),
    One("passed", "passed", |row| Number(row.totals.passed as f64)),
    One("failed", "failed", |row| Number(row.totals.failed as f64)),
    One("not_run", "not run", |row| Number(row.totals.not_run as f64)),
    One("", "skipped", |row| Number(row.totals.skipped as f64)),
    One("wall_seconds", "seconds", |row| Seconds(row.grade.wall_seconds)),
    Parts("points_PART", ""),
    One("reason", "", |row| text_cell(&row.reason)),
    One("look_at", "", |row| text_cell(row.findings_for_staff())),
    // This column is the last of `summary.csv`, because scripts may count the others.
    One("skipped", "", |row| Number(row.totals.skipped as f64)),
    One("", "state", |row| text_cell(row.state_with_details())),
];

/// A function that computes one cell of a student's row.
type StudentCellFn = fn(&StudentRecord<'_>) -> Cell;

/// An entry of `SUBMISSION_COLUMNS`: a single column, or one column for each part of the course.
enum Column {
    One(&'static str, &'static str, fn(&SubmissionRow) -> Cell),
    /// One column of points per part. The part's name replaces `PART` in the heading.
    Parts(&'static str, &'static str),
}

/// Returns a cell with points, which is empty unless grading has finished with a score.
fn points_cell(row: &SubmissionRow, points: f64) -> Cell {
    if row.is_graded() { Points(points) } else { Empty }
}

/// Builds the table that has one row per student: for `index.html` if `is_page` is true, and
/// otherwise for the spreadsheets.
pub(super) fn student_table<'a>(
    records: impl IntoIterator<Item = &'a StudentRecord<'a>>,
    is_page: bool,
) -> Table {
    let records = records.into_iter().collect_vec();
    let mut table = Table::new(records.len());
    table.keywords.extend(records.iter().map(|StudentRecord { student, .. }| {
        [&student.number, &student.email, student.username()].join(" ")
    }));
    for (spreadsheet, page, cell) in STUDENT_COLUMNS {
        match if is_page { *page } else { *spreadsheet } {
            "" => {}
            heading => table.add_column(heading, records.iter().map(|one| cell(one))),
        }
    }
    table
}

/// Builds the table that has one row per submission: for `index.html` if `is_page` is true, and
/// otherwise for `summary.csv`.
pub(super) fn submission_table(rows: &[SubmissionRow], is_page: bool) -> Table {
    let mut table = Table::new(rows.len());
    for column @ (One(csv, page, _) | Parts(csv, page)) in SUBMISSION_COLUMNS {
        match (if is_page { *page } else { *csv }, column) {
            ("", _) => {}
            (heading, One(.., cell)) => table.add_column(heading, rows.iter().map(cell)),
            (heading, Parts(..)) => {
                let all = rows.iter().map(|row| points_by_part(row, is_page)).collect_vec();
                for name in all.iter().flatten().map(|(name, _)| *name).unique() {
                    let cells = rows.iter().zip(&all).map(|(row, parts)| {
                        let part = parts.iter().find(|(other, _)| *other == name);
                        part.map_or(Empty, |(_, points)| points_cell(row, *points))
                    });
                    table.add_column(&heading.replace("PART", name), cells);
                }
            }
        }
    }
    table
}

/// Returns the points of each step, such as `3A`. The table for programs has the parts first.
fn points_by_part(row: &SubmissionRow, is_page: bool) -> Vec<(&str, f64)> {
    let parts = row.grade.parts().filter(|_| !is_page).map(|part| (part.name, part.totals.points));
    parts.chain(row.grade.steps().map(|step| (step.name, step.totals.points))).collect()
}
