//! A submission's row in the tables and on the page of a class.

use itertools::Itertools;

use super::{
    child::{LOG_FILE, current_grade, is_final},
    options::Batch,
    out_folder::GRADED_FOLDER,
    questions::{Question, Topic},
};
use crate::{
    build::first_error,
    report::STUDENT_PAGE_PATH,
    result::{BuildOutcome, Grade},
    summary::Totals,
};

/// How far a submission's grading has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum State {
    /// Grading has finished with a score.
    Graded,
    /// No sources to grade were found, so there is no score.
    NothingToGrade,
    /// This invocation tried to grade the submission, but could not.
    GradingFailed,
    /// Grading of the submission's current version has not started, was interrupted, or is left to
    /// another machine.
    #[default]
    NotYetGraded,
    /// Staff have chosen another submission of the same students, so this one counts nowhere.
    Superseded,
}

impl State {
    /// Returns the text in the column `state`.
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Graded => "graded",
            Self::NothingToGrade => "nothing to grade",
            Self::GradingFailed => "not graded",
            Self::NotYetGraded => "not yet",
            Self::Superseded => "superseded",
        }
    }
}

/// A submission with its grade.
#[derive(Clone, Debug, Default)]
pub(super) struct SubmissionRow {
    pub(super) name: String,
    pub(super) state: State,
    /// Why the submission was not graded, was refused, or does not compile.
    pub(super) reason: String,
    /// The state of the build, in one word. Empty if there is no grade.
    pub(super) build: &'static str,
    /// The grade without its runs, or the default value if there is no grade.
    pub(super) grade: Grade,
    pub(super) totals: Totals,
    /// The indexes of the submission's students in the class list.
    pub(super) students: Vec<usize>,
    /// Like `students`, but also if staff have chosen another of their submissions.
    pub(super) authors: Vec<usize>,
    /// Why the submission has no student, if there is a class list and it has none.
    unmatched_reason: Option<String>,
    /// Whether staff have confirmed that a failed or doubtful grading need not be repeated.
    is_settled: bool,
}

impl SubmissionRow {
    /// Reads the row of the submission with this index. An outdated grade is ignored.
    pub(super) fn read(batch: &Batch, index: usize) -> Self {
        let (submission, class) = (&batch.submissions[index], batch.class.as_ref());
        let name = submission.name.clone();
        if class.is_some_and(|class| class.is_superseded(index)) {
            return Self { name, state: State::Superseded, ..Self::default() };
        }
        let row = Self::new(name, current_grade(batch, submission));
        let Some(class) = class else { return row };
        Self {
            students: class.students_of(index).to_vec(),
            unmatched_reason: class.unmatched_reason(index).map(str::to_owned),
            authors: class.authors_of(index).to_vec(),
            is_settled: class.is_settled(index, &row),
            ..row
        }
    }

    pub(super) fn new(name: String, grade: Option<Grade>) -> Self {
        let build = grade.as_ref().map_or("", |grade| grade.build.state_name());
        let mut grade = grade.unwrap_or_default();
        // Drop the runs, which would take hundreds of megabytes for a whole class.
        grade.tests.iter_mut().for_each(|test| test.runs = Vec::new());
        let reason = match &grade.build {
            BuildOutcome::Failed(errors) => first_error(errors),
            other => other.error().unwrap_or_default(),
        };
        let state = match grade.finished {
            true if grade.lacks_sources() => State::NothingToGrade,
            true => State::Graded,
            false => State::NotYetGraded,
        };
        let (reason, totals) = (reason.to_owned(), grade.totals());
        Self { name, state, reason, build, totals, grade, ..Self::default() }
    }

    /// Returns whether grading finished, with or without a score.
    pub(super) fn is_finished(&self) -> bool {
        matches!(self.state, State::Graded | State::NothingToGrade)
    }

    /// Returns whether grading finished with a score.
    pub(super) fn is_graded(&self) -> bool {
        self.state == State::Graded
    }

    /// Returns whether the submission counts, and has no report or one that may be replaced by a
    /// better one.
    pub(super) fn needs_grading(&self) -> bool {
        let is_done = is_final(&self.grade) || self.is_finished() && self.is_settled;
        self.state != State::Superseded && !is_done
    }

