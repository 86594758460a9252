//! The students of a course: `lab grade-all --class FILE`.
//!
//! | file | job |
//! | --- | --- |
//! | `list` | reads the class list |
//! | `number` | undoes a spreadsheet's formatting of student numbers |
//! | `accept` | writes the decisions of staff into the list (`lab grade-accept`) |
//! | `join` | matches submissions with students |
//! | `identifiers`, `github` | find names, numbers and usernames in the name of a submission |
//! | `index` | finds the students who have a word or an ID |
//! | `standing` | final points, with late days and corrections |
//! | `record` | a student's submissions, final points and page |
//! | `uploads` | the uploads of a team, and the codes that confirm questions |
//! | `doubts` | finds the open questions about a student |
//!
//! Staff own the list, and `lab grade-all` never writes to it. All their decisions are in it, so
//! the results depend only on the uploads, the list and the policy.

mod accept;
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
mod uploads;

use std::{collections::HashSet, path::Path};

pub use accept::{HELP as ACCEPT_HELP, Options as AcceptOptions, record_decision};
use anyhow::{Result, bail};
pub(super) use identifiers::with_plain_latin_letters;
use itertools::Itertools;
use list::Student;
pub(super) use record::{HandIn, StudentRecord};
pub(super) use uploads::Upload;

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

/// The details of the assignment on which the questions about a class depend.
#[derive(Default)]
pub(super) struct GradedAssignment {
    /// A name that is the same however staff spell the assignment.
    pub(super) id: String,
    /// The assignment as staff have named it, or `None` if each submission decides.
    pub(super) lab: Option<String>,
    /// The start of a shell command that runs `lab grade-accept` on the class list.
    pub(super) accept_command: String,
    /// The penalty per late day, as a percentage of the points, if the policy sets one.
    pub(super) late_percent: Option<f64>,
}

/// The class list, with the submissions matched to its students.
pub(super) struct Class {
    students: Vec<Student>,
    assignment: GradedAssignment,
    /// The submissions, followed by the loose files.
    uploads: Vec<Upload>,
    /// The students of each submission, with the reason.
    matches: Vec<join::Match>,
    /// The indexes of each student's submissions.
    submissions_of: Vec<Vec<usize>>,
    /// The indexes of the uploads that are or may be each student's work.
    uploads_of: Vec<Vec<usize>>,
    /// Like `uploads_of`, if the column `submission` were empty.
    uploads_before_choices_of: Vec<Vec<usize>>,
    /// For each upload, the indexes of all uploads that have the same uploader on Canvas or Moodle.
    /// Without such an ID, every student whom the upload's name matches may be the uploader.
    with_same_uploader: Vec<Vec<usize>>,
    /// The submissions among which staff may still have to choose.
    undecided: HashSet<usize>,
    /// The names of each student's files that are neither folders nor archives.
    loose_files_of: Vec<Vec<String>>,
    /// The path of each student's page, unless it is the page of the student's submission.
    separate_pages: Vec<String>,
}

/// Returns the indexes of the uploads that are or may be each student's work.
fn uploads_by_student(students: usize, matches: &[Vec<join::Match>; 2]) -> Vec<Vec<usize>> {
    let mut uploads_of = vec![Vec::new(); students];
    for (upload, found) in matches.iter().flatten().enumerate() {
        let owners = found.students.iter().chain(&found.candidates);
        owners.for_each(|&student| uploads_of[student].push(upload));
    }
    uploads_of
}

impl Class {
    /// Reads the list, and matches the submissions and the loose files to its students by their
    /// names.
    ///
    /// # Errors
    /// Fails if the list is invalid. The message gives the line.
    pub(super) fn read(
        file: &Path,
        uploads: [Vec<Upload>; 2],
        assignment: GradedAssignment,
        is_assignment: list::IsAssignment<'_>,
    ) -> Result<Self> {
        reject_results_table(file)?;
        let students = list::read(file, is_assignment)?;
        let [names, loose_files] =
            uploads.each_ref().map(|all| all.iter().map(|one| &*one.name).collect_vec());
        let match_uploads = |students| join::match_submissions(students, &names, &loose_files);
        let without_choice = |one: &Student| Student { submission: String::new(), ..one.clone() };
        let without_choices = students.iter().map(without_choice).collect_vec();
        let (all_matches, count) = (match_uploads(&students), students.len());
        let uploads_of = uploads_by_student(count, &all_matches);
        let matches_before_choices = match_uploads(&without_choices);
        let uploads_before_choices_of = uploads_by_student(count, &matches_before_choices);
        let [matches, file_matches] = all_matches;
        let mut submissions_of = vec![Vec::new(); count];
        for (submission, found) in matches.iter().enumerate() {
            found.students.iter().for_each(|&student| submissions_of[student].push(submission));
        }
        let mut loose_files_of = vec![Vec::new(); count];
        for (file, found) in loose_files.iter().zip(file_matches) {
            found.students.iter().for_each(|&one| loose_files_of[one].push((*file).to_owned()));
        }
        let uploaders = names.iter().chain(&loose_files).map(|name| join::uploader_key(name));
        let by_uploader = uploaders.clone().zip(0..).into_group_map();
        let same = |(key, found): (String, &join::Match)| {
            let owners = found.students.iter().chain(&found.candidates);
            let of_owners = owners.flat_map(|&one| &uploads_before_choices_of[one]).copied();
            if key.is_empty() { of_owners.collect() } else { by_uploader[&key].clone() }
        };
        let class = Self {
            separate_pages: record::separate_page_paths(&students),
            with_same_uploader: uploaders
                .zip(matches_before_choices.iter().flatten())
                .map(same)
                .collect(),
            uploads: uploads.into_iter().flatten().collect(),
            undecided: HashSet::new(),
            students,
            assignment,
            matches,
            submissions_of,
            uploads_of,
            uploads_before_choices_of,
            loose_files_of,
        };
        Ok(Self { undecided: class.undecided_submissions().collect(), ..class })
    }

    /// Returns the penalty per late day, as a percentage of the points.
    fn late_percent(&self) -> f64 {
        self.assignment.late_percent.unwrap_or_default()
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

    /// Returns the indexes of a submission's students, or of those for whom staff have chosen
    /// another.
    pub(super) fn authors_of(&self, submission: usize) -> &[usize] {
        let found = &self.matches[submission];
        if found.is_superseded { &found.candidates } else { &found.students }
    }

    /// Returns why nobody is known to have handed in a submission, or `None` if somebody is.
    pub(super) fn unmatched_reason(&self, submission: usize) -> Option<&str> {
        self.authors_of(submission).is_empty().then_some(&self.matches[submission].reason)
    }

    /// Returns whether staff have chosen another submission of the same students, and have
    /// confirmed that. Until then the submission is graded, so that they know its points.
    pub(super) fn is_superseded(&self, submission: usize) -> bool {
        self.matches[submission].is_superseded && !self.undecided.contains(&submission)
    }

    /// Returns the path of each page that may be written outside the submissions' folders.
    pub(super) fn separate_pages(&self) -> &[String] {
        &self.separate_pages
    }
}
