//! The students of a course: `lab grade-all --class FILE`.
//!
//! | file | job |
//! | --- | --- |
//! | `list` | reads the class list |
//! | `number` | undoes a spreadsheet's formatting of student numbers |
//! | `accept` | writes manually assigned points into the list (`lab grade-accept`) |
//! | `join` | matches submissions with students |
//! | `identifiers`, `github` | find names, numbers and usernames in the name of a submission |
//! | `index` | finds the students who have a word or an ID |
//! | `standing` | final points, with late days and corrections |
//! | `notices` | notices for staff, shown in `index.html` and on the terminal |
//!
//! Staff own the list. `lab grade-all` never writes to it, so their notes in it survive from one
//! invocation to the next.

mod accept;
mod github;
mod identifiers;
mod index;
mod join;
mod list;
mod notices;
mod number;
mod standing;
#[cfg(test)]
mod tests;

use std::path::Path;

pub use accept::{HELP as ACCEPT_HELP, Options as AcceptOptions, record_manual_points};
use anyhow::{Result, bail};
use itertools::Itertools;
use list::Student;
pub(super) use notices::LISTED_NAMES_MAX;

use super::{
    platform::uploader_of,
    row::{NOTHING_TO_GRADE, SubmissionRow},
};
use crate::final_score::FinalScore;

/// The files with each student's results: a workbook, and the same table as CSV for programs.
pub(super) const RESULT_FILES: [&str; 2] = ["grades.xlsx", "grades.csv"];

/// Rejects a results table that is passed as the class list. The two look alike, but every
/// invocation of `lab grade-all` overwrites the results.
fn reject_results_table(file: &Path) -> Result<()> {
    let place = file.canonicalize().unwrap_or_default();
    let is_named_so = RESULT_FILES.iter().any(|name| place.ends_with(name));
    if is_named_so && place.with_file_name("graded").is_dir() {
        bail!(list::class_list_message(
            file,
            &"this file contains results, which `lab grade-all` overwrites; give the class list instead",
        ));
    }
    Ok(())
}

/// The class list, with the submissions matched to its students.
pub(super) struct Class {
    students: Vec<Student>,
    /// The indexes of each student's submissions.
    submissions_of: Vec<Vec<usize>>,
    /// The students of each submission, with the reason.
    matches: Vec<join::Match>,
    /// The headings of the columns that look like points or late days, but do not count.
    doubtful_headings: Vec<String>,
    /// The penalty per late day, as a percentage of the points.
    late_percent: f64,
}

impl Class {
    /// Reads the list and matches the submissions to its students by their names.
    ///
    /// # Errors
    /// Fails if the list is invalid. The message gives the line.
    pub(super) fn read(
        file: &Path,
        submissions: &[&str],
        late_percent: f64,
        is_assignment: list::IsAssignment<'_>,
    ) -> Result<Self> {
        reject_results_table(file)?;
        let (students, doubtful_headings) = list::read(file, is_assignment)?;
        let matches = join::match_submissions(&students, submissions);
        let mut submissions_of = vec![Vec::new(); students.len()];
        for (submission, found) in matches.iter().enumerate() {
            found.students.iter().for_each(|&student| submissions_of[student].push(submission));
        }
        Ok(Self { students, submissions_of, matches, doubtful_headings, late_percent })
    }

    /// Returns the names of each submission's students, and the reason for that match.
    pub(super) fn match_explanations(&self) -> impl Iterator<Item = (String, &str)> {
        self.matches.iter().map(|one| {
            let mut names = one.students.iter().map(|&index| self.students[index].display_name());
            (names.join("; "), one.reason.as_str())
        })
    }

    /// Returns the indexes of a student's submissions. Canvas and Moodle may split one upload into
    /// several, so parts without code, such as a report, are left out if another part has code.
    fn counted_submissions(&self, student: usize, rows: &[SubmissionRow]) -> Vec<usize> {
        let mut all = self.submissions_of[student].clone();
        let uploader = all.iter().map(|&index| uploader_of(&rows[index].name)).all_equal_value();
        if matches!(uploader, Ok(Some(_))) && all.iter().any(|&index| rows[index].is_graded()) {
            all.retain(|&index| rows[index].state != NOTHING_TO_GRADE);
        }
        all
    }

    /// Returns the number of students.
    pub(super) fn student_count(&self) -> usize {
        self.students.len()
    }

    /// Returns each student together with the rows of that student's submissions.
    pub(super) fn student_records<'a>(
        &'a self,
        rows: &'a [SubmissionRow],
    ) -> Vec<StudentRecord<'a>> {
        (0..self.student_count()).map(|student| self.student_record(student, rows)).collect()
    }

    /// Returns the final points of each student who handed in this submission and no other. There
    /// are several such students if they worked as a team.
    pub(super) fn final_scores(
        &self,
        submission: usize,
        rows: &[SubmissionRow],
    ) -> Vec<FinalScore> {
        let students = self.matches[submission]
            .students
            .iter()
            .copied()
            .filter(|&student| self.counted_submissions(student, rows) == [submission]);
        students.map(|student| self.student_record(student, rows).standing).collect()
    }

    /// Returns the student at index `student`, with that student's submissions and points.
    fn student_record<'a>(
        &'a self,
        student: usize,
        rows: &'a [SubmissionRow],
    ) -> StudentRecord<'a> {
        let rows: Vec<&SubmissionRow> =
            self.counted_submissions(student, rows).iter().map(|&index| &rows[index]).collect();
        let (student, tests) = (
            &self.students[student],
            sole_submission_if_graded(&rows).map(|row| row.totals.points),
        );
        StudentRecord {
            student,
            rows,
            standing: FinalScore::new(student, tests, self.late_percent),
        }
    }
}

/// A student, with the student's submissions and points.
pub(super) struct StudentRecord<'a> {
    pub(super) student: &'a Student,
    rows: Vec<&'a SubmissionRow>,
    pub(super) standing: FinalScore,
}

impl StudentRecord<'_> {
    /// Returns the student's submission, if there is exactly one and its report is complete. The
    /// report may say that there was nothing to grade.
    pub(super) fn graded_submission(&self) -> Option<&SubmissionRow> {
        self.rows.iter().copied().exactly_one().ok().filter(|row| row.is_finished())
    }

    /// Returns the names of all the student's submissions.
    pub(super) fn submission_names(&self) -> String {
        self.rows.iter().map(|row| &row.name).join(", ")
    }

    /// Returns the text for the student's cell in the column `state`, such as `graded` or
    /// `nothing handed in`.
    pub(super) fn state(&self) -> &'static str {
        match self.rows[..] {
            [] => "nothing handed in",
            [only] => only.state,
            _ => "handed in more than once",
        }
    }

    /// Returns the reason for a manual correction, or else the reason why the submission has no
    /// points.
    pub(super) fn reason_for_score(&self) -> &str {
        match self.rows[..] {
            [only] if self.standing.reason.is_empty() => &only.reason,
            _ => &self.standing.reason,
        }
    }
}

/// Returns the row if `rows` has exactly one and that submission is graded.
fn sole_submission_if_graded<'a>(rows: &[&'a SubmissionRow]) -> Option<&'a SubmissionRow> {
    rows.iter().copied().exactly_one().ok().filter(|row| row.is_graded())
}
