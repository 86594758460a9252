//! The texts of `lab next`.

use milestones::{Purpose, Rule, milestones_of};
use progress::{Mark, Outcome, checklist, lab_heading};
use run_protocol::{Clock, FailureKind, TestCase, course::Step, shell::variables_for_make_command};
use runner::{
    compiler_warnings::forgotten_awaits,
    failure::is_todo_panic,
    output::{TERMINAL_COLUMNS, indented, wrap},
    words::repetition_label,
    workspace::{self, WorkspaceKind},
};

use super::{
    check::{Checker, Unmet},
    requirements::{Place, Subject, broken_rule},
    walk::Stop,
};
use crate::{
    explaining::{
        failure::{build_and_save_report, replay_line, shortened_line, timeline_command},
        screen::{printed_line, rows_left},
        source_functions::function_at,
    },
    running::{blocking_call::note_for_last_screen, plan::runs_programs, report::JobOutcome},
};

/// The number of lines of a test's message in a brief description.
const MESSAGE_LINES_MAX: usize = 6;
/// The number of rows in which a new task shows why its check fails.
const NEW_TASK_FAILURE_ROWS_MAX: usize = 4;
/// The number of lines that are shown of what a failed run has printed.
const PRINTED_LINES_MAX: usize = 5;

/// Describes the first milestone in `steps` that is not reached.
pub(super) fn open_milestone(checker: &Checker, steps: &[&'static Step], stop: &Stop) -> String {
    let Place { step, index, .. } = stop.unmet.place;
    let mut text = lab_heading(step);
    for earlier in steps.iter().take_while(|earlier| **earlier != step) {
        text += &earlier_step(checker, earlier, stop.deferred.contains(earlier));
    }
    text += &format!("Part {}, {}:\n", step.name, step.title);
    text += &checklist(step, index, |milestone| checker.mark_of(step, milestone));
    text += &reuse_note(checker);
    // In the open milestone, a situation may fail to come about only because code is missing.
    text += &unchecked_rules(checker, |place| place.step == step && place.index < index);
    // A learner may finish a step at once, so the advice of earlier steps has to be shown too.
    text += &tolerated_failures(checker, |place| place.order() < stop.unmet.place.order());
    // Until all rules of a part hold, its messages may still lack fields.
    if stop.outcome != Outcome::NotBegun && !stop.unmet.requirement.subject.is_rule() {
        text += &referee_note(checker, step);
    }
    let state = match stop.outcome {
        Outcome::Broken => "has passed before, but fails now",
        Outcome::Failed => "is not reached yet",
        Outcome::NotBegun | Outcome::Reached => "is next",
    };
    // List no functions for a milestone that has passed before, because any edit may have broken it.
    let task = match stop.outcome {
        Outcome::Broken => wrapped(stop.unmet.place.milestone.task),
        _ => task(stop.unmet.place),
    };
    text += &format!(
        "\n{}Milestone {} {state}. Your task:\n{task}\n",
        unseen_milestones(checker),
        index + 1
    );
    let then = format!("{}then:   {}", note_for_last_screen(), make_next(checker, step));
    if stop.outcome == Outcome::NotBegun {
        return text + &new_task(&stop.unmet) + &then;
    }
    if stop.may_be_unwritten && can_be_due_to_missing_code(&stop.unmet.run) {
        text += "This milestone is new, so the failure may only show that its code is missing.\n";
    }
    let is_linked = stop.unmet.broken_rule().is_some_and(|(place, _)| place == stop.unmet.place);
    // The checklist and the task have usually scrolled off the screen, so repeat their essentials.
    let advice = if stop.outcome == Outcome::Broken { " Did an edit break it?" } else { "" };
    let mut last_lines =
        printed_line(&format!("Milestone {} of part {} {state}.{advice}", index + 1, step.name));
    if stop.may_be_unwritten {
        last_lines += &functions(stop.unmet.place);
        last_lines.extend((!is_linked).then(|| format!("task:   {}\n", section(stop.unmet.place))));
    }
    text + &failed_check(checker, &stop.unmet, &(last_lines + &then))
}

/// Names the milestones of a guided lab that have been reached before their task was ever shown.
/// The documentation of an earlier function often includes a later rule.
fn unseen_milestones(checker: &Checker) -> String {
    let is_guided = workspace::find_root().is_some_and(|root| workspace::is_guided(&root));
    let of_steps = checker.reached_unseen.chunk_by(|one, other| one.step == other.step);
    let describe = |places: &[Place]| {
        let numbers: Vec<_> = places.iter().map(|place| (place.index + 1).to_string()).collect();
        let plural = if numbers.len() > 1 { "s" } else { "" };
        format!("milestone{plural} {} of part {}", numbers.join(", "), places[0].step.name)
    };
    let list = of_steps.map(describe).collect::<Vec<_>>().join(", and ");
    if list.is_empty() || !is_guided {
        return String::new();
    }
    let sentence = format!("Your code also passes {list}. Read about that on the page anyway.");
    wrap(&sentence, "", "", TERMINAL_COLUMNS)
}

/// Returns a milestone's task, with its functions if the lab is guided.
fn task(place: Place) -> String {
    wrapped(place.milestone.task) + &functions(place)
}

fn functions(Place { step, milestone, .. }: Place) -> String {
    workspace::describe_functions(&workspace::find_root().unwrap_or_default(), step, milestone)
}

/// Returns whether missing code can cause the run's failure. Missing code neither stops the virtual
/// clock nor ends the process.
fn can_be_due_to_missing_code(JobOutcome { record, .. }: &JobOutcome) -> bool {
    match record.failure.as_ref().map(|failure| failure.kind) {
        Some(FailureKind::Died) => false,
        Some(FailureKind::Hang) => record.clock == Clock::Real,
        _ => true,
    }
}

/// Says that no milestone of `steps` holds the learner back, and what the learner can do now.
pub(super) fn all_reached(
    checker: &Checker,
    steps: &[&'static Step],
    kind: WorkspaceKind,
) -> String {
    let lab = steps[0].lab();
    let mut text = lab_heading(steps[0]);
    text.extend(steps.iter().map(|step| earlier_step(checker, step, false)));
    text += &[reuse_note(checker), remarks(checker, |_| true), referee_note(checker, steps[0])]
        .concat();
    text += &(unseen_milestones(checker) + &forgotten_awaits(lab));
    text += note_for_last_screen();
    let own = kind.learners_labs();
    if steps.len() == lab.steps().count() && own.contains(&lab) {
        let last = steps[steps.len() - 1].name;
        let open: Vec<_> = Place::all(&lab.steps().collect::<Vec<_>>())
            .into_iter()
            .filter(|place| checker.mark_of(place.step, place.milestone) == Mark::Skipped)
            .collect();
        let label = lab.label();
        text += &if !open.is_empty() {
            format!("\nApart from what you skipped, Lab {label} passes.\n")
        } else if checker.unchecked.iter().any(|it| matches!(it.subject, Subject::Official)) {
            format!("\nLab {label} passes the official tests that were not skipped.\n")
        } else {
            format!("\nLab {label} passes its official tests.\n")
        };
        text += &format!("  make soak-{last:<11} looks for rare failures\n");
        text += &format!("  make {:<16} packs the lab, and shows its points\n", "hand-in");
        if own.len() > 1 {
            text += &format!("  make {:<16} goes on to the next lab, if one is left\n", "next");
        }
        if let Some(place) = open.iter().find(|place| !place.milestone.rules.is_empty()) {
            text += &format!("To see a skipped rule again: {}\n", check_command(*place));
        }
    }
    text.trim_end().to_owned()
}

/// Says that a milestone does not hold the learner back, while later ones are still checked.
pub(super) fn passed_milestone(
    checker: &Checker,
    Place { step, index, milestone }: Place,
) -> String {
    let result = match checker.mark_of(step, milestone) {
        Mark::Reached => "passed",
        Mark::Unchecked => "not fully checked",
        Mark::Skipped => "open",
    };
    format!("milestone {}, {}: {result}", index + 1, milestone.title)
}

/// Gives the task of a new milestone whose checks are still running.
pub(super) fn task_during_check(place: Place) -> String {
    format!(
        "milestone {} is new. While its checks run (Ctrl-C stops them), here is its task:\n{}    read: {}",
        place.index + 1,
        task(place),
        section(place)
    )
}

/// Names a milestone, for `lab watch`.
pub(super) fn one_line(Place { step, index, milestone }: Place) -> String {
    let (number, count, title) = (index + 1, milestones_of(step).len(), milestone.title);
    format!("milestone {number} of {count} in {}: {title} (`make next` explains it)", step.name)
}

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

/// Says where a task begins and what to read. The code may only be missing, so a failure gets just a
/// few rows, and no blame.
fn new_task(unmet: &Unmet) -> String {
    let failure = unmet.run.record.failure.as_ref();
    let start = match failure.filter(|failure| is_todo_panic(failure)) {
        Some(todo) => {
            let source = workspace::read_source(&todo.file);
            let function = function_at(&source, todo.line).map(|name| format!(" of `{name}`"));
            let function = function.unwrap_or_default();
            printed_line(&format!("Begin at the `todo!`{function} in {}:{}.", todo.file, todo.line))
        }
        None => format!(
            "So far, the test `{}` fails:\n{}If you have already written it, this says more:\n    {}\n",
            unmet.job.case.name,
            message_in_few_rows(failure.map_or("", |failure| &failure.message)),
            check_command(unmet.place)
        ),
    };
    let prints = last_prints(unmet);
    let replay =
        if prints.is_empty() { String::new() } else { replay_line(&unmet.job, &unmet.run) + "\n" };
    let awaits = forgotten_awaits(unmet.place.step.lab());
    format!("{start}{prints}{awaits}\n{replay}read:   {}\n", section(unmet.place))
}

/// Returns the first lines of a failure's message that fit into a few rows. A long first line loses
/// its beginning, because a test lists its steps there, and ends with the wrong result.
fn message_in_few_rows(message: &str) -> String {
    let mut story = message.lines().next().unwrap_or_default();
    let mut text = wrapped(story);
    while text.lines().count() > NEW_TASK_FAILURE_ROWS_MAX
        && let Some((_, rest)) = story.split_once(". ").or_else(|| story.split_once(' '))
    {
        (story, text) = (rest, wrapped(&format!("… {rest}")));
    }
    for line in message.lines().skip(1).map(wrapped) {
        if text.lines().count() + line.lines().count() > NEW_TASK_FAILURE_ROWS_MAX {
            break;
        }
        text += &line;
    }
    text
}

/// Shows the end of what the failed run has printed, if anything. The prints of real processes are
/// in their timeline instead.
fn last_prints(Unmet { job, run, .. }: &Unmet) -> String {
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
pub(super) fn failed_check(checker: &Checker, unmet: &Unmet, last_lines: &str) -> String {
    let Unmet { job, run, .. } = unmet;
    let mut report = build_and_save_report(job, run);
    report.add_prints(&last_prints(unmet));
    let mut footer = String::new();
    footer.extend(report.file.iter().map(|file| format!("report: {}\n", file.display())));
    footer.extend(report.timeline_command.iter().map(|command| format!("timeline: {command}\n")));
    footer += &format!("{}\n", replay_line(job, run));
    footer.extend(skip_line(checker, unmet));
    footer.extend(unmet.broken_rule().map(|(place, _)| format!("read:   {}\n", section(place))));
    footer += last_lines;
    let heading = heading(unmet);
    let explanation = report.explanation(rows_left(&[&heading, &footer]));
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
    // Without saved results, the earlier choices have to be repeated.
    let earlier = checker.skipped.iter().filter(|_| checker.saved.is_none());
    let names: Vec<String> = earlier.cloned().chain([name.replace(' ', "-")]).collect();
    let command = make_next(checker, place.step);
    Some(format!("to skip it for now: {command} ARGS=--skip={}\n", names.join(",")))
}

/// Describes a failed check with only the test's message.
pub(super) fn failed_check_in_brief(unmet: &Unmet) -> String {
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

/// Lists the rules of some milestones that were not checked, and the tolerated failures.
pub(super) fn remarks(checker: &Checker, is_shown: impl Fn(Place) -> bool) -> String {
    unchecked_rules(checker, &is_shown) + &tolerated_failures(checker, &is_shown)
}

/// Lists the rules of some milestones that were not checked.
fn unchecked_rules(checker: &Checker, is_shown: impl Fn(Place) -> bool) -> String {
    let mut text = String::new();
    let shown: Vec<_> = checker.unchecked.iter().filter(|it| is_shown(it.place)).collect();
    for alike in
        shown.chunk_by(|one, other| one.subject == other.subject && one.reason == other.reason)
    {
        text += "\nNot checked for this design:\n";
        if let Subject::Rule(rule) = alike[0].subject {
            text += &wrapped(rule.statement);
        }
        let tests: Vec<_> = alike.iter().map(|it| format!("`{}`", it.test)).collect();
        let each = if tests.len() > 1 { "Each of " } else { "" };
        text += &wrapped(&format!("{each}{} {}", tests.join(", "), alike[0].reason));
    }
    text
}

/// Describes the advice of some milestones that is not followed, and all missed deadlines.
fn tolerated_failures(checker: &Checker, is_shown: impl Fn(Place) -> bool) -> String {
    let mut text = String::new();
    for unmet in &checker.tolerated {
        let story = failed_check_in_brief(unmet);
        match unmet.broken_rule() {
            Some(_) if is_shown(unmet.place) => text += &format!("\n{story}"),
            Some(_) => {}
            None => {
                text +=
                    &format!("\nThis run has only missed a deadline, so you may go on.\n{story}");
            }
        }
    }
    text
}

/// Returns the command that checks only this milestone, and reports any failure in full.
fn check_command(Place { step, milestone, .. }: Place) -> String {
    let variables = variables_for_make_command();
    if milestone.rules.is_empty() {
        return format!("make test-{}{variables}", step.name);
    }
    format!("make next LAB={} ARGS=--milestone={}{variables}", step.lab().name, milestone.section)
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

/// Says how many results are saved ones.
fn reuse_note(checker: &Checker) -> String {
    match checker.reused_count {
        0 => String::new(),
        1 => "(1 test was not run again, because it has passed with this very code.)\n".to_owned(),
        count => format!(
            "({count} tests were not run again, because they have passed with this very code.)\n"
        ),
    }
}

/// Says whether the referee is off, in Raft's own lab.
fn referee_note(checker: &Checker, step: &Step) -> String {
    let note = checker.unchecked_note.as_ref().filter(|_| step.lab().solution == "raft");
    note.map(|note| format!("\nnote: {}\n", note.trim_end())).unwrap_or_default()
}

/// Summarises a step that does not hold the learner back. If `is_deferred` is true, its official
/// tests have not run with the present code.
fn earlier_step(checker: &Checker, step: &'static Step, is_deferred: bool) -> String {
    let all = milestones_of(step);
    let mut facts = Vec::new();
    for (milestone, number) in all.iter().zip(1_usize..) {
        let state = match checker.mark_of(step, milestone) {
            Mark::Reached => continue,
            Mark::Unchecked => "not fully checked for this design",
            Mark::Skipped => "open, because you skipped a check",
        };
        facts.push(format!("milestone {number} is {state}"));
    }
    if facts.is_empty() {
        facts.extend(match (all.len(), is_deferred) {
            (1, true) => None,
            (1, false) => Some("the official tests pass".to_owned()),
            (_, true) => Some("its quick checks pass".to_owned()),
            (count, false) => Some(format!("all {count} milestones reached")),
        });
    }
    let has_skips = checker.progress(step).is_some_and(|it| it.has_skipped_test());
    let result = if has_skips { "passed or were skipped" } else { "passed" };
    facts.extend(is_deferred.then(|| format!("the official tests {result} with earlier code")));
    printed_line(&format!("Part {}, {}: {}", step.name, step.title, facts.join("; ")))
}

/// Wraps a paragraph into indented lines.
fn wrapped(paragraph: &str) -> String {
    wrap(paragraph, "    ", "    ", TERMINAL_COLUMNS)
}
