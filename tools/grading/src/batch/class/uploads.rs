//! Finds the uploads that a question is about, and computes the codes that confirm questions.
//!
//! A code is a hash of the assignment and of what a question is about, so it stops matching when
//! that changes. It includes no student's name, because staff may correct a name. Class lists store
//! codes, so a change to the hashed texts reopens every question that staff have confirmed.

use itertools::Itertools;

use super::{Class, list::DoubtfulEntry};
use crate::{
    batch::{questions::Topic, row::SubmissionRow},
    files::hash,
    text::format_points,
};

/// The letters that replace the hexadecimal digits in a code. A spreadsheet would turn a code such
/// as `12e345` into a number.
const CODE_LETTERS: &[u8; 16] = b"bcdfghjkmnpqrstv";
const CODE_LENGTH: usize = 8;

/// A submission or a loose file.
#[derive(Default)]
pub(in crate::batch) struct Upload {
    /// The name by which it is matched to students, which lacks the extension of an archive.
    pub(in crate::batch) name: String,
    /// The name of the file or folder.
    pub(in crate::batch) file: String,
    /// The hash of the contents.
    pub(in crate::batch) hash: String,
}

impl Class {
    /// Returns the code of a question about the contents of `uploads` and about the text `facts`.
    pub(super) fn code(&self, uploads: &[usize], facts: &str) -> String {
        let uploads = uploads.iter().map(|&one| &self.uploads[one]);
        let uploads = uploads.map(|one| format!("{} {}", one.name, one.hash)).join("\n");
        let hash = hash(format!("{}\n{facts}\n{uploads}", self.assignment.id));
        let digits = hash.chars().filter_map(|digit| digit.to_digit(16)).take(CODE_LENGTH);
        digits.map(|digit| char::from(CODE_LETTERS[digit as usize])).collect()
    }

    /// Returns the code which confirms that an entry is ignored, or that it counts. If the
    /// assignment is unknown, the student's uploads distinguish it from the next assignment.
    pub(super) fn code_of_entry(&self, student: usize, entry: &DoubtfulEntry) -> String {
        let effect = if entry.topic == Topic::UnreadEntry { "ignored" } else { "counted" };
        let uploads =
            if self.assignment.id.is_empty() { &self.uploads_of[student][..] } else { &[] };
        self.code(uploads, &format!("{effect}: {}", entry.text))
    }

    /// Returns the student, and all students for whom one of the `submissions` counts.
    pub(super) fn team(&self, student: usize, submissions: &[usize]) -> Vec<usize> {
        let others = submissions.iter().flat_map(|&one| self.students_of(one)).copied();
        others.chain([student]).sorted().dedup().collect()
    }

    /// Returns the `counted` submissions, the other uploads of their uploaders, and the uploads
    /// that `uploads_of` lists for the `team`.
    fn gather(&self, uploads_of: &[Vec<usize>], team: &[usize], counted: &[usize]) -> Vec<usize> {
        let of_team = team.iter().flat_map(|&member| &uploads_of[member]);
        let of_uploaders = counted.iter().flat_map(|&one| &self.with_same_uploader[one]);
        of_team.chain(of_uploaders).chain(counted).copied().sorted().dedup().collect()
    }

    /// Returns the submissions, and then the loose files, that may be the work of a student or of
    /// the student's team. `counted` are the submissions that count for the student.
    pub(super) fn uploads_of_team(&self, student: usize, counted: &[usize]) -> [Vec<usize>; 2] {
        let all = self.gather(&self.uploads_of, &self.team(student, counted), counted);
        all.into_iter().partition(|&one| one < self.matches.len()).into()
    }

    /// Returns the code which confirms that only the `counted` submissions count for a student.
    pub(super) fn code_of_present_choice(&self, student: usize, counted: &[usize]) -> String {
        let [submissions, _] = self.uploads_of_team(student, counted);
        self.code_of_choice(&self.team(student, counted), counted, &submissions)
    }

    /// Returns the code which confirms that only the `chosen` submissions count for the `team`. It
    /// covers the submissions `others`, and those that may be the team's whatever the column
    /// `submission` contains. A choice does not change the latter, so its code is known in advance.
    pub(super) fn code_of_choice(
        &self,
        team: &[usize],
        chosen: &[usize],
        others: &[usize],
    ) -> String {
        let all = self.gather(&self.uploads_before_choices_of, team, chosen);
        let all = all.into_iter().merge(others.iter().copied()).dedup();
        let submissions = all.filter(|&one| one < self.matches.len()).collect_vec();
        let names = chosen.iter().map(|&one| &self.uploads[one].name).join("\n");
        self.code(&submissions, &format!("chosen for {}: {names}", team.len()))
    }

    /// Returns the code which confirms an override although none of the student's files is graded.
    pub(super) fn code_of_ungraded_files(&self, student: usize) -> String {
        let own = &self.submissions_of[student];
        let [_, loose_files] = self.uploads_of_team(student, own);
        self.code(&[&own[..], &loose_files].concat(), "not graded")
    }

    /// Returns the code which confirms a submission's points although the machine may have cost
    /// some.
    pub(super) fn code_of_machine_fault(&self, submission: usize, row: &SubmissionRow) -> String {
        self.code(&[submission], &format!("machine fault: {}", format_points(row.totals.points)))
    }

    /// Returns whether a submission has students, and staff have confirmed for each of them that
    /// its failed or doubtful grading need not be repeated.
    pub(in crate::batch) fn is_settled(&self, submission: usize, row: &SubmissionRow) -> bool {
        let is_confirmed = |&one: &usize| match &self.students[one] {
            student if row.is_graded() => {
                student.is_checked(&self.code_of_machine_fault(submission, row))
            }
            student => {
                student.corrected.is_some() && student.is_checked(&self.code_of_ungraded_files(one))
            }
        };
        let students = self.students_of(submission);
        !students.is_empty() && students.iter().all(is_confirmed)
    }

    /// Returns the submissions among which staff may still have to choose.
    pub(super) fn undecided_submissions(&self) -> impl Iterator<Item = usize> {
        self.submissions_of.iter().enumerate().flat_map(|(student, own)| {
            let code = self.code_of_present_choice(student, own);
            let [submissions, _] = self.uploads_of_team(student, own);
            if self.students[student].is_checked(&code) { Vec::new() } else { submissions }
        })
    }
}
