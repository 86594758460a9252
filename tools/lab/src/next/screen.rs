//! The texts of `lab next`.

use milestones::{Purpose, milestones_of};
use progress::{Mark, Outcome, checklist, lab_heading};
use run_protocol::{course::Step, shell::variables_for_make_command};
use runner::{
    compiler_warnings::forgotten_awaits,
    failure::is_todo_panic,
    output::{TERMINAL_COLUMNS, wrap},
    workspace::{self, Unwritten, WorkspaceKind},
};

use super::{
    check::{Checker, NewTick, Unmet},
    failed_check,
    requirements::{Place, Subject},
    stop::{Cause, Stop, is_in_earlier_work, may_lack_code},
    unit_screen,
    unit_tests::{UNIT_TESTS_ID, UnitFailure, UnitTests},
};
use crate::{
    explaining::{explanation::printed_line, failure::replay_line, source_functions::function_at},
    running::blocking_call::note_for_last_screen,
};

/// The number of rows in which a new task shows why its check fails.
const NEW_TASK_FAILURE_ROWS_MAX: usize = 4;
/// More new ticks than this are counted, and not listed.
const LISTED_TICKS_MAX: usize = 4;

/// Describes the first milestone in `steps` that is not reached. The terminal may show only the
/// last rows, so those have the new ticks, and the task or the failure.
pub(super) fn open_milestone(checker: &Checker, steps: &[&'static Step], stop: &Stop) -> String {
    let command = format!("then:   {}", make_next(checker, stop.place.step));
    let then = last_notes(checker) + &command;
    match (&stop.cause, stop.outcome) {
        (_, Outcome::NotBegun) => overview(checker, steps, stop) + &new_task(checker, stop, &then),
        (Cause::Run(unmet), _) => {
            overview(checker, steps, stop) + &failed_run(checker, stop, unmet, &then)
        }
        // Unit tests run first, so nothing is known about the other milestones.
        (Cause::UnitTest(failure), _) => {
            lab_heading(stop.place.step) + &failed_unit_test(checker, stop, failure) + &command
        }
    }
}

/// Shows what the command has found out about the milestones before the open one.
fn overview(checker: &Checker, steps: &[&'static Step], stop: &Stop) -> String {
    let Place { step, index, .. } = stop.place;
    let mut text = lab_heading(step);
    for earlier in steps.iter().take_while(|earlier| **earlier != step) {
        text += &earlier_step(checker, earlier, stop.deferred.contains(earlier));
    }
    text += &format!("Part {}, {}:\n", step.name, step.title);
    text += &checklist(step, index, |milestone| checker.mark_of(step, milestone));
    text += &reuse_note(checker);
    if checker.has_sampled {
        text += "(Older rules ran with one new seed. A part's tick needs all four.)\n";
    }
    // In the open milestone, a situation may fail to come about only because code is missing.
    text += &unchecked_rules(checker, |place| place.step == step && place.index < index);
    // A learner may finish a step at once, so the advice of earlier steps has to be shown too.
    text += &tolerated_failures(checker, |place| place.order() < stop.place.order());
    // Until all rules of a part hold, its messages may still lack fields.
    let is_after_rules = matches!(&stop.cause, Cause::Run(it) if !it.requirement.subject.is_rule());
    if stop.outcome != Outcome::NotBegun && is_after_rules {
        text += &referee_note(checker, step);
    }
    text + "\n" + &lessons(checker)
}

/// Shows a task that the learner has not begun, with the place at which to begin. The text ends
/// with `then`.
fn new_task(checker: &Checker, stop: &Stop, then: &str) -> String {
    let place = stop.place;
    let has_new_part = checker.new_ticks.last().is_some_and(|it| it.place.step != place.step);
    let part = has_new_part.then(|| format!("Part {}, {}:\n", place.step.name, place.step.title));
    let above = format!(
        "{}{}Milestone {} is next. Your task:\n{}\n",
        new_ticks(checker),
        part.unwrap_or_default(),
        place.index + 1,
        task(place)
    );
    let below = format!("{}read:   {}\n{then}", forgotten_awaits(place.step.lab()), section(place));
    let start = match &stop.cause {
        Cause::UnitTest(failure) if failure.unwritten.is_some() => {
            let first = place.first_unwritten(place.new_functions()).filter(|_| stop.is_new);
            let start = first.as_ref().or(failure.unwritten.as_ref()).map(begin_at);
            // Only the unit tests may keep a learner who does not want the function from going on.
            start
                .into_iter()
                .chain((!stop.is_new).then(|| skip_unit_tests(checker, place)))
                .collect()
        }
        Cause::UnitTest(failure) => unit_screen::describe("So far, ", failure),
        Cause::Run(unmet) if task_has_diagnosis(unmet) => {
            failed_check::below_task(&above, unmet, &below)
        }
        Cause::Run(unmet) => start_of_task(unmet),
    };
    above + &start + &below
}

/// Returns whether the screen of a new task explains its failed run. It does if a guided milestone
/// has no function left to write, because the run is then the only hint at what is missing.
pub(super) fn task_has_diagnosis(unmet: &Unmet) -> bool {
    unmet.place.is_guided() && unwritten_function(unmet).is_none()
}

/// Describes a run that has failed although the learner has begun its milestone.
fn failed_run(checker: &Checker, stop: &Stop, unmet: &Unmet, then: &str) -> String {
    let (place, number) = (stop.place, stop.place.index + 1);
    let is_unseen = stop.is_new && !is_in_earlier_work(unmet);
    // A failure in earlier work has nothing to do with the task. Any edit may break a milestone.
    let mut text = match stop.outcome {
        _ if is_unseen || !unmet.requirement.subject.is_rule() => String::new(),
        Outcome::Broken => format!(
            "Milestone {number} {}. Your task:\n{}\n",
            state(stop),
            wrapped(place.milestone.task)
        ),
        _ => format!("Milestone {number} {}. Your task:\n{}\n", state(stop), task(place)),
    };
    if stop.is_new && may_lack_code(unmet) && !place.is_written() {
        text += "This milestone is new, so the failure may only show that its code is missing.\n";
    }
    let mut last_lines = new_ticks(checker) + &state_line(stop);
    if is_unseen {
        let task = format!("Your task: {}", place.milestone.task);
        // Without new ticks, the rows are better spent on the failure.
        *(if checker.new_ticks.is_empty() { &mut text } else { &mut last_lines }) +=
            &wrapped(&task);
        let is_linked = unmet.broken_rule().is_some_and(|(own, _)| own == place);
        last_lines.extend((!is_linked).then(|| format!("task:   {}\n", section(place))));
    }
    text + &failed_check::in_full(checker, unmet, &(last_lines + then))
}

fn failed_unit_test(checker: &Checker, stop: &Stop, failure: &UnitFailure) -> String {
    let UnitFailure { place, file, test, panic, .. } = failure;
    let command = checker.unit_tests.as_ref().map(UnitTests::command).unwrap_or_default();
    let Place { step, index, milestone } = place;
    [
        format!("Part {}, {}:\n  [>] {}. {}\n", step.name, step.title, index + 1, milestone.title),
        format!("\nYour task:\n{}\n", task(*place)),
        unit_screen::describe("", failure),
        unit_screen::last_prints(panic),
        format!("test:   {}:{}\nreplay: {command} {}\n", file.display(), test.line, test.name),
        skip_unit_tests(checker, *place),
        format!("read:   {}\n", section(*place)),
        new_ticks(checker),
        state_line(stop),
    ]
    .concat()
}

fn skip_unit_tests(checker: &Checker, place: Place) -> String {
    format!("if you leave our design: {}\n", skip_command(checker, place, UNIT_TESTS_ID))
}

fn state(stop: &Stop) -> &'static str {
    if stop.outcome == Outcome::Broken {
        "has passed before, but fails now"
    } else {
        "is not reached yet"
    }
}

/// Names the milestone whose check has failed, because its checklist has usually scrolled off.
fn state_line(stop: &Stop) -> String {
    let advice = if stop.outcome == Outcome::Broken { " Did an edit break it?" } else { "" };
    let Place { step, index, .. } = stop.place;
    printed_line(&format!("Milestone {} of part {} {}.{advice}", index + 1, step.name, state(stop)))
}

/// Returns the notes that belong to the last rows of every screen.
fn last_notes(checker: &Checker) -> String {
    checker.unit_tests.as_ref().map(unit_screen::note).unwrap_or_default() + note_for_last_screen()
}

/// Lists the milestones that the learner has just reached.
fn new_ticks(checker: &Checker) -> String {
    let name = |NewTick { place, .. }: &NewTick| {
        format!("{}.{} {}", place.step.name, place.index + 1, place.milestone.title)
    };
    match &checker.new_ticks[..] {
        all @ [.., last] if all.len() > LISTED_TICKS_MAX => {
            printed_line(&format!("new: [x] {} milestones, up to {}", all.len(), name(last)))
        }
        all => all.iter().map(|tick| printed_line(&format!("new: [x] {}", name(tick)))).collect(),
    }
}

/// Says what the milestones have proved that were reached before their task was ever shown. There
/// is no lesson for somebody who has done many at once.
fn lessons(checker: &Checker) -> String {
    let lesson = |NewTick { place, .. }: &NewTick| {
        let rule = place.milestone.rules.iter().find(|rule| rule.purpose != Purpose::Advice)?;
        let (number, step) = (place.index + 1, place.step.name);
        let heading =
            format!("Your code also passes milestone {number} of part {step}. Its main rule is:");
        Some(format!("{heading}\n{}", wrapped(rule.statement)))
    };
    let all: Vec<_> =
        checker.new_ticks.iter().filter(|it| !it.was_shown).filter_map(lesson).collect();
    if all.len() > LISTED_TICKS_MAX { String::new() } else { all.concat() }
}

/// Returns a milestone's task, with its functions if the lab is guided.
fn task(place: Place) -> String {
    wrapped(place.milestone.task) + &place.describe_functions()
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
    text += &[lessons(checker), new_ticks(checker), forgotten_awaits(lab), last_notes(checker)]
        .concat();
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

/// Returns the function whose `todo!` the run has reached, or else one that its milestone lacks.
fn unwritten_function(Unmet { place, run, .. }: &Unmet) -> Option<Unwritten> {
    let Some(todo) = run.record.failure.as_ref().filter(|failure| is_todo_panic(failure)) else {
        return place.first_unwritten(place.new_functions());
    };
    let source = workspace::read_source(&todo.file);
    let function = function_at(&source, todo.line).unwrap_or_default().to_owned();
    Some(Unwritten { function, file: todo.file.clone(), line: todo.line as usize, is_todo: true })
}

fn begin_at(Unwritten { function, file, line, is_todo }: &Unwritten) -> String {
    let body = if *is_todo { "`todo!`" } else { "placeholder" };
    let owner = if function.is_empty() { String::new() } else { format!(" of `{function}`") };
    printed_line(&format!("Begin at the {body}{owner} in {file}:{line}."))
}

/// Says where a task begins. The code may only be missing, so a failure gets just a few rows, and
/// no blame.
fn start_of_task(unmet: &Unmet) -> String {
    let failure = unmet.run.record.failure.as_ref();
    let start = match unwritten_function(unmet) {
        Some(function) => begin_at(&function),
        None => format!(
            "So far, the test `{}` fails:\n{}If you have already written it, this says more:\n    {}\n",
            unmet.job.case.name,
            message_in_few_rows(failure.map_or("", |failure| &failure.message)),
            check_command(unmet.place)
        ),
    };
    let prints = failed_check::last_prints(unmet);
    let replay =
        if prints.is_empty() { String::new() } else { replay_line(&unmet.job, &unmet.run) + "\n" };
    format!("{start}{prints}\n{replay}")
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
        let story = failed_check::in_brief(unmet);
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
    let (lab, name) = (step.lab().name, format!("{}/{}", step.name, milestone.section));
    format!("make next LAB={lab} ARGS=--milestone={name}{variables}")
}

/// Returns the command that goes on without the check that has this name.
pub(super) fn skip_command(checker: &Checker, place: Place, name: &str) -> String {
    // Without saved results, the earlier choices have to be repeated.
    let earlier = checker.skipped.iter().filter(|_| checker.saved.is_none());
    let names: Vec<String> = earlier.cloned().chain([name.replace(' ', "-")]).collect();
    format!("{} ARGS=--skip={}", make_next(checker, place.step), names.join(","))
}

pub(super) fn section(place: Place) -> String {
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
pub(super) fn wrapped(paragraph: &str) -> String {
    wrap(paragraph, "    ", "    ", TERMINAL_COLUMNS)
}
