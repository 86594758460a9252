//! Notices for staff about missing submissions, unmatched submissions, late days and corrections.

use itertools::Itertools;

use super::{Class, Student, StudentRecord, SubmissionRow};
use crate::{
    batch::platform::is_marked_late,
    text::{format_days, format_points},
};

/// The maximum number of names printed on the terminal. The page shows all names, and collapses
/// lists that are longer than this.
pub(crate) const LISTED_NAMES_MAX: usize = 10;

/// The number of groups of notices that need a decision by staff. They come first.
const GROUPS_NEEDING_DECISION: usize = 8;

impl Class {
    /// Returns the notices, grouped under headings.
    pub(in crate::batch) fn notices(
        &self,
        rows: &[SubmissionRow],
    ) -> [(&'static str, Vec<String>); 10] {
        let entries = self.student_records(rows);
        let all = |notice: fn(&StudentRecord<'_>) -> Option<String>| {
            entries.iter().filter_map(notice).collect()
        };
        let unmatched = self.matches.iter().zip(rows).filter(|(one, _)| one.students.is_empty());
        let unmatched = unmatched.map(|(one, row)| format!("{} ({})", row.name, one.reason));
        // A student without a report has the maximum of the class.
        let usual = rows.iter().map(|row| row.totals.points_max).fold(0.0, f64::max);
        let above_maximum = entries.iter().filter_map(|one| {
            let most = one.graded_submission().map_or(usual, |row| row.totals.points_max);
            let points = one.standing.points.filter(|points| *points > most)?;
            Some(format!(
                "{}: {} of {}",
                one.standing.name,
                format_points(points),
                format_points(most)
            ))
        });
        [
            (
                "columns that look like points or late days, but do not count (their heading must \
                 name exactly what is graded, as in `late days (3A)`)",
                self.doubtful_headings.clone(),
            ),
            (
                "nothing handed in",
                all(|one| one.rows.is_empty().then(|| name_and_email(one.student))),
            ),
            ("handed in more than once", all(multiple_submissions_notice)),
            ("submissions without a student", unmatched.collect()),
            (
                "entries without an assignment count in every one (to prevent that, use a heading \
                 such as `points (3A)` or `late days (3A)`)",
                all(entry_without_assignment_notice),
            ),
            ("more points than the maximum", above_maximum.collect()),
            ("marked as late by the platform, but no late days in the list", all(late_mark_notice)),
            (
                "late days cost nothing, because the policy sets no `percent` under [late]",
                if self.late_percent > 0.0 { Vec::new() } else { all(unexcused_days_notice) },
            ),
            ("late", all(late_submission_notice)),
            ("corrected by hand", all(manual_correction_notice)),
        ]
    }

    /// Returns one line for the terminal for each group of notices that needs a decision by staff.
    pub(in crate::batch) fn warnings(
        &self,
        rows: &[SubmissionRow],
    ) -> impl Iterator<Item = String> + use<> {
        self.notices(rows)
            .into_iter()
            .take(GROUPS_NEEDING_DECISION)
            .filter(|(_, all)| !all.is_empty())
            .map(|(heading, all)| {
                let more = all.len().saturating_sub(LISTED_NAMES_MAX);
                let more = if more > 0 { format!(" and {more} more") } else { String::new() };
                format!("{heading}: {}{more}", all.iter().take(LISTED_NAMES_MAX).join("; "))
            })
    }
}

/// Returns the student's name and e-mail address, formatted as the recipient of an e-mail.
fn name_and_email(student: &Student) -> String {
    match (student.display_name(), student.email.as_str()) {
        (name, email) if email.is_empty() || email == name => name.to_owned(),
        (name, email) => format!("{name} <{email}>"),
    }
}

/// Returns a notice if the student handed in more than one submission.
fn multiple_submissions_notice(one: &StudentRecord<'_>) -> Option<String> {
    let fix = "in the class list's column `submission`, enter the submission that should count";
    (one.rows.len() > 1)
        .then(|| format!("{} ({}; {fix})", one.standing.name, one.submission_names()))
}

/// Returns a notice if the student's points or late days may be left from an earlier assignment.
fn entry_without_assignment_notice(one: &StudentRecord<'_>) -> Option<String> {
    let entries = &one.student.entries_without_assignment;
    (!entries.is_empty()).then(|| format!("{} ({})", one.standing.name, entries.join(", ")))
}

/// Returns a notice if the platform says that the student was late, and staff have not reacted.
fn late_mark_notice(one: &StudentRecord<'_>) -> Option<String> {
    let is_marked =
        one.student.is_marked_late || one.rows.iter().any(|row| is_marked_late(&row.name));
    let is_settled = one.student.late > 0 || one.student.corrected.is_some();
    (is_marked && !is_settled && !one.rows.is_empty()).then(|| one.standing.name.clone())
}

/// Returns the student's name if some late days are not excused.
fn unexcused_days_notice(
    StudentRecord { standing: one, .. }: &StudentRecord<'_>,
) -> Option<String> {
    (one.late > one.granted).then(|| one.name.clone())
}

/// Returns a notice if the student handed in late.
fn late_submission_notice(
    StudentRecord { standing: one, .. }: &StudentRecord<'_>,
) -> Option<String> {
    (one.late > 0).then(|| {
        format!("{}: {}, {} of them excused", one.name, format_days(one.late), one.granted)
    })
}

/// Returns a notice if staff have overridden the student's points.
fn manual_correction_notice(one: &StudentRecord<'_>) -> Option<String> {
    let (corrected, reason) = one.student.corrected.as_ref()?;
    let by_tests = one.standing.tests.map_or("nothing".to_owned(), format_points);
    Some(format!(
        "{}: {} points (the tests gave {by_tests}): {reason}",
        one.standing.name,
        format_points(*corrected)
    ))
}
