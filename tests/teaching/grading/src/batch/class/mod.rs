//! The students of a course: `lab grade-all --class FILE`.
//!
//! | file | job |
//! | --- | --- |
//! | `list` | reads the list of the class |
//! | `number` | undoes a spreadsheet's formatting of student numbers |
//! | `accept` | writes points into it that staff give (`lab grade-accept`) |
//! | `join` | matches submissions with students |
//! | `standing` | final points, with late days and corrections |
//! | `notices` | what staff must know: for `index.html` and the terminal |
//!
//! The list is the staff's. `lab grade-all` never writes it, so what they have noted in it is there at the next call.

mod accept;
mod join;
mod list;
mod notices;
mod number;
mod standing;

use std::path::Path;

pub use accept::{HELP as ACCEPT_HELP, Options as AcceptOptions, accept};
use itertools::Itertools;
use list::Student;
pub(super) use notices::NAMED_MAX;
pub(crate) use standing::Standing;

use super::row::Row;

/// The table of students: the workbook, and the same for programs.
pub(super) const RESULTS: [&str; 2] = ["grades.xlsx", "grades.csv"];

/// A table of results looks like a list, but each call of `lab grade-all` writes it again.
fn refuse_results(file: &Path) -> Result<(), String> {
    let place = file.canonicalize().unwrap_or_default();
    let is_named_so = RESULTS.iter().any(|name| place.ends_with(name));
    if is_named_so && place.with_file_name("graded").is_dir() {
        return Err(list::about(file, &"results, which each call writes again; give the list of the class"));
    }
    Ok(())
}

/// The list of a course, and whose is which submission.
pub(super) struct Class {
    students: Vec<Student>,
    /// For each student the indexes of the submissions.
    of: Vec<Vec<usize>>,
    /// Indexes of submissions without a student, with the reason.
    strangers: Vec<(usize, String)>,
    /// Of the points, for each late day.
    late_percent: f64,
}

impl Class {
    /// Reads the list, and finds for each student the submission among these, by their names.
    ///
    /// # Errors
    /// What is wrong with the list, and in which line.
    pub(super) fn read(file: &Path, submissions: &[&str], late_percent: f64) -> Result<Self, String> {
        refuse_results(file)?;
        let students = list::read(file)?;
        let (of, strangers) = join::join(&students, submissions);
        Ok(Self { students, of, strangers, late_percent })
    }

    /// The number of students.
    pub(super) fn size(&self) -> usize {
        self.students.len()
    }

    /// Each student with the rows of the submissions.
    pub(super) fn entries<'a>(&'a self, rows: &'a [Row]) -> Vec<Entry<'a>> {
        (0..self.size()).map(|student| self.entry(student, rows)).collect()
    }

    /// The standings of the students who have handed in this submission and no other: several, if they are a team.
    pub(super) fn standings(&self, submission: usize, rows: &[Row]) -> Vec<Standing> {
        let students = self.of.iter().positions(|submissions| *submissions == [submission]);
        students.map(|student| self.entry(student, rows).standing).collect()
    }

    fn entry<'a>(&'a self, student: usize, rows: &'a [Row]) -> Entry<'a> {
        let rows: Vec<&Row> = self.of[student].iter().map(|&index| &rows[index]).collect();
        let (student, tests) = (&self.students[student], only_graded(&rows).map(|row| row.totals.points));
        Entry { student, rows, standing: Standing::new(student, tests, self.late_percent) }
    }
}

/// A student, with what was handed in and the points for it.
pub(super) struct Entry<'a> {
    pub(super) student: &'a Student,
    rows: Vec<&'a Row>,
    pub(super) standing: Standing,
}

impl Entry<'_> {
    /// The student's submission, if there is just one and it is graded.
    pub(super) fn graded(&self) -> Option<&Row> {
        only_graded(&self.rows)
    }

    /// The names of all that was handed in.
    pub(super) fn submissions(&self) -> String {
        self.rows.iter().map(|row| &row.name).join(", ")
    }

    pub(super) fn state(&self) -> &'static str {
        match self.rows[..] {
            [] => "nothing handed in",
            [only] => only.state,
            _ => "handed in more than once",
        }
    }

    /// That of a correction, or else why the submission has no points.
    pub(super) fn reason(&self) -> &str {
        match self.rows[..] {
            [only] if self.standing.reason.is_empty() => &only.reason,
            _ => &self.standing.reason,
        }
    }
}

fn only_graded<'a>(rows: &[&'a Row]) -> Option<&'a Row> {
    rows.iter().copied().exactly_one().ok().filter(|row| row.is_graded())
}
