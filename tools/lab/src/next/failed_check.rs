//! Describes a failed run of a milestone's test.

use milestones::{Purpose, Rule};
use run_protocol::{FailureKind, TestCase};
use runner::{
    output::{TERMINAL_COLUMNS, indented, wrap},
    words::repetition_label,
};

use super::{
    check::{Checker, Unmet},
    requirements::{Place, Subject, broken_rule},
    screen::{section, skip_command, wrapped},
};
use crate::{
    explaining::{
        explanation::rows_left,
        failure::{build_and_save_report, replay_line, shortened_line, timeline_command},
    },
    running::{plan::runs_programs, report::JobOutcome},
};

/// The number of lines of a test's message in a brief description.
const MESSAGE_LINES_MAX: usize = 6;
/// The number of lines that are shown of what a failed run has printed.
const PRINTED_LINES_MAX: usize = 5;

/// Names the rule that a run has proved broken, if there is one, for `lab test`.
pub(crate) fn describe_broken_rule(case: &TestCase, run: &JobOutcome) -> String {
    let Some((place, rule)) = broken_rule(case, run) else { return String::new() };
    let label = match rule.purpose {
        Purpose::Advice => "    advice that is not followed: ".to_owned(),
        Purpose::NextLabTests => {
            format!("    broken rule, which only {} demands: ", next_lab(place))
        }
        _ => "    broken rule: ".to_owned(),
    };
    wrap(rule.statement, &label, "        ", TERMINAL_COLUMNS)
        + &format!("    read: {}\n", section(place))
}

/// Shows the end of what the failed run has printed, if anything. The prints of real processes are
/// in their timeline instead.
pub(super) fn last_prints(Unmet { job, run, .. }: &Unmet) -> String {
    let lines = run.output.last_prints(PRINTED_LINES_MAX);
    if lines.is_empty() || runs_programs(&job.case) {
        return String::new();
    }
    let label = repetition_label(run.record.clock);
    format!("The run last printed this (the command after `{label}:` shows more):\n")
        + &indented(&lines.join("\n"), 4)
}

/// Describes a failed check with the report of its run, and says what to do about it. The text ends
/// with `last_lines`, and fits on one screen.
pub(super) fn in_full(checker: &Checker, unmet: &Unmet, last_lines: &str) -> String {
    let Unmet { job, run, .. } = unmet;
    let mut report = build_and_save_report(job, run);
    report.omit_paths_of_tests();
    report.add_prints(&last_prints(unmet));
    let mut footer = String::new();
    footer.extend(report.file.iter().map(|file| format!("report: {}\n", file.display())));
    footer.extend(report.timeline_command.iter().map(|command| format!("timeline: {command}\n")));
    footer += &format!("{}\n", replay_line(job, run));
    footer.extend(report.tool.iter().map(|command| format!("try:    {command}\n")));
    footer.extend(skip_line(checker, unmet));
    footer.extend(unmet.broken_rule().map(|(place, _)| format!("read:   {}\n", section(place))));
    footer += last_lines;
    let heading = heading(unmet);
    let explanation = report.explanation(rows_left(&[&heading, &footer]));
    heading + &explanation + &footer
}

/// Describes the failed check of a new task in the rows that are left between `above` and `below`.
/// The code may only be missing, so it names no broken rule.
pub(super) fn below_task(above: &str, unmet: &Unmet, below: &str) -> String {
    let mut report = build_and_save_report(&unmet.job, &unmet.run);
    report.omit_paths_of_tests();
    report.add_prints(&last_prints(unmet));
    let heading = format!("So far, the test `{}` fails:\n", unmet.job.case.name);
    let footer: String =
        report.file.iter().map(|it| format!("report: {}\n", it.display())).collect();
    let explanation = report.explanation(rows_left(&[above, &heading, &footer, below]));
    heading + &explanation + &footer
}

/// Says how to go on without the failed check. Returns `None` if the code has panicked, hung or
/// died, because that is a bug in any design, and later tests would meet it again.
fn skip_line(checker: &Checker, unmet: &Unmet) -> Option<String> {
    use FailureKind::{Deadlock, Died, Hang, Panic};
    let Unmet { place, requirement, job, run } = unmet;
    let kind = run.record.failure.as_ref().map(|failure| failure.kind);
    if matches!(kind, Some(Panic | Hang | Deadlock | Died)) {
        return None;
    }
    let name = match requirement.subject {
        Subject::Rule(rule) if unmet.broken_rule() == Some((*place, rule)) => rule.id,
        Subject::Rule(_) => job.case.name,
        Subject::Official | Subject::Extra => &requirement.id,
    };
    Some(format!("to skip it for now: {}\n", skip_command(checker, *place, name)))
}

/// Describes a failed check with only the test's message.
pub(super) fn in_brief(unmet: &Unmet) -> String {
    let lines = unmet.run.record.failure.iter().flat_map(|failure| failure.message.lines());
    let mut text = heading(unmet);
    text.extend(lines.take(MESSAGE_LINES_MAX).map(|line| wrapped(&shortened_line(line))));
    let timeline = timeline_command(&unmet.job, &unmet.run);
    text.extend(timeline.map(|command| format!("timeline: {command}\n")));
    text + &replay_line(&unmet.job, &unmet.run) + "\n"
}

/// Names the rule that a run has proved broken. Without such a rule, says what has happened.
fn heading(unmet: &Unmet) -> String {
    let test = unmet.job.case.name;
    let Some((place, Rule { id, purpose, statement, .. })) = unmet.broken_rule() else {
        return match unmet.run.record.failure.as_ref().map(|failure| failure.kind) {
            Some(FailureKind::Panic) => format!("The code panics in the test `{test}`:\n"),
            Some(FailureKind::Hang | FailureKind::Deadlock) => {
                format!("The code hangs in the test `{test}`:\n")
            }
            Some(FailureKind::Died) => format!("The process dies in the test `{test}`:\n"),
            _ => format!("The test `{test}` fails:\n"),
        };
    };
    let verdict = match purpose {
        Purpose::Safety => format!("The rule `{id}` is broken. Safety depends on it"),
        Purpose::Progress => format!("The rule `{id}` is broken. Progress depends on it"),
        Purpose::CourseTests => format!("The rule `{id}` is broken. The course demands it"),
        Purpose::NextLabTests => {
            let lab = next_lab(place);
            format!("The rule `{id}` is broken. Only the official tests of {lab} demand it")
        }
        Purpose::Advice => format!("The advice `{id}` is not followed. You may go on without it"),
    };
    format!("{verdict}:\n{}The test `{test}` shows:\n", wrapped(statement))
}

/// Names the lab that follows the milestone's lab in its edition, as in `Lab 3`.
fn next_lab(place: Place) -> String {
    let lab = place.step.lab();
    let next = lab.edition.labs().skip_while(|other| *other != lab).nth(1);
    format!("Lab {}", next.expect("the last lab has no rule for the next one").label())
}
