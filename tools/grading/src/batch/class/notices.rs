//! Notices about everything in a class that needs a decision by staff.

use itertools::Itertools;

use super::{Class, Student, StudentRecord, record::HandIn};
use crate::{
    batch::{platform::is_marked_late, row::SubmissionRow},
    text::format_points,
};

/// The maximum number of names printed on the terminal. The page shows all names, and collapses
/// lists that are longer than this.
pub(crate) const LISTED_NAMES_MAX: usize = 10;

/// A kind of problem, with the students, submissions or columns that have it.
pub(in crate::batch) struct Notice {
    pub(in crate::batch) heading: &'static str,
    pub(in crate::batch) items: Vec<String>,
}

impl Notice {
    /// Formats the notice as one line for the terminal.
    pub(in crate::batch) fn to_line(&self) -> String {
        let more = self.items.len().saturating_sub(LISTED_NAMES_MAX);
        let more = if more > 0 { format!(" and {more} more") } else { String::new() };
        format!("{}: {}{more}", self.heading, self.items.iter().take(LISTED_NAMES_MAX).join("; "))
    }
}

impl Class {
    /// Returns the notices that have at least one item.
    pub(in crate::batch) fn notices(
        &self,
        rows: &[SubmissionRow],
        records: &[StudentRecord<'_>],
    ) -> Vec<Notice> {
        let all = |notice: fn(&StudentRecord<'_>) -> Option<String>| {
            records.iter().filter_map(notice).collect()
        };
        let unmatched = self.matches.iter().zip(rows);
        let unmatched = unmatched.filter(|(one, _)| one.students.is_empty() && !one.is_superseded);
        let unmatched = unmatched.map(|(one, row)| format!("{} ({})", row.name, one.reason));
        let outdated = self.outdated_overrides.iter().map(|&one| records[one].score.name.clone());
        let groups = [
            (
                "columns that look like points or late days, but do not count (their heading must \
                 name exactly what is graded, as in `late days (3A)`)",
                self.doubtful_headings.clone(),
            ),
            ("nothing handed in", all(nothing_handed_in_notice)),
            ("handed in neither a folder nor an archive", all(loose_files_notice)),
            ("the column `submission` names no folder or archive", all(not_found_notice)),
            ("handed in more than once", all(multiple_submissions_notice)),
            ("several uploads, of which only one can be graded", all(unused_uploads_notice)),
            ("submissions without a student", unmatched.collect()),
            (
                "the submission has changed since its points were overridden (the override still \
                 counts; to confirm it, change its reason)",
                outdated.collect(),
            ),
            (
                "entries without an assignment count in every one (to prevent that, use a heading \
                 such as `points (3A)` or `late days (3A)`)",
                all(entry_without_assignment_notice),
            ),
            ("more points than the maximum", all(above_maximum_notice)),
            ("marked as late by the platform, but no late days in the list", all(late_mark_notice)),
            (
                "late days cost nothing, because the policy sets no `percent` under [late]",
                if self.late_percent > 0.0 { Vec::new() } else { all(unexcused_days_notice) },
            ),
        ];
        let groups = groups.into_iter().filter(|(_, items)| !items.is_empty());
        groups.map(|(heading, items)| Notice { heading, items }).collect()
    }
}

/// Returns the name and the e-mail address of a student who handed in nothing, formatted as the
/// recipient of an e-mail.
fn nothing_handed_in_notice(one: &StudentRecord<'_>) -> Option<String> {
    let student @ Student { email, .. } = one.student;
    let has_address = !email.is_empty() && email != student.display_name();
    matches!(one.hand_in(), HandIn::Nothing).then(|| match has_address {
        true => format!("{} <{email}>", student.display_name()),
        false => student.unique_name(),
    })
}

fn loose_files_notice(one: &StudentRecord<'_>) -> Option<String> {
    matches!(one.hand_in(), HandIn::LooseFiles)
        .then(|| format!("{} ({})", one.score.name, one.submission_names()))
}

fn not_found_notice(one: &StudentRecord<'_>) -> Option<String> {
    matches!(one.hand_in(), HandIn::NotFound)
        .then(|| format!("{} ({})", one.score.name, one.student.submission))
}

fn multiple_submissions_notice(one: &StudentRecord<'_>) -> Option<String> {
    let fix = "in the class list's column `submission`, enter the submission that should count";
    matches!(one.hand_in(), HandIn::Several)
        .then(|| format!("{} ({}; {fix})", one.score.name, one.submission_names()))
}

/// Returns a notice if an upload does not count, because it may be a damaged newer version.
fn unused_uploads_notice(one: &StudentRecord<'_>) -> Option<String> {
    let unused = one.unused_uploads.iter().map(|row| &row.name).join(", ");
    let (name, used) = (&one.score.name, one.submission_names());
    (!unused.is_empty()).then(|| format!("{name} (graded: {used}; nothing to grade: {unused})"))
}

/// Returns a notice if the student's points or late days may be left from an earlier assignment.
fn entry_without_assignment_notice(one: &StudentRecord<'_>) -> Option<String> {
    let entries = &one.student.entries_without_assignment;
    (!entries.is_empty()).then(|| format!("{} ({})", one.score.name, entries.join(", ")))
}

fn above_maximum_notice(StudentRecord { score, .. }: &StudentRecord<'_>) -> Option<String> {
    let [points, most] = [score.points?, score.points_max?].map(format_points);
    (score.points > score.points_max).then(|| format!("{}: {points} of {most}", score.name))
}

/// Returns a notice if the platform says that the student was late, and staff have not reacted.
fn late_mark_notice(one: &StudentRecord<'_>) -> Option<String> {
    let is_marked = |row: &SubmissionRow| one.student.is_marked_late || is_marked_late(&row.name);
    let is_settled = one.student.late > 0 || one.student.corrected.is_some();
    (!is_settled && one.submissions().any(is_marked)).then(|| one.score.name.clone())
}

/// Returns the student's name if some late days are not excused.
fn unexcused_days_notice(StudentRecord { score, .. }: &StudentRecord<'_>) -> Option<String> {
    (score.late > score.granted).then(|| score.name.clone())
}
