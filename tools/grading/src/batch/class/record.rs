//! One record per student, of which the overview, the spreadsheets and the pages are views.

use std::collections::HashSet;

use itertools::Itertools;

use super::{Class, Student, identifiers::normalized_words};
use crate::{
    batch::{
        out_folder::STUDENT_PAGES_FOLDER,
        platform::{parse_upload, uploader_of},
        questions::{Question, Topic},
        row::{State, SubmissionRow},
    },
    final_score::{FinalScore, round_to_hundredths},
};

/// The number of bytes of a student's name that the name of a page may contain.
const PAGE_NAME_BYTES_MAX: usize = 100;

/// A student, with the student's submissions, points, open questions and page.
pub(in crate::batch) struct StudentRecord<'a> {
    pub(in crate::batch) student: &'a Student,
    /// The submissions that may count, with their indexes.
    rows: Vec<(usize, &'a SubmissionRow)>,
    loose_files: &'a [String],
    pub(in crate::batch) score: FinalScore,
    /// The doubts about this student that staff have not settled.
    pub(in crate::batch) questions: Vec<Question>,
    /// The path of the student's page, relative to the overview.
    pub(in crate::batch) page: String,
}

/// What a student has handed in.
#[derive(Clone, Copy)]
pub(in crate::batch) enum HandIn<'a> {
    Nothing,
    /// The class list names a submission that does not exist.
    NotFound,
    /// Only files that are neither folders nor archives.
    LooseFiles,
    /// One submission, with its index.
    One(usize, &'a SubmissionRow),
    /// Several submissions, among which staff must choose.
    Several,
}

impl Class {
    /// Returns the record of each student, in the order of the list.
    pub(in crate::batch) fn student_records<'a>(
        &'a self,
        rows: &'a [SubmissionRow],
    ) -> Vec<StudentRecord<'a>> {
        let finished = rows.iter().filter(|row| row.is_finished());
        let usual_max = finished.map(|row| row.totals.points_max).reduce(f64::max);
        (0..self.students.len()).map(|one| self.student_record(one, rows, usual_max)).collect()
    }

    /// Returns a student's record. `usual_max` is the maximum for a student without a report.
    fn student_record<'a>(
        &'a self,
        index: usize,
        all_rows: &'a [SubmissionRow],
        usual_max: Option<f64>,
    ) -> StudentRecord<'a> {
        let mut rows =
            self.submissions_of[index].iter().map(|&one| (one, &all_rows[one])).collect_vec();
        // Canvas and Moodle may split one upload into several, such as a report and the code.
        let uploader = rows.iter().map(|(_, row)| uploader_of(&row.name)).all_equal_value();
        let has_code = matches!(uploader, Ok(Some(_))) && rows.iter().any(|one| one.1.is_graded());
        rows.retain(|(_, row)| !has_code || row.state != State::NothingToGrade);
        let report = rows.iter().exactly_one().ok().filter(|(_, row)| row.is_finished());
        let tests = report.filter(|(_, row)| row.is_graded()).map(|(_, row)| row.totals.points);
        let points_max = report.map(|(_, row)| row.totals.points_max).or(usual_max);
        let student = &self.students[index];
        let score = FinalScore {
            points_max: points_max.map(round_to_hundredths),
            file: report.map(|(one, _)| self.file_name_for_students(*one)).unwrap_or_default(),
            ..FinalScore::new(student, tests, self.late_percent())
        };
        let page = match report {
            Some((one, row)) if self.students_of(*one) == [index] => row.report_page_path(),
            _ => self.separate_pages[index].clone(),
        };
        let loose_files = &self.loose_files_of[index];
        let questions = Vec::new();
        let record = StudentRecord { student, rows, loose_files, score, questions, page };
        StudentRecord { questions: self.open_questions(index, &record, all_rows), ..record }
    }

    /// Returns the file name of a submission as its students' pages show it. Platforms name a
    /// team's submission after one member, so that part of the name is left out.
    fn file_name_for_students(&self, submission: usize) -> String {
        let file = &self.uploads[submission].file;
        let shared = parse_upload(file).filter(|_| self.students_of(submission).len() > 1);
        shared.map_or_else(|| file.clone(), |(_, end)| format!("…{end}"))
    }
}

