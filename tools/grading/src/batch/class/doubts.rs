//! Finds the open questions about one student, and the steps that close them.

use itertools::Itertools;

use super::{Class, HandIn, StudentRecord, list::Column};
use crate::{
    batch::{
        platform::{UNKNOWN_LATE_DAYS, is_marked_late},
        questions::{Question, Step, Topic},
        row::{State, SubmissionRow},
    },
    final_score::FinalScore,
    text::{format_days, format_points},
};

/// The search for one student's open questions.
struct Inquiry<'a> {
    class: &'a Class,
    /// The student's index in the class list.
    index: usize,
    record: &'a StudentRecord<'a>,
    questions: Vec<Question>,
}

impl Class {
    /// Returns the open questions about the student with this index.
    pub(super) fn open_questions(
        &self,
        index: usize,
        record: &StudentRecord<'_>,
        rows: &[SubmissionRow],
    ) -> Vec<Question> {
        let mut inquiry = Inquiry { class: self, index, record, questions: Vec::new() };
        inquiry.ask_about_other_uploads(rows);
        inquiry.ask_about_hand_in();
        inquiry.ask_about_override();
        inquiry.ask_about_entries();
        if let HandIn::One(submission, row) = record.hand_in()
            && record.student.corrected.is_none()
            && self.assignment.late_percent != Some(0.0)
        {
            inquiry.ask_about_lateness(submission, row);
        }
        inquiry.questions
    }

    /// Names a submission that does not count for a student, and those for whom it counts.
    fn describe_uncounted(&self, student: usize, submission: usize) -> String {
        let others = self.students_of(submission).iter().filter(|&&one| one != student);
        let name = &self.uploads[submission].name;
        match others.map(|&one| self.students[one].unique_name()).join(" and ") {
            others if others.is_empty() => format!("{name} does not count"),
            others => format!("{name} counts only for {others}"),
        }
    }
}

