//! Describes a failed run of a milestone's test, and the rule that it has broken.

use milestones::{Purpose, Rule};
use run_protocol::TestCase;
use runner::{
    output::indented,
    screen::{Label, Row},
};

use super::{
    check::Unmet,
    overview::wrapped,
    requirements::{Place, broken_rule},
};
use crate::{
    explaining::{
        explanation::Part,
        failure::{Report, build_and_save_report, replay_row, shortened_line, timeline_command},
    },
    running::{plan::runs_programs, report::JobOutcome},
};

/// The number of lines of a test's message in a brief description.
const MESSAGE_LINES_MAX: usize = 6;
/// The number of lines that are shown of what a failed run has printed.
const PRINTED_LINES_MAX: usize = 5;

/// A rule that a run has proved broken, and its milestone.
pub(crate) struct BrokenRule(Place, &'static Rule);

impl BrokenRule {
    /// Returns the rule that a run of `case` has proved broken, if there is one.
    pub(crate) fn of(case: &TestCase, run: &JobOutcome) -> Option<Self> {
        broken_rule(case, run).map(|(place, rule)| Self(place, rule))
    }

    /// Returns the row that states the rule, and says if its own lab does not need it.
    pub(crate) fn row(&self) -> Row {
        let with_purpose = || format!("{} {}", self.1.statement, self.purpose());
        match self.1.purpose {
            Purpose::Advice => Label::Advice.row(with_purpose()),
            Purpose::NextLabTests => Label::Broken.row(with_purpose()),
            _ => Label::Broken.row(self.1.statement),
        }
    }

    pub(crate) fn is_for_safety(&self) -> bool {
        self.1.purpose == Purpose::Safety
    }

    /// Returns the section that explains the rule.
    pub(crate) fn section(&self) -> String {
        self.0.section()
    }

    /// Describes the rule for a full report.
    pub(crate) fn details(&self) -> String {
        let Rule { id, statement, .. } = self.1;
        let (purpose, section) = (self.purpose(), self.section());
        format!("    rule `{id}`: {statement} {purpose}\n    read: {section}\n")
    }

    fn purpose(&self) -> String {
        match self.1.purpose {
            Purpose::Safety => "Safety depends on it.".to_owned(),
            Purpose::Progress => "Progress depends on it.".to_owned(),
            Purpose::CourseTests => "The course demands it.".to_owned(),
            Purpose::NextLabTests => {
                format!("Only the official tests of {} demand it.", next_lab(self.0))
            }
            Purpose::Advice => "You may go on without it.".to_owned(),
        }
    }
}

/// Returns the report of a failed check, with the run's last prints and without paths into our
/// tests.
pub(super) fn report(unmet: &Unmet) -> Report {
    let Unmet { job, run, .. } = unmet;
    let mut report = build_and_save_report(job, run);
    report.omit_paths_of_tests();
    if report.screen.statement.is_empty() {
        report.screen.statement.push(failed_test(unmet));
    }
    // The prints of real processes are in their timeline.
    let prints = run.output.last_prints(PRINTED_LINES_MAX);
    if !prints.is_empty() && !runs_programs(&job.case) {
        let text = format!("    last prints:\n{}", indented(&prints.join("\n"), 6));
        report.explanation.add(Part::Prints, &text);
        report.add_to_file(&text);
    }
    report
}

/// Describes a failed check with only the test's message.
pub(super) fn in_brief(unmet: &Unmet) -> String {
    let Unmet { job, run, .. } = unmet;
    let rule = BrokenRule::of(&job.case, run);
    let mut text = rule.map_or_else(|| failed_test(unmet), |rule| rule.row()).to_string();
    let lines = run.record.failure.iter().flat_map(|failure| failure.message.lines());
    text.extend(lines.take(MESSAGE_LINES_MAX).map(|line| wrapped(&shortened_line(line))));
    text.extend(timeline_command(job, run).map(|command| Label::Try.row(command).to_string()));
    text + &replay_row(job, run).to_string()
}

fn failed_test(unmet: &Unmet) -> Row {
    Label::Failed.row(format!("The test `{}` does not pass.", unmet.job.case.name))
}

/// Names the lab that follows the milestone's lab in its edition, as in `Lab 3`.
fn next_lab(place: Place) -> String {
    let lab = place.step.lab();
    let next = lab.edition.labs().skip_while(|other| *other != lab).nth(1);
    format!("Lab {}", next.expect("the last lab has no rule for the next one").label())
}