    /// Returns whether somebody's points still depend on grading the submission again.
    pub(super) fn is_pending(&self) -> bool {
        !self.is_settled && (self.state == State::GradingFailed || self.needs_grading())
    }

    /// Returns the open questions about the submission, which are those of each of its students.
    pub(super) fn open_questions(&self) -> Vec<Question> {
        let first = |topic, texts: &[String]| texts.first().map(|text| Question::new(topic, text));
        let mut all = match self.state {
            State::Graded => [
                first(Topic::PossibleMachineFault, &self.grade.possible_machine_faults),
                first(Topic::UnopenedArchive, &self.grade.unopened_archives),
            ]
            .into_iter()
            .flatten()
            .collect(),
            State::NothingToGrade => {
                // A failed build has no score only for a reason that the findings give.
                let has_errors = matches!(self.grade.build, BuildOutcome::Failed(_));
                let why = if has_errors { self.findings_for_staff() } else { self.reason.clone() };
                vec![Question::new(Topic::NothingToGrade, why)]
            }
            State::GradingFailed => vec![Question::new(Topic::GradingFailed, &self.reason)],
            State::NotYetGraded => vec![Question::new(Topic::NotYetGraded, "")],
            State::Superseded => Vec::new(),
        };
        all.extend(self.unmatched_reason.iter().map(|why| Question::new(Topic::NoStudent, why)));
        all
    }

    /// Returns the path of the submission's page, relative to the summary.
    pub(super) fn report_page_path(&self) -> String {
        format!("{GRADED_FOLDER}/{}/{STUDENT_PAGE_PATH}", self.name)
    }

    /// Returns the path of the file that explains the submission's state, if there is one.
    pub(super) fn link(&self) -> Option<String> {
        match self.state {
            State::Graded | State::NothingToGrade => Some(self.report_page_path()),
            State::GradingFailed => Some(format!("{GRADED_FOLDER}/{}/{LOG_FILE}", self.name)),
            State::NotYetGraded | State::Superseded => None,
        }
    }

    /// Returns the findings that staff should look at, as one line.
    pub(super) fn findings_for_staff(&self) -> String {
        self.grade.look_at.join("; ")
    }

    /// Says why a build was not successful. Returns an empty text if there is nothing to say.
    fn build_problem(&self) -> &'static str {
        match self.grade.build {
            BuildOutcome::Failed(_) => "does not compile",
            BuildOutcome::Refused(_) => "refused",
            BuildOutcome::Done | BuildOutcome::Unfinished => "",
        }
    }

    /// Returns the state of the grading, followed by the problem with the build and the reason.
    pub(super) fn state_with_reason(&self) -> String {
        join_texts([self.state.name(), self.build_problem(), &self.reason])
    }

    /// Like [`Self::state_with_reason`], followed by the findings for staff.
    pub(super) fn state_with_details(&self) -> String {
        join_texts([&self.state_with_reason(), &self.findings_for_staff()])
    }

    /// Formats the points and the time as one line, or the reason why there are no points.
    pub(super) fn format_points_and_time(&self) -> String {
        if !self.is_graded() {
            return join_texts([self.state.name(), &self.reason]);
        }
        let build = match self.build_problem() {
            "" => String::new(),
            problem => format!(" ({problem})"),
        };
        let Totals { points, points_max, .. } = self.totals;
        format!("{points:.2} of {points_max:.2} points{build}, {:.0} s", self.grade.wall_seconds)
    }
}

/// Joins the texts that are not empty with colons.
fn join_texts<const N: usize>(texts: [&str; N]) -> String {
    texts.iter().filter(|text| !text.is_empty()).join(": ")
}

/// Counts the rows that are in the given state.
pub(super) fn count_in_state(rows: &[SubmissionRow], state: State) -> usize {
    rows.iter().filter(|row| row.state == state).count()
}

/// Returns the rows whose grading finished with a score.
pub(super) fn graded_rows(rows: &[SubmissionRow]) -> impl Iterator<Item = &SubmissionRow> {
    rows.iter().filter(|row| row.is_graded())
}
