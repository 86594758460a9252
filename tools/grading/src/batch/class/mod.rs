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
//! | `record` | a student's submissions, final points and page |
//! | `decisions` | detects uploads and changes that are newer than the decisions of staff |
//! | `doubts` | finds the open questions about a student |
//!
//! Staff own the list. `lab grade-all` never writes to it, so their notes in it survive from one
//! invocation to the next.

mod accept;
mod decisions;
mod doubts;
mod github;
mod identifiers;
mod index;
mod join;
mod list;
mod number;
mod record;
mod standing;
#[cfg(test)]
mod tests;

use std::path::Path;

pub use accept::{HELP as ACCEPT_HELP, Options as AcceptOptions, record_manual_points};
use anyhow::{Result, bail};
pub(super) use decisions::DecisionHistory;
pub(super) use identifiers::with_plain_latin_letters;
use itertools::Itertools;
use list::Student;
pub(super) use record::{HandIn, StudentRecord};

use super::out_folder::{GRADED_FOLDER, STUDENT_TABLES};

/// Rejects a results table that is passed as the class list. The two look alike, but every
/// invocation of `lab grade-all` overwrites the results.
fn reject_results_table(file: &Path) -> Result<()> {
    let place = file.canonicalize().unwrap_or_default();
    let is_named_so = STUDENT_TABLES.iter().any(|name| place.ends_with(name));
    if is_named_so && place.with_file_name(GRADED_FOLDER).is_dir() {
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
    /// The indexes of the submissions that may be each student's work, but do not count for them.
    uncounted_of: Vec<Vec<usize>>,
    /// The names of each student's files that are neither folders nor archives.
    loose_files_of: Vec<Vec<String>>,
    /// The path of each student's page, unless it is the page of the student's submission.
    separate_pages: Vec<String>,
    /// The students of each submission, with the reason.
    matches: Vec<join::Match>,
    /// The penalty per late day, as a percentage of the points.
    late_percent: f64,
    /// What the decisions of staff about each student cover.
    reviews: Vec<decisions::Review>,
}

impl Class {
    /// Reads the list, and matches the submissions and the loose files to its students by their
    /// names.
    ///
    /// # Errors
    /// Fails if the list is invalid. The message gives the line.
    pub(super) fn read(
        file: &Path,
        submissions: &[&str],
        loose_files: &[&str],
        late_percent: f64,
        is_assignment: list::IsAssignment<'_>,
    ) -> Result<Self> {
        reject_results_table(file)?;
        let students = list::read(file, is_assignment)?;
        let [matches, file_matches] = join::match_submissions(&students, submissions, loose_files);
        let mut submissions_of = vec![Vec::new(); students.len()];
        let mut uncounted_of = submissions_of.clone();
        for (submission, found) in matches.iter().enumerate() {
            found.students.iter().for_each(|&student| submissions_of[student].push(submission));
            found.candidates.iter().for_each(|&student| uncounted_of[student].push(submission));
        }
        let mut loose_files_of = vec![Vec::new(); students.len()];
        for (file, found) in loose_files.iter().zip(file_matches) {
            found.students.iter().for_each(|&one| loose_files_of[one].push((*file).to_owned()));
        }
        Ok(Self {
            separate_pages: record::separate_page_paths(&students),
            reviews: vec![decisions::Review::default(); students.len()],
            students,
            submissions_of,
            uncounted_of,
            loose_files_of,
            matches,
            late_percent,
        })
    }

    /// Returns the names of each submission's students, and the reason for that match.
    pub(super) fn match_explanations(&self) -> impl Iterator<Item = (String, &str)> {
        self.matches.iter().map(|one| {
            let mut names = one.students.iter().map(|&index| self.students[index].unique_name());
            (names.join("; "), one.reason.as_str())
        })
    }

    /// Returns the indexes of a submission's students.
    pub(super) fn students_of(&self, submission: usize) -> &[usize] {
        &self.matches[submission].students
    }

    /// Returns why a submission has no student, or `None` if it has one.
    pub(super) fn unmatched_reason(&self, submission: usize) -> Option<&str> {
        let found = &self.matches[submission];
        found.students.is_empty().then_some(&found.reason)
    }

    /// Returns whether a submission has students, and all of them have points that staff have set
    /// for its present files.
    pub(super) fn is_overridden(&self, submission: usize) -> bool {
        let has_override = |&one: &usize| {
            self.students[one].corrected.is_some() && !self.reviews[one].is_override_outdated
        };
        let students = self.students_of(submission);
        !students.is_empty() && students.iter().all(has_override)
    }

    /// Returns whether staff have chosen another submission of the same students.
    pub(super) fn is_superseded(&self, submission: usize) -> bool {
        self.matches[submission].is_superseded
    }

    /// Returns the path of each page that may be written outside the submissions' folders.
    pub(super) fn separate_pages(&self) -> &[String] {
        &self.separate_pages
    }
}
