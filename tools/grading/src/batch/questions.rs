//! Open questions, which are the doubts that staff must settle. The notices on the page and on the
//! terminal, and the rows that are missing from the import file, all follow from them.

use itertools::Itertools;

use super::{class::StudentRecord, out_folder::STUDENT_TABLES, row::SubmissionRow};

/// The maximum number of names printed on the terminal. The page shows all names, and collapses
/// lists that are longer than this.
pub(super) const LISTED_NAMES_MAX: usize = 10;

/// The kind of a question. Notices appear in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Topic {
    UnreadEntry,
    GradingFailed,
    PossibleMachineFault,
    NotYetGraded,
    NothingHandedIn,
    LooseFiles,
    SubmissionNotFound,
    NothingToGrade,
    UnopenedArchive,
    SeveralSubmissions,
    UploadWithoutCode,
    UncountedUpload,
    NoStudent,
    OutdatedOverride,
    EntryWithoutAssignment,
    AboveMaximum,
    MarkedAsLate,
    LateDaysAreFree,
}

impl Topic {
    /// Returns the heading of the topic's notice.
    pub(super) fn heading(self) -> &'static str {
        match self {
            Self::UnreadEntry => "entries that look like points or late days, but do not count",
            Self::GradingFailed => "grading failed",
            Self::PossibleMachineFault => "points that the machine may have cost",
            Self::NotYetGraded => "not graded yet",
            Self::NothingHandedIn => "nothing handed in",
            Self::LooseFiles => "handed in neither a folder nor an archive",
            Self::SubmissionNotFound => "the column `submission` names no folder or archive",
            Self::NothingToGrade => "nothing to grade",
            Self::UnopenedArchive => "an archive beside the graded code cannot be opened",
            Self::SeveralSubmissions => "handed in more than once",
            Self::UploadWithoutCode => "several uploads, of which only one can be graded",
            Self::UncountedUpload => "uploads that may be the student's, but do not count",
            Self::NoStudent => "submissions without a student",
            Self::OutdatedOverride => "the submission has changed since its points were overridden",
            Self::EntryWithoutAssignment => "entries without an assignment count in every one",
            Self::AboveMaximum => "more points than the maximum",
            Self::MarkedAsLate => "marked as late by the platform, but no late days in the list",
            Self::LateDaysAreFree => "late days cost nothing, because the policy has no penalty",
        }
    }

    /// Returns the steps that close a question, including one for staff who want no change.
    pub(super) fn closing_step(self) -> &'static str {
        match self {
            Self::UnreadEntry => {
                "name exactly what --lab names in the heading, as in `late days (3A)`; to ignore \
                 the column, give it a heading such as `notes`"
            }
            Self::GradingFailed | Self::PossibleMachineFault => {
                "remove the cause and repeat this command; if the code is at fault, set the points \
                 with `lab grade-accept`"
            }
            Self::NotYetGraded => "let grading finish, or repeat this command without --shard",
            Self::NothingHandedIn => {
                "add the submission to the folder, or give 0 points with `lab grade-accept`"
            }
            Self::LooseFiles | Self::NothingToGrade => {
                "repack the submission, or set the points with `lab grade-accept`"
            }
            Self::SubmissionNotFound => "correct the cell, or empty it",
            Self::UnopenedArchive => {
                "replace the submission with the code that should count, or keep the points with \
                 `lab grade-accept`"
            }
            Self::SeveralSubmissions | Self::UploadWithoutCode => {
                "enter the file that should count in the class list's column `submission`"
            }
            Self::UncountedUpload => {
                "enter the file that should count in the student's own cell `submission`, also for \
                 a team; to leave the cell as it is, keep the points with `lab grade-accept` and a \
                 new reason"
            }
            Self::NoStudent => {
                "enter the file in its student's cell `submission`, or move it out of the folder"
            }
            Self::OutdatedOverride => {
                "empty the student's cell `points`, or keep the points by repeating `lab \
                 grade-accept` with a new reason"
            }
            Self::EntryWithoutAssignment => {
                "name the assignment in the heading, as in `points (3A)` or `late days (3A)`"
            }
            Self::AboveMaximum => {
                "correct the points, or keep them by repeating `lab grade-accept` with a new reason"
            }
            Self::MarkedAsLate => {
                "enter the late days in the class list; to excuse them, enter them as extension too"
            }
            Self::LateDaysAreFree => {
                "set `percent` under [late] in the policy, or enter the days as extension too"
            }
        }
    }
}

/// A doubt about one student or submission.
#[derive(Clone, Debug)]
pub(super) struct Question {
    pub(super) topic: Topic,
    /// The files or entries that the question is about. May be empty.
    pub(super) detail: String,
    /// Whether the student may deserve more points, so that the present ones are not imported.
    pub(super) may_have_cost_points: bool,
}

impl Question {
    /// Creates a question that has cost no points.
    pub(super) fn new(topic: Topic, detail: impl Into<String>) -> Self {
        Self { topic, detail: detail.into(), may_have_cost_points: false }
    }

    /// Marks the question as one that may have cost points, if `condition` holds.
    pub(super) fn costly_if(self, condition: bool) -> Self {
        Self { may_have_cost_points: condition, ..self }
    }

    /// Formats the question as an item of a notice. `name` is the student or the submission.
    fn to_item(&self, name: &str) -> (Topic, String) {
        let detail = &self.detail;
        (self.topic, if detail.is_empty() { name.to_owned() } else { format!("{name} ({detail})") })
    }
}

/// The open questions of one topic.
pub(super) struct Notice {
    pub(super) topic: Topic,
    pub(super) items: Vec<String>,
}

impl Notice {
    /// Formats the notice as two lines for the terminal.
    pub(super) fn to_text(&self) -> String {
        let (topic, items) = (self.topic, list_first_items(&self.items));
        format!("{}: {items}\n  fix: {}", topic.heading(), topic.closing_step())
    }
}

fn list_first_items(items: &[String]) -> String {
    let more = items.len().saturating_sub(LISTED_NAMES_MAX);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    items.iter().take(LISTED_NAMES_MAX).join("; ") + &more
}

/// Groups the questions of the students, and of the submissions that have no student, by topic.
pub(super) fn notices(rows: &[SubmissionRow], records: &[StudentRecord<'_>]) -> Vec<Notice> {
    let mut items = Vec::new();
    for record in records {
        items.extend(record.questions.iter().map(|one| one.to_item(&record.name_in(one.topic))));
    }
    for row in rows.iter().filter(|row| row.students.is_empty()) {
        items.extend(row.open_questions().iter().map(|one| one.to_item(&row.name)));
    }
    let groups = items.into_iter().unique().into_group_map().into_iter().sorted();
    groups.map(|(topic, items)| Notice { topic, items }).collect()
}

/// Says which students the import file leaves out. Returns `None` if it has all of them.
pub(super) fn describe_missing_imports(records: &[StudentRecord<'_>]) -> Option<String> {
    let missing = records.iter().filter(|record| !record.can_be_imported());
    let (missing, [.., file]) =
        (missing.map(|record| record.score.name.clone()).collect_vec(), STUDENT_TABLES);
    (!missing.is_empty()).then(|| {
        format!(
            "left out of {file} until their questions are closed: {}",
            list_first_items(&missing)
        )
    })
}
