//! The texts of `lab next`.

use milestones::milestones_of;
use protocol::{FailureKind, course::Step};
use runner::{
    failure::is_todo_panic,
    output::wrap,
    workspace::{
        WorkspaceKind,
        progress::milestones::{MilestoneResult, Outcome, checklist},
    },
};

use crate::{
    failure::{build_and_save_report, replay_command_for_outcome},
    plan::Job,
    report::JobOutcome,
};

/// The width of wrapped sentences.
const WIDTH_MAX: usize = 96;
/// The number of lines about a failed attempt. The full report is in a file.
const EXPLANATION_LINES_MAX: usize = 12;

/// Describes the milestone at `index` of `step`, which is the first in `steps` that is not reached.
pub(super) fn open_milestone(
    steps: &[&Step],
    step: &Step,
    index: usize,
    result: &MilestoneResult,
) -> String {
    let earlier = steps.iter().take_while(|earlier| **earlier != step);
    let (milestone, number) = (&milestones_of(step)[index], index + 1);
    let heading = match result.outcome {
        Outcome::Broken => format!("Milestone {number} has passed before, but fails now."),
        Outcome::Failed => format!("Milestone {number} is not reached yet."),
        Outcome::NotBegun | Outcome::Reached => format!("Milestone {number} is next."),
    };
    format!(
        "{}Part {}, {}:\n{}\n{heading} Your task:\n{}\n{}read:   {}#{}\nthen:   make next",
        lab_heading(step) + &earlier.map(|step| finished_step(step)).collect::<String>(),
        step.name,
        step.title,
        checklist(step, index),
        wrapped(milestone.task),
        result.report,
        step.page,
        milestone.section,
    )
}

/// Says that all milestones of `steps` are reached, and what the learner can do now.
pub(super) fn all_reached(steps: &[&Step], kind: WorkspaceKind) -> String {
    let lab = steps[0].lab();
    let mut text = lab_heading(steps[0]);
    text.extend(steps.iter().map(|step| finished_step(step)));
    let own = kind.learners_labs();
    if steps.len() == lab.steps().count() && own.contains(&lab) {
        let last = steps[steps.len() - 1].name;
        text += &format!("\nLab {} passes its official tests.\n", lab.label());
        text += &format!("  make test-{last:<11} also runs that part's extra tests\n");
        text += &format!("  make {:<16} packs the lab, and shows its points\n", "hand-in");
        if own.len() > 1 {
            text += &format!("  make {:<16} goes on to the next lab that does not pass\n", "next");
        }
    }
    text.trim_end().to_owned()
}

/// Names a milestone, for `lab watch`.
pub(super) fn one_line(step: &Step, index: usize) -> String {
    let (title, count) = (milestones_of(step)[index].title, milestones_of(step).len());
    format!(
        "milestone {} of {count} in {}: {title} (`make next` explains it)",
        index + 1,
        step.name
    )
}

/// Describes the run that failed a check. A task that is not begun gets only the message.
pub(super) fn failed_run(job: &Job, run: &JobOutcome, outcome: Outcome) -> String {
    let test = job.case.name;
    if let Some(failure) = run.record.failure.as_ref().filter(|_| outcome == Outcome::NotBegun) {
        return if is_todo_panic(failure) {
            format!(
                "So far, the test `{test}` stops at the `todo!` in {}:{}.\n\n",
                failure.file, failure.line
            )
        } else {
            let message = failure.message.lines().next().unwrap_or_default();
            let mut message = trace::truncate_with_ellipsis(message, 3 * WIDTH_MAX);
            if failure.kind == FailureKind::Panic {
                message = format!("a panic at {}:{}: {message}", failure.file, failure.line);
            }
            format!("So far, the test `{test}` shows:\n{}\n", wrapped(&message))
        };
    }
    let report = build_and_save_report(job, run);
    let file = report.file.as_ref().map(|file| format!("report: {}\n", file.display()));
    format!(
        "The test `{test}` shows instead:\n{}\n{}replay: {}\n",
        report.explanation(EXPLANATION_LINES_MAX),
        file.unwrap_or_default(),
        replay_command_for_outcome(job, run)
    )
}

/// Describes a failure of the present code that another command has seen.
pub(super) fn earlier_failure(replay: &str) -> String {
    format!("One of these tests has failed with the present code.\n\nreplay: {replay}\n")
}

fn lab_heading(step: &Step) -> String {
    let lab = step.lab();
    format!("Lab {}: {} (your code is in {}/src)\n", lab.label(), lab.title, lab.solution_folder)
}

fn finished_step(step: &Step) -> String {
    format!(
        "Part {}, {}: all {} milestones reached\n",
        step.name,
        step.title,
        milestones_of(step).len()
    )
}

/// Wraps a paragraph into indented lines.
fn wrapped(paragraph: &str) -> String {
    wrap(paragraph, "    ", "    ", WIDTH_MAX)
}
