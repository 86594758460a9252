//! Finds the open questions about one student.

use itertools::Itertools;

use super::{Class, HandIn, StudentRecord};
use crate::{
    batch::{
        platform::is_marked_late,
        questions::{Question, Topic},
        row::SubmissionRow,
    },
    text::format_points,
};

impl Class {
    /// Returns the open questions about the student with this index.
    pub(super) fn open_questions(
        &self,
        index: usize,
        record: &StudentRecord<'_>,
        rows: &[SubmissionRow],
    ) -> Vec<Question> {
        let (StudentRecord { student, score, .. }, review) = (record, &self.reviews[index]);
        let (is_overridden, lacks_points) =
            (student.corrected.is_some(), score.points < score.points_max);
        // An override replaces the points of the tests and the late penalty, so it settles every
        // doubt about them.
        let mut all = if is_overridden { Vec::new() } else { self.doubts_about_points(record) };
        // A teammate's new upload may be the work of the whole team.
        let own = &self.submissions_of[index];
        let team = own.iter().flat_map(|&one| self.students_of(one)).filter(|_| !is_overridden);
        let uploads = team.chain([&index]).flat_map(|&one| &self.reviews[one].undecided_uploads);
        for &upload in uploads.filter(|upload| !own.contains(upload)).unique() {
            all.retain(|question| question.topic != Topic::NothingHandedIn);
            let detail = format!("{}: {}", rows[upload].name, self.why_uncounted(upload));
            all.push(Question::new(Topic::UncountedUpload, detail).costly_if(true));
        }
        if review.is_override_outdated {
            all.push(Question::new(Topic::OutdatedOverride, "").costly_if(lacks_points));
        }
        if let Some((points, most)) = score.points.zip(score.points_max)
            && points > most
            && !review.is_override_confirmed
        {
            let detail = format!("{} of {}", format_points(points), format_points(most));
            all.push(Question::new(Topic::AboveMaximum, detail));
        }
        for (topic, entries, is_costly) in [
            (Topic::UnreadEntry, &student.unread_entries, lacks_points && !is_overridden),
            (Topic::EntryWithoutAssignment, &student.entries_without_assignment, false),
        ] {
            if !entries.is_empty() {
                all.push(Question::new(topic, entries.join(", ")).costly_if(is_costly));
            }
        }
        all
    }

    /// Returns the questions about the points of the tests and the late penalty.
    fn doubts_about_points(&self, record: &StudentRecord<'_>) -> Vec<Question> {
        let (StudentRecord { student, score, .. }, names) = (record, record.submission_names());
        let mut all = record.submissions().flat_map(SubmissionRow::open_questions).collect_vec();
        all.extend(match record.hand_in() {
            HandIn::Nothing => Some(Question::new(Topic::NothingHandedIn, "")),
            HandIn::NotFound => Some(Question::new(Topic::SubmissionNotFound, &student.submission)),
            HandIn::LooseFiles => Some(Question::new(Topic::LooseFiles, &names)),
            HandIn::Several => Some(Question::new(Topic::SeveralSubmissions, &names)),
            HandIn::One(..) => None,
        });
        // Such an upload may be a newer version that was damaged.
        if !record.unused_uploads.is_empty() {
            let unused = record.unused_uploads.iter().map(|row| &row.name).join(", ");
            let detail = format!("graded: {names}; nothing to grade: {unused}");
            let question = Question::new(Topic::UploadWithoutCode, detail);
            all.push(question.costly_if(score.tests < score.points_max));
        }
        let is_marked = |row: &SubmissionRow| student.is_marked_late || is_marked_late(&row.name);
        if student.late == 0 && record.submissions().any(is_marked) {
            all.push(Question::new(Topic::MarkedAsLate, ""));
        }
        if score.late > score.granted && self.late_percent == 0.0 {
            all.push(Question::new(Topic::LateDaysAreFree, ""));
        }
        all
    }

    /// Says why a submission does not count for a student whose work it may be.
    fn why_uncounted(&self, submission: usize) -> String {
        let found = &self.matches[submission];
        match found.students.iter().map(|&one| self.students[one].unique_name()).join(" and ") {
            names if names.is_empty() => found.reason.clone(),
            names => format!("it counts only for {names}"),
        }
    }
}