impl<'a> StudentRecord<'a> {
    pub(in crate::batch) fn hand_in(&self) -> HandIn<'a> {
        match self.rows[..] {
            [] if self.student.has_assigned_submission() => HandIn::NotFound,
            [] if self.loose_files.is_empty() => HandIn::Nothing,
            [] => HandIn::LooseFiles,
            [(index, only)] => HandIn::One(index, only),
            _ => HandIn::Several,
        }
    }

    /// Returns whether the student belongs in the import file. A row without points does not,
    /// because Moodle erases a grade if it imports an empty cell.
    pub(in crate::batch) fn can_be_imported(&self) -> bool {
        self.score.points.is_some() && self.questions.is_empty()
    }

    /// Returns the headings of the student's open questions, as one line.
    pub(in crate::batch) fn describe_questions(&self) -> String {
        self.questions.iter().map(|question| question.topic.heading()).unique().join("; ")
    }

    /// Returns the student's name for a notice. Students who handed in nothing are formatted as the
    /// recipients of an e-mail.
    pub(in crate::batch) fn name_in(&self, topic: Topic) -> String {
        let (name, email) = (self.student.display_name(), &self.student.email);
        if topic == Topic::NothingHandedIn && !email.is_empty() && email != name {
            format!("{name} <{email}>")
        } else {
            self.score.name.clone()
        }
    }

    /// Returns the student's submission, if there is exactly one and its report is complete. The
    /// report may say that there was nothing to grade.
    pub(in crate::batch) fn graded_submission(&self) -> Option<&'a SubmissionRow> {
        self.submissions().exactly_one().ok().filter(|row| row.is_finished())
    }

    /// Returns the submissions that may count.
    pub(super) fn submissions(&self) -> impl Iterator<Item = &'a SubmissionRow> {
        self.rows.iter().map(|(_, row)| *row)
    }

    /// Returns the indexes of the submissions that may count.
    pub(super) fn submission_indexes(&self) -> Vec<usize> {
        self.rows.iter().map(|(index, _)| *index).collect()
    }

    /// Returns the names of the student's submissions, or else of the student's loose files.
    pub(in crate::batch) fn submission_names(&self) -> String {
        match self.hand_in() {
            HandIn::LooseFiles => self.loose_files.join(", "),
            _ => self.submissions().map(|row| &row.name).join(", "),
        }
    }

    /// Returns the text for the student's cell in the column `state`, such as `graded` or
    /// `nothing handed in`.
    pub(in crate::batch) fn state(&self) -> &'static str {
        match self.hand_in() {
            HandIn::Nothing => "nothing handed in",
            HandIn::NotFound => "submission not found",
            HandIn::LooseFiles => State::NothingToGrade.name(),
            HandIn::One(_, row) => row.state.name(),
            HandIn::Several => "handed in more than once",
        }
    }

    /// Returns the state, and why the submission has no points if that is known.
    pub(in crate::batch) fn state_with_reason(&self) -> String {
        match self.hand_in() {
            HandIn::One(_, row) => row.state_with_reason(),
            _ => [self.state(), &self.problem()].iter().filter(|one| !one.is_empty()).join(": "),
        }
    }

    /// Returns the reason for a manual correction, or else the reason why the submission has no
    /// points.
    pub(in crate::batch) fn reason_for_score(&self) -> String {
        if self.score.reason.is_empty() { self.problem() } else { self.score.reason.clone() }
    }

    /// Returns what is wrong with the submission, which may be nothing.
    fn problem(&self) -> String {
        match self.hand_in() {
            HandIn::NotFound => {
                format!("no folder or archive is called {}", self.student.submission)
            }
            HandIn::LooseFiles => "neither a folder nor a zip or tar archive".to_owned(),
            HandIn::One(_, row) => row.reason.clone(),
            HandIn::Nothing | HandIn::Several => String::new(),
        }
    }
}

/// Returns a different path for each student's page.
pub(super) fn separate_page_paths(students: &[Student]) -> Vec<String> {
    let mut taken = HashSet::new();
    let path = |student: &Student| {
        let mut name = normalized_words(&student.unique_name()).join("-");
        name.truncate(name.floor_char_boundary(PAGE_NAME_BYTES_MAX));
        if name.is_empty() {
            name.push_str("student");
        }
        while !taken.insert(name.clone()) {
            name.push('_');
        }
        format!("{STUDENT_PAGES_FOLDER}/{name}.html")
    };
    students.iter().map(path).collect()
}
