//! The texts of `lab next`.

use milestones::{Rule, milestones_of};
use progress::{Outcome, checklist};
use protocol::{Clock, course::Step, shell::variables_for_make_command};
use runner::{failure::is_todo_panic, output::wrap, workspace::WorkspaceKind};

use super::{
    check::{Checker, Place, Unmet},
    runs::Evidence,
    walk::Stop,
};
use crate::{
    explaining::failure::{build_and_save_report, replay_command_for_outcome},
    running::replay::replay_command,
};

/// The width of wrapped sentences.
const WIDTH_MAX: usize = 96;
/// The number of lines about a failed attempt. The full report is in a file.
const EXPLANATION_LINES_MAX: usize = 12;
/// The number of lines of a test's message that are shown for a task that is not begun.
const MESSAGE_LINES_MAX: usize = 6;

/// Describes the first milestone in `steps` that is not reached.
pub(super) fn open_milestone(checker: &Checker, steps: &[&Step], stop: &Stop) -> String {
    let Place { step, index, milestone } = stop.unmet.place;
    let mut text = lab_heading(step);
    for earlier in steps.iter().take_while(|earlier| **earlier != step) {
        text += &earlier_step(checker, earlier, stop.deferred.contains(earlier));
    }
    text += &format!("Part {}, {}:\n", step.name, step.title);
    text += &checklist(step, index, |milestone| checker.has_skipped_rule(step, milestone));
    text += &notes(checker, step);
    let state = match stop.outcome {
        Outcome::Broken => "has passed before, but fails now",
        Outcome::Failed => "is not reached yet",
        Outcome::NotBegun | Outcome::Reached => "is next",
    };
    text +=
        &format!("\nMilestone {} {state}. Your task:\n{}\n", index + 1, wrapped(milestone.task));
    if stop.may_be_unwritten {
        text += "This milestone is new, so the failure may only show that its code is missing.\n";
    }
    text += &match stop.outcome {
        Outcome::NotBegun => with_advice(checker, &stop.unmet, brief_story(&stop.unmet)),
        _ => failed_check(checker, &stop.unmet),
    };
    text + "then:   " + &make_next(checker, step)
}

/// Says that no milestone of `steps` holds the learner back, and what the learner can do now.
pub(super) fn all_reached(checker: &Checker, steps: &[&Step], kind: WorkspaceKind) -> String {
    let lab = steps[0].lab();
    let mut text = lab_heading(steps[0]);
    text.extend(steps.iter().map(|step| earlier_step(checker, step, false)));
    text += &notes(checker, steps[0]);
    let own = kind.learners_labs();
    if steps.len() == lab.steps().count() && own.contains(&lab) {
        let last = steps[steps.len() - 1].name;
        let open: Vec<_> = Place::all(&lab.steps().collect::<Vec<_>>())
            .into_iter()
            .filter(|place| checker.has_skipped_rule(place.step, place.milestone))
            .collect();
        if open.is_empty() {
            text += &format!("\nLab {} passes its official tests.\n", lab.label());
        } else {
            text += &format!("\nApart from what you skipped, Lab {} passes.\n", lab.label());
        }
        text += &format!("  make test-{last:<11} also runs that part's extra tests\n");
        text += &format!("  make {:<16} packs the lab, and shows its points\n", "hand-in");
        if own.len() > 1 {
            text += &format!("  make {:<16} goes on to the next lab, if one is left\n", "next");
        }
        if let Some(place) = open.iter().find(|place| !place.milestone.rules.is_empty()) {
            let (lab, anchor) = (lab.label(), place.milestone.section);
            text += &format!("To see a skipped rule again: make next LAB={lab} ");
            text += &format!("ARGS=--milestone={anchor}\n");
        }
    }
    text.trim_end().to_owned()
}

/// Names a milestone, for `lab watch`.
pub(super) fn one_line(Place { step, index, milestone }: Place) -> String {
    let (number, count, title) = (index + 1, milestones_of(step).len(), milestone.title);
    format!("milestone {number} of {count} in {}: {title} (`make next` explains it)", step.name)
}

/// Names the rule that a failed test checks, for `lab test`.
pub(super) fn rule_and_section(place: Place, rule: &Rule) -> String {
    let statement = wrap(rule.statement, "    it checks the rule: ", "        ", WIDTH_MAX);
    format!("{statement}    read: {}\n", section(place))
}

/// Describes a failed check with the report of its run, and says what to do about it.
pub(super) fn failed_check(checker: &Checker, unmet: &Unmet) -> String {
    let Evidence::Failure(job, run) = &unmet.evidence else {
        return with_advice(checker, unmet, brief_story(unmet));
    };
    let report = build_and_save_report(job, run);
    let explanation = report.explanation(EXPLANATION_LINES_MAX);
    let story = Story {
        text: format!("The test `{}` shows:\n{explanation}", job.case.name),
        report: report.file.map(|file| format!("report: {}\n", file.display())),
    };
    with_advice(checker, unmet, story)
}

/// Describes a failed check with only the test's message.
pub(super) fn failed_check_in_brief(unmet: &Unmet) -> String {
    format!("{}{}replay: {}\n", rule_lines(unmet), brief_story(unmet).text, replay(unmet))
}

