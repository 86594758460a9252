//! The section of the page that explains lost points.

use std::{fs, path::Path};

use itertools::Itertools;
use maud::{Markup, html};
use run_protocol::{Clock, Failure};

use crate::{
    report::describe,
    result::{Grade, RunGrade, Status, TestGrade},
    text::{first_line, format_points, format_points_with_noun},
};

/// The maximum number of lines of a failure message that a card shows as its summary.
const SUMMARY_LINES_MAX: usize = 3;
/// The size limit for all diagrams on a page, which may be sent by e-mail. Causes beyond the limit
/// are shown only as text.
const DIAGRAMS_BYTES_MAX: usize = 500_000;

/// Renders a card (a box on the page) for each distinct failure, and lists the tests without a
/// verdict and the skipped ones.
pub(super) fn render_lost_points_section(grade: &Grade, out: &Path) -> Markup {
    let with = |status| grade.tests.iter().filter(move |test| test.status == status);
    let names =
        |status| Some(with(status).map(|test| &test.name).join(", ")).filter(|all| !all.is_empty());
    let fault = grade.ungraded_points_and_reason().map_or("", |(_, fault)| first_line(fault));
    let mut bytes_left = DIAGRAMS_BYTES_MAX;
    html! {
        @if grade.tests.iter().any(|test| !test.has_all_points()) { h2 { "Lost points" } }
        @for tests in group_by_failure(with(Status::Failed)) { (render_failure_box(&tests, read_cause_diagram(tests[0], out, &mut bytes_left))) }
        @if let Some(names) = names(Status::NotRun) { p { "Not run yet: " (names) "." } }
        @if let Some(names) = names(Status::Ungraded) { p { "These tests are not graded yet, and must be run again (" (fault) "): " (names) "." } }
        @if with(Status::Skipped).next().is_some() {
            h2 { "Skipped tests" }
            ul { @for test in with(Status::Skipped) { li { code { (test.name) } " was " (describe::verdict_line(test)) "." } } }
        }
    }
}

/// Groups failed tests into cards. Tests share a card if their failure messages start with the same
/// lines and none of them has a diagnosis or a smallest cause to show.
fn group_by_failure<'a>(failed: impl Iterator<Item = &'a TestGrade>) -> Vec<Vec<&'a TestGrade>> {
    let mut cards: Vec<Vec<&TestGrade>> = Vec::new();
    for test in failed {
        let is_alike = |one: &TestGrade| {
            failure_summary(one) == failure_summary(test)
                && stated_cause(one) == stated_cause(test)
                && [one, test].iter().all(|test| test.cause.is_empty() && test.diagnosis.is_empty())
        };
        match cards.iter_mut().find(|card| is_alike(card[0])) {
            Some(card) => card.push(test),
            None => cards.push(vec![test]),
        }
    }
    cards
}

/// Returns the start of the failure message, without the lines about later consequences.
fn failure_summary(test: &TestGrade) -> &str {
    let message = failure_to_show(test).map_or("", |(_, failure)| &failure.message);
    let lines = message.split_inclusive('\n').take_while(|line| !line.starts_with("then, at "));
    message[..lines.take(SUMMARY_LINES_MAX).map(str::len).sum()].trim_end()
}

/// Returns the cause that the test itself has stated, unless the summary already includes it.
fn stated_cause(test: &TestGrade) -> Option<&str> {
    let cause = failure_to_show(test)?.1.stated_cause()?;
    Some(cause).filter(|cause| !failure_summary(test).contains(cause))
}

/// Returns the failure to show, preferring one whose seed is not hidden, because the student can
/// replay that run.
fn failure_to_show(test: &TestGrade) -> Option<(&RunGrade, &Failure)> {
    test.failures().find_or_first(|(run, _)| !run.hidden)
}

/// Renders the box that explains one failure, which all of `tests` have in common.
fn render_failure_box(tests: &[&TestGrade], diagram: Option<String>) -> Markup {
    let test = tests[0];
    html! {
        section {
            @for test in tests { (render_test_heading(test)) }
            p.rule { (failure_summary(test)) }
            @if let Some(cause) = stated_cause(test) { p.rule { (Failure::CAUSE_PREFIX) (cause) } }
            @if !test.diagnosis.is_empty() { h4 { "What happened" } pre { (test.diagnosis.join("\n")) } }
            @if !test.cause.is_empty() { h4 { "The smallest cause" } pre { (test.cause.join("\n")) } }
            // The sandboxed frame keeps the diagram's script away from the rest of the page.
            @if let Some(page) = diagram { iframe title="The servers over time" sandbox="allow-scripts" srcdoc=(page) {} }
            @if let Some((run, failure)) = failure_to_show(test) {
                @if run.hidden {
                    p { "The seed of this run is hidden. To search for another seed that fails, run: " code.command { "make soak-" (test.part) " TEST=" (test.name) } }
                } @else {
                    p { @if test.clock == Clock::Real { "To run this test again: " } @else { "To replay this run: " } code.command { (describe::replay_command(test, run)) } }
                }
                details { summary { "The full report of this run" } pre { (describe::failed_run_report(test, run, failure).trim_end()) } }
            }
        }
    }
}

fn render_test_heading(test: &TestGrade) -> Markup {
    let title = if test.title.is_empty() { &test.name } else { &test.title };
    let rule = match test.rule.as_str() {
        "fraction" => "points are proportional to the runs that pass".to_owned(),
        rule => format!("{rule} must pass"),
    };
    let runs = match (test.runs.len(), test.planned) {
        (1, 1) => "its run failed".to_owned(),
        (1, _) => format!("the first run failed; {rule}"),
        (done, _) => format!("{} of {done} runs failed; {rule}", test.failures().count()),
    };
    html! {
        h3 { (title) " " span { (format_points(test.points)) " of " (format_points_with_noun(test.points_max)) } }
        p.runs { code { (test.name) } ": " (runs) }
    }
}

/// Returns the diagram of the smallest cause as `lab view` draws it, if there is one and it fits
/// the size limit.
fn read_cause_diagram(test: &TestGrade, out: &Path, bytes_left: &mut usize) -> Option<String> {
    let is_there = !test.picture.is_empty() && !test.cause.is_empty();
    let page = is_there.then(|| fs::read_to_string(out.join(&test.picture)))?.ok()?;
    *bytes_left = bytes_left.checked_sub(page.len())?;
    Some(page)
}
