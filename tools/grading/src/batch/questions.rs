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
    EntryWithoutAssignment,
    GradingFailed,
    PossibleMachineFault,
    NotYetGraded,
    NothingHandedIn,
    LooseFiles,
    SubmissionNotFound,
    NothingToGrade,
    UnopenedArchive,
    SeveralSubmissions,
    UncountedUpload,
    LooseSources,
    NoStudent,
    OverrideWithoutTests,
    OverrideBelowTests,
    AboveMaximum,
    MarkedAsLate,
    ContradictedLateDays,
    LateDaysAreFree,
}

impl Topic {
    /// Returns the heading of the topic's notice.
    pub(super) fn heading(self) -> &'static str {
        match self {
            Self::UnreadEntry => "entries in the class list that do not count",
            Self::EntryWithoutAssignment => "entries without an assignment count in every one",
            Self::GradingFailed => "grading failed",
            Self::PossibleMachineFault => "points that the machine may have cost",
            Self::NotYetGraded => "not graded yet",
            Self::NothingHandedIn => "nothing handed in",
            Self::LooseFiles => "handed in neither a folder nor an archive",
            Self::SubmissionNotFound => "the chosen submission does not exist",
            Self::NothingToGrade => "nothing to grade",
            Self::UnopenedArchive => "an archive or a source file in the submission is ignored",
            Self::SeveralSubmissions => "handed in more than once",
            Self::UncountedUpload => "uploads that may be the student's, but do not count",
            Self::LooseSources => "loose source files beside the graded submission",
            Self::NoStudent => "submissions without a student",
            Self::OverrideWithoutTests => "overridden points beside an upload that was not graded",
            Self::OverrideBelowTests => "overridden points below those from the tests",
            Self::AboveMaximum => "more points than the maximum",
            Self::MarkedAsLate => "marked as late by the platform, but no late days in the list",
            Self::ContradictedLateDays => "late days that contradict the platform's",
            Self::LateDaysAreFree => "late days cost nothing, because the policy sets no penalty",
        }
    }

    /// Says how to remove the cause of a question. `LAB` stands for the assignment.
    fn advice(self) -> &'static str {
        match self {
            Self::UnreadEntry => {
                "to count a column, give it a heading such as `late days (LAB)`, or move its \
                 entries to the column with that heading; to ignore it, call it `notes`"
            }
            Self::EntryWithoutAssignment => {
                "add the assignment to the column's heading: `(LAB)` if the entries are for this \
                 one, or else the assignment that they are left over from"
            }
            Self::GradingFailed | Self::PossibleMachineFault => "remove the cause, and grade again",
            Self::NotYetGraded => "let grading finish, or grade again without --shard",
            Self::NothingHandedIn => "add the submission to the folder",
            Self::LooseFiles | Self::NothingToGrade => "repack the submission",
            Self::SubmissionNotFound => "correct the student's cell `submission`, or empty it",
            Self::UnopenedArchive | Self::LooseSources => {
                "replace the student's files with the code that should count"
            }
            Self::SeveralSubmissions | Self::UncountedUpload => {
                "choose the upload that should count, or move the others out of the folder"
            }
            Self::NoStudent => {
                "enter the name in its student's cell `submission`, or move it out of the folder"
            }
            Self::OverrideWithoutTests | Self::OverrideBelowTests | Self::AboveMaximum => {
                "correct the student's cell `points`, or empty it to use the tests"
            }
            Self::MarkedAsLate | Self::ContradictedLateDays => {
                "enter the days in the column `late days (LAB)`; if lateness costs nothing, write \
                 `percent = 0` under `[late]` in the policy"
            }
            Self::LateDaysAreFree => {
                "write the penalty per day under `[late]` in the policy, or `percent = 0` for none"
            }
        }
    }
}

/// A doubt about one student or submission. It keeps the student out of the import file.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Question {
    pub(super) topic: Topic,
    /// The files or entries that the question is about. May be empty.
    pub(super) detail: String,
    /// The edits of the class list that are on offer. Each of them closes the question.
    pub(super) steps: Vec<Step>,
}

/// An edit of the class list that closes a question.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Step {
    /// What staff decide by taking the step, as in `to give 0 points`.
    pub(super) purpose: String,
    pub(super) actions: Vec<Action>,
}

/// A part of a [`Step`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Action {
    /// Run this shell command.
    Run(String),
    /// Enter `text` in the row of `student`, under `heading`.
    Enter { student: String, heading: String, text: String },
}

impl Question {
    /// Creates a question without steps.
    pub(super) fn new(topic: Topic, detail: impl Into<String>) -> Self {
        Self { topic, detail: detail.into(), steps: Vec::new() }
    }

    /// Formats the question as an item of a notice. `name` is the student or the submission.
    fn to_item(&self, name: &str) -> Self {
        let detail = &self.detail;
        let detail = if detail.is_empty() { name.to_owned() } else { format!("{name} ({detail})") };
        Self { detail, ..self.clone() }
    }
}

/// The open questions of one topic.
pub(super) struct Notice {
    pub(super) topic: Topic,
    /// The questions. The detail of each begins with the name of its student or submission.
    pub(super) items: Vec<Question>,
    /// How to remove the cause, with code between backticks.
    pub(super) advice: String,
}

impl Notice {
    /// Formats the notice as two lines for the terminal.
    pub(super) fn to_text(&self) -> String {
        let items = list_first_items(&self.items.iter().map(|one| &one.detail).collect_vec());
        format!("{}: {items}\n  fix: {}", self.topic.heading(), self.advice)
    }
}

fn list_first_items(items: &[&String]) -> String {
    let more = items.len().saturating_sub(LISTED_NAMES_MAX);
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    items.iter().take(LISTED_NAMES_MAX).join("; ") + &more
}

/// Groups the questions of the students, and of the submissions that have no student, by topic.
/// `lab` is the assignment as staff have named it, if they have.
pub(super) fn notices(
    rows: &[SubmissionRow],
    records: &[StudentRecord<'_>],
    lab: Option<&str>,
) -> Vec<Notice> {
    let mut items = Vec::new();
    for record in records {
        items.extend(record.questions.iter().map(|one| one.to_item(&record.name_in(one.topic))));
    }
    for row in rows.iter().filter(|row| row.students.is_empty()) {
        items.extend(row.open_questions().iter().map(|one| one.to_item(&row.name)));
    }
    let groups = items.into_iter().unique().into_group_map_by(|item| item.topic);
    let notice = |(topic, items): (Topic, _)| {
        let advice = match (topic.advice(), lab) {
            (advice, None) if advice.contains("LAB") => format!("{advice}; LAB must match --lab"),
            (advice, lab) => advice.replace("LAB", lab.unwrap_or_default()),
        };
        Notice { topic, items, advice }
    };
    groups.into_iter().map(notice).sorted_by_key(|notice| notice.topic).collect()
}

/// Says which students the import file leaves out. Returns `None` if it has all of them.
pub(super) fn describe_missing_imports(records: &[StudentRecord<'_>]) -> Option<String> {
    let missing = records.iter().filter(|record| !record.can_be_imported());
    let names = list_first_items(&missing.map(|record| &record.score.name).collect_vec());
    let [.., file] = STUDENT_TABLES;
    (!names.is_empty())
        .then(|| format!("left out of {file} until their questions are closed: {names}"))
}
