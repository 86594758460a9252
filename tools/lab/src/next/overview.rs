//! The lines above a screen of `lab next`, which say what the command has found out about the
//! other milestones. They may scroll off.

use milestones::{Purpose, milestones_of};
use progress::{Mark, Outcome, checklist, lab_heading};
use run_protocol::course::Step;
use runner::output::{TERMINAL_COLUMNS, wrap};

use super::{
    check::{Checker, NewTick},
    failed_check,
    requirements::{Place, Subject},
    stop::{Cause, Stop},
};
use crate::explaining::explanation::printed_line;

/// More new ticks than this are counted, and not listed.
pub(super) const LISTED_TICKS_MAX: usize = 4;

/// Describes the milestones up to the one at which the command has stopped. The learner works on
/// the milestone `present`.
pub(super) fn up_to(
    checker: &Checker,
    steps: &[&'static Step],
    stop: &Stop,
    present: Place,
) -> String {
    let Place { step, index, milestone } = stop.place;
    let (mut text, part) = (lab_heading(step), format!("Part {}, {}:\n", step.name, step.title));
    if matches!(stop.cause, Cause::UnitTest(_)) && stop.outcome != Outcome::NotBegun {
        // Unit tests run first, so nothing is known about the other milestones.
        return format!("{text}{part}  [>] {}. {}\n", index + 1, milestone.title);
    }
    for earlier in steps.iter().take_while(|earlier| **earlier != step) {
        text += &earlier_step(checker, earlier, stop.deferred.contains(earlier));
    }
    let has_passed = |place: &Place| place.order() < present.order() && checker.has_passed(*place);
    let passed: Vec<_> =
        Place::all(&[step]).into_iter().filter(has_passed).map(|it| it.index).collect();
    let saved = checker.progress(step);
    text += &part;
    text += &checklist(step, index, &passed, |milestone| {
        let is_later = milestones_of(step)[index..].contains(milestone);
        let saved = saved.as_ref().filter(|_| is_later);
        saved.map_or_else(|| checker.mark_of(step, milestone), |it| it.mark_of(milestone))
    });
    text += &reuse_note(checker);
    // In the open milestone, a situation may fail to come about only because code is missing.
    text += &unchecked_rules(checker, |place| place.step == step && place.index < index);
    // A learner may finish a step at once, so the advice of earlier steps has to be shown too.
    text += &tolerated_failures(checker, |place| place.order() < stop.place.order());
    // Until all rules of a part hold, its messages may still lack fields.
    let is_after_rules = matches!(&stop.cause, Cause::Run(it) if !it.requirement.subject.is_rule());
    if stop.outcome != Outcome::NotBegun && is_after_rules {
        text += &referee_note(checker, step);
    }
    text + &lessons(checker)
}

/// Describes `steps`, in which no milestone holds the learner back.
pub(super) fn of_all(checker: &Checker, steps: &[&'static Step]) -> String {
    let mut text = lab_heading(steps[0]);
    text.extend(steps.iter().map(|step| earlier_step(checker, step, false)));
    let referee = referee_note(checker, steps[0]);
    [text, reuse_note(checker), remarks(checker, |_| true), referee, lessons(checker)].concat()
}

/// Says what the milestones have proved that were reached before their task was ever shown. There
/// is no lesson for somebody who has done many at once.
fn lessons(checker: &Checker) -> String {
    let lesson = |NewTick { place, .. }: &NewTick| {
        let rule = place.milestone.rules.iter().find(|rule| rule.purpose != Purpose::Advice)?;
        let heading = format!("Your code also passes {}. Its main rule is:", place.number());
        Some(format!("\n{heading}\n{}", wrapped(rule.statement)))
    };
    let all: Vec<_> =
        checker.new_ticks.iter().filter(|it| !it.was_shown).filter_map(lesson).collect();
    if all.len() > LISTED_TICKS_MAX { String::new() } else { all.concat() }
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

/// Names a milestone, for `lab watch`.
pub(super) fn one_line(Place { step, index, milestone }: Place) -> String {
    let (number, count, title) = (index + 1, milestones_of(step).len(), milestone.title);
    format!("milestone {number} of {count} in {}: {title} (`make next` explains it)", step.name)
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
            Mark::Unchecked => "not fully checked",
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