/// What a test has seen.
struct Story {
    text: String,
    /// The line that names the file with the full report, if there is one.
    report: Option<String>,
}

/// Returns the story that needs no trace.
fn brief_story(unmet: &Unmet) -> Story {
    let text = match &unmet.evidence {
        Evidence::OnlySkips { job, runs, reason } => format!(
            "The test `{}` proves nothing, because all of its {runs} runs were skipped:\n{}",
            job.case.name,
            wrapped(reason)
        ),
        Evidence::Failure(job, run) => match &run.record.failure {
            Some(failure) if is_todo_panic(failure) => format!(
                "The test `{}` stops at the `todo!` in {}:{}.\n",
                job.case.name, failure.file, failure.line
            ),
            failure => {
                let lines = failure.iter().flat_map(|failure| failure.message.lines());
                let line = |line| wrapped(&trace::truncate_with_ellipsis(line, 4 * WIDTH_MAX));
                let message: String = lines.take(MESSAGE_LINES_MAX).map(line).collect();
                format!("The test `{}` shows:\n{message}", job.case.name)
            }
        },
    };
    Story { text, report: None }
}

/// Puts the rule before a story, and the commands after it.
fn with_advice(checker: &Checker, unmet: &Unmet, story: Story) -> String {
    // Without saved results, the earlier choices have to be repeated.
    let earlier = checker.skipped.iter().filter(|_| checker.saved.is_none());
    let ids: Vec<&str> = earlier.chain([&unmet.id]).map(String::as_str).collect();
    let skipped = if unmet.rule.is_some() { "this rule" } else { "the official tests" };
    format!(
        "{}{}\nTo go on without {skipped}, which leaves the milestone open:\n    {} ARGS=--skip={}\n\n\
         {}replay: {}\nread:   {}\n",
        rule_lines(unmet),
        story.text,
        make_next(checker, unmet.place.step),
        ids.join(","),
        story.report.unwrap_or_default(),
        replay(unmet),
        section(unmet.place),
    )
}

/// Names the rule. A check can fail before it has arranged its race, so the lines do not claim that
/// the rule is broken.
fn rule_lines(unmet: &Unmet) -> String {
    let heading = match unmet.evidence {
        Evidence::Failure(..) => "The check of this rule fails",
        Evidence::OnlySkips { .. } => "The situation that this rule is about never came about",
    };
    unmet.rule.map(|rule| format!("{heading}:\n{}", wrapped(rule.statement))).unwrap_or_default()
}

fn replay(unmet: &Unmet) -> String {
    match &unmet.evidence {
        Evidence::Failure(job, run) => replay_command_for_outcome(job, run),
        Evidence::OnlySkips { job, .. } => replay_command(job, Clock::Virtual, false),
    }
}

fn section(place: Place) -> String {
    format!("{}#{}", place.step.page, place.milestone.section)
}

/// Returns the command that checks the lab of `step` again.
fn make_next(checker: &Checker, step: &Step) -> String {
    match checker.saved {
        Some(_) => "make next".to_owned(),
        None => format!("make next LAB={}{}", step.lab().name, variables_for_make_command()),
    }
}

/// Says which results are saved ones, and in Raft's own lab, whether the referee is off.
fn notes(checker: &Checker, step: &Step) -> String {
    let mut text = match checker.reused_count {
        0 => String::new(),
        1 => "(1 test was not run again, because it has passed with this very code.)\n".to_owned(),
        count => format!(
            "({count} tests were not run again, because they have passed with this very code.)\n"
        ),
    };
    if let Some(note) = checker.unchecked_note.as_ref().filter(|_| step.lab().solution == "raft") {
        text += &format!("\nnote: {}\n", note.trim_end());
    }
    text
}

fn lab_heading(step: &Step) -> String {
    let lab = step.lab();
    format!("Lab {}: {} (your code is in {}/src)\n", lab.label(), lab.title, lab.solution_folder)
}

/// Summarises a step that does not hold the learner back. If `is_deferred` is true, its official
/// tests have not run with the present code.
fn earlier_step(checker: &Checker, step: &Step, is_deferred: bool) -> String {
    let all = milestones_of(step);
    let open = all.iter().zip(1..).filter(|(it, _)| checker.has_skipped_rule(step, it));
    let open: Vec<String> = open.map(|(_, number): (_, usize)| number.to_string()).collect();
    let mut facts = match (&open[..], all.len()) {
        ([], 1) if is_deferred => Vec::new(),
        ([], 1) => vec!["the official tests pass".to_owned()],
        ([], _) if is_deferred => vec!["its quick checks pass".to_owned()],
        ([], count) => vec![format!("all {count} milestones reached")],
        ([number], _) => vec![format!("milestone {number} is open, because you skipped a check")],
        _ => vec![format!("milestones {} are open, because you skipped checks", open.join(", "))],
    };
    facts.extend(is_deferred.then(|| "the official tests passed with earlier code".to_owned()));
    format!("Part {}, {}: {}\n", step.name, step.title, facts.join("; "))
}

/// Wraps a paragraph into indented lines.
fn wrapped(paragraph: &str) -> String {
    wrap(paragraph, "    ", "    ", WIDTH_MAX)
}