impl Inquiry<'_> {
    /// Asks a question unless the list has its `code`, and offers the step that enters the code.
    fn ask_unless_checked(&mut self, mut question: Question, code: String) {
        if !self.record.student.is_checked(&code) {
            let actions = self.class.actions(self.index, &[(Column::Checked, code)]);
            question.steps.push(Step { purpose: "to leave it as it is".to_owned(), actions });
            self.questions.push(question);
        }
    }

    fn file_names(&self, uploads: &[usize]) -> String {
        uploads.iter().map(|&one| &self.class.uploads[one].file).join(", ")
    }

    /// Asks about the files of the student and the team that do not count.
    fn ask_about_other_uploads(&mut self, rows: &[SubmissionRow]) {
        let Self { class, index, record, .. } = *self;
        let counted = record.submission_indexes();
        let [submissions, mut sources] = class.uploads_of_team(index, &counted);
        let others = submissions.iter().filter(|one| !counted.contains(one)).collect_vec();
        let choose = |&one: &usize| self.step_to_choose(one, &rows[one]);
        if counted.len() > 1 {
            let question = Question::new(Topic::SeveralSubmissions, record.submission_names());
            let steps = submissions.iter().map(choose).collect();
            self.questions.push(Question { steps, ..question });
        } else if !others.is_empty() {
            let describe = |&one: &usize| class.describe_uncounted(index, one);
            let own = record.submissions().map(|row| format!("{} counts{}", row.name, score(row)));
            let detail = own.chain(others.iter().copied().map(describe)).join("; ");
            let steps = others.into_iter().map(choose).collect();
            let question = Question { steps, ..Question::new(Topic::UncountedUpload, detail) };
            self.ask_unless_checked(question, class.code_of_present_choice(index, &counted));
        }
        sources.retain(|&one| class.uploads[one].file.to_lowercase().ends_with(".rs"));
        if !sources.is_empty() && record.submissions().any(SubmissionRow::is_graded) {
            let question = Question::new(Topic::LooseSources, self.file_names(&sources));
            let code = class.code(&[submissions, sources].concat(), "loose sources");
            self.ask_unless_checked(question, code);
        }
    }

    /// Returns the step that makes a submission count for the student's whole team.
    fn step_to_choose(&self, submission: usize, row: &SubmissionRow) -> Step {
        let (class, file) = (self.class, &self.class.uploads[submission].file);
        let shared = [self.record.submission_indexes(), vec![submission]].concat();
        let team = class.team(self.index, &shared);
        let code = class.code_of_choice(&team, &[submission], &[]);
        let actions = team.iter().flat_map(|&member| {
            let mut codes = vec![code.clone()];
            // The choice also takes the place of an entry in the column without an assignment.
            let replaced = &class.students[member].general_submission;
            codes.extend(replaced.iter().map(|entry| class.code_of_entry(member, entry)));
            let cells = [(Column::Submission, file.clone()), (Column::Checked, codes.join(","))];
            class.actions(member, &cells)
        });
        Step { purpose: format!("to count {}{}", row.name, score(row)), actions: actions.collect() }
    }

    /// Asks why the student has no points from the tests, or whether those points are right.
    fn ask_about_hand_in(&mut self) {
        let Self { class, index, record, .. } = *self;
        let student = record.student;
        let mut questions = record.submissions().flat_map(SubmissionRow::open_questions);
        let question = match record.hand_in() {
            HandIn::Several => return self.questions.extend(questions),
            HandIn::One(_, row) if row.state == State::NotYetGraded => {
                return self.questions.extend(questions);
            }
            HandIn::One(submission, row) if row.is_graded() => {
                for question in questions {
                    let code = match question.topic {
                        Topic::PossibleMachineFault => class.code_of_machine_fault(submission, row),
                        _ => class.code(&[submission], "unopened archive"),
                    };
                    self.ask_unless_checked(question, code);
                }
                return;
            }
            HandIn::One(..) => questions.next(),
            HandIn::NotFound if student.corrected.is_none() => {
                let question = Question::new(Topic::SubmissionNotFound, &student.submission);
                return self.questions.push(question);
            }
            HandIn::NotFound => None,
            HandIn::LooseFiles => Some(Question::new(Topic::LooseFiles, record.submission_names())),
            // An upload that does not count may still be the student's.
            HandIn::Nothing if !self.questions.is_empty() => None,
            HandIn::Nothing => Some(Question::new(Topic::NothingHandedIn, "")),
        };
        let own = record.submission_indexes();
        let [_, loose_files] = class.uploads_of_team(index, &own);
        let files = self.file_names(&[own, loose_files].concat());
        let code = (!files.is_empty()).then(|| class.code_of_ungraded_files(index));
        if student.corrected.is_none() {
            let reason = match question.as_ref().map(|question| question.topic) {
                Some(Topic::GradingFailed) => "the grading of the submission failed",
                _ => "nothing that can be graded was handed in",
            };
            let mut cells = Vec::from_iter(code.map(|code| (Column::Checked, code)));
            cells.extend([(Column::Points, "0".to_owned()), (Column::Reason, reason.to_owned())]);
            let purpose = "to give 0 points, or the number that you put in its place".to_owned();
            let steps = vec![Step { purpose, actions: class.actions(index, &cells) }];
            self.questions.extend(question.map(|question| Question { steps, ..question }));
        } else if let Some(code) = code {
            let detail = format!("{files}; {}", record.state_with_reason());
            self.ask_unless_checked(Question::new(Topic::OverrideWithoutTests, detail), code);
        }
    }

    /// Asks about overridden points that may be mistyped, or older than the submission.
    fn ask_about_override(&mut self) {
        let Self { class, record: record @ StudentRecord { student, score, .. }, .. } = *self;
        let Some(points) = score.points.filter(|_| student.corrected.is_some()) else { return };
        if let Some(most) = score.points_max.filter(|most| points > *most) {
            let detail = format!("{} of {}", format_points(points), format_points(most));
            let code = class.code(&[], &format!("above: {detail}"));
            self.ask_unless_checked(Question::new(Topic::AboveMaximum, detail), code);
        }
        if let HandIn::One(submission, row) = record.hand_in()
            && let Some(tests) = row.is_graded().then_some(row.totals.points)
            && let earned = FinalScore::after_penalty(student, tests, class.late_percent())
            && points < earned
        {
            let detail = format!("{} instead of {}", format_points(points), format_points(earned));
            let code = class.code(&[submission], &format!("below: {detail}"));
            self.ask_unless_checked(Question::new(Topic::OverrideBelowTests, detail), code);
        }
    }

    /// Asks about the student's entries under doubtful headings.
    fn ask_about_entries(&mut self) {
        let is_lateness_free = self.class.assignment.late_percent == Some(0.0);
        for entry in &self.record.student.doubtful_entries {
            if !(entry.is_about_lateness && is_lateness_free) {
                let question = Question::new(entry.topic, &entry.text);
                self.ask_unless_checked(question, self.class.code_of_entry(self.index, entry));
            }
        }
    }

    /// Asks about late days that differ from those of the platform, or that have no effect.
    fn ask_about_lateness(&mut self, submission: usize, row: &SubmissionRow) {
        let Self { class, index, record: StudentRecord { student, score, .. }, .. } = *self;
        let marked = is_marked_late(&row.name).then_some(UNKNOWN_LATE_DAYS);
        if let Some(days) = student.platform_late_days.clone().or(marked)
            && !days.contains(&student.late)
            && student.late.max(*days.end()) > student.extension
        {
            let facts = format!("late: {} {} {}", student.late, days.start(), days.end());
            let choices = if days == UNKNOWN_LATE_DAYS { Vec::new() } else { days.collect() };
            let question = if student.late == 0 {
                Question::new(Topic::MarkedAsLate, "")
            } else {
                let (list, platform) = (format_days(student.late), choices.iter().join(" or "));
                let detail = format!("{list} in the list, {platform} on the platform");
                Question::new(Topic::ContradictedLateDays, detail)
            };
            let steps = choices.into_iter().map(|days| Step {
                purpose: format!("to count {}", format_days(days)),
                actions: class.actions(index, &[(Column::Late, days.to_string())]),
            });
            let question = Question { steps: steps.collect(), ..question };
            self.ask_unless_checked(question, class.code(&[submission], &facts));
        }
        if score.late > score.granted && class.assignment.late_percent.is_none() {
            let code = class.code(&[], &format!("free: {}", score.late - score.granted));
            self.ask_unless_checked(Question::new(Topic::LateDaysAreFree, ""), code);
        }
    }
}

/// Describes the result of a submission, as the end of a phrase that names the submission.
fn score(row: &SubmissionRow) -> String {
    let [points, most] = [row.totals.points, row.totals.points_max].map(format_points);
    match row.state {
        State::Graded => format!(", with {points} of {most} points from the tests"),
        state => format!(", whose state is \"{}\"", state.name()),
    }
}
