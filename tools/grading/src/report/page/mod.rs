//! The student's report, a self-contained HTML file.
//!
//! It shows the points by part. For each failed test it shows the broken rule, the smallest set of
//! faults that still causes the failure, and how to repeat the run at home. `maud` escapes every
//! value.

mod failures;

use std::path::Path;

use maud::{DOCTYPE, Markup, PreEscaped, html};

use super::redact;
use crate::{
    final_score::FinalScore,
    result::{BuildOutcome, Grade},
    text::{format_points, format_points_with_noun, strip_control_characters},
};

/// A content security policy that forbids all network requests. Inline scripts are allowed, because
/// one draws the diagram of a run.
const CONTENT_SECURITY_POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:";

/// Whose points the page of a submission shows.
#[derive(Clone, Copy)]
pub(crate) enum PageOwner<'a> {
    /// Whoever handed in the submission, if no class list says who that is.
    Submitter,
    /// One student, whose final points are shown.
    Student(&'a FinalScore),
    /// Nobody, because the submission's students have their own pages. Only the points from the
    /// tests are shown.
    Nobody,
}

/// Renders the page of a submission. `out` is the folder with the diagrams.
pub(crate) fn render(grade: &Grade, owner: PageOwner<'_>, out: &Path) -> Vec<u8> {
    let grade = redact::without_restricted_output(&redact::without_hidden_seeds(grade));
    let totals = grade.totals();
    let by_tests = (grade.finished && !grade.lacks_sources()).then_some(totals.points);
    // Platforms name a team's submission after one member, so only its submitter sees that name.
    let (name, points) = match owner {
        PageOwner::Submitter => (&*grade.submission, by_tests),
        PageOwner::Student(score) => (&*score.name, score.points),
        PageOwner::Nobody => ("Points from the tests", by_tests),
    };
    let heading = match points {
        Some(points) => Heading::Points(points, Some(totals.points_max)),
        None if grade.finished => Heading::Text("Not graded"),
        None => Heading::Text("Not graded yet"),
    };
    let body = html! {
        @match owner {
            PageOwner::Submitter => {}
            PageOwner::Student(score) => (render_score_adjustments(score)),
            PageOwner::Nobody => { p.standing { "These are not final points. Each student has a separate page, which includes late days and corrections." } }
        }
        @match &grade.build {
            BuildOutcome::Done => {}
            BuildOutcome::Unfinished => { p.standing { "Your submission has not been built yet." } }
            BuildOutcome::Refused(reason) => { h2 { "Your submission could not be graded" } pre.rule { (reason.trim_end()) } }
            BuildOutcome::Failed(errors) => { h2 { "Your submission does not compile" } pre.rule { (errors.trim_end()) } }
        }
        @if !grade.lacks_sources() && grade.build != BuildOutcome::Unfinished { (render_points_by_part(&grade)) }
        @if grade.build == BuildOutcome::Done { (failures::render_lost_points_section(&grade, out)) }
        @if !grade.notes.is_empty() { h2 { "Notes" } ul { @for note in &grade.notes { li { (note) } } } }
        @if let Some(versions) = grade.version.describe() {
            footer { (versions) " With these versions, the same code gets the same points, except in tests that measure time." }
        }
    };
    render_document(name, heading, &body)
}

/// Renders a page without results of tests. `why` is a sentence that says why there are none.
pub(crate) fn render_without_results(score: &FinalScore, why: &str) -> Vec<u8> {
    let points = score.points.map(|points| Heading::Points(points, score.points_max));
    let body = html! { (render_score_adjustments(score)) p.standing { (why) } };
    render_document(&score.name, points.unwrap_or(Heading::Text("Not graded")), &body)
}

/// Returns whether a text is a page that this module has rendered.
pub(crate) fn is_student_page(text: &str) -> bool {
    text.contains(CONTENT_SECURITY_POLICY) && text.contains("<body><header><p>")
}

/// The main heading of a page.
#[derive(Clone, Copy)]
enum Heading {
    /// The points, and their maximum if it is known.
    Points(f64, Option<f64>),
    Text(&'static str),
}

fn render_document(name: &str, heading: Heading, body: &Markup) -> Vec<u8> {
    let name = strip_control_characters(name);
    let (large, small) = match heading {
        Heading::Points(points, most) => {
            let noun = if format_points(points) == "1" { "point" } else { "points" };
            let of = most.map(|most| format!("of {}", format_points_with_noun(most)));
            (format_points(points), Some(of.unwrap_or_else(|| noun.to_owned())))
        }
        Heading::Text(text) => (text.to_owned(), None),
    };
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(CONTENT_SECURITY_POLICY);
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (name) ": " (large) @if let Some(small) = &small { " " (small) } }
                style { (PreEscaped(include_str!("style.css"))) }
            }
            body {
                header { p { (name) } h1 { (large) @if let Some(small) = &small { " " small { (small) } } } }
                (body)
            }
        }
    };
    page.into_string().into_bytes()
}

/// Names the student's submission, and explains why the final points differ from those of its
/// tests.
fn render_score_adjustments(score: &FinalScore) -> Markup {
    let adjustments = score.describe_adjustments();
    html! {
        @if !score.file.is_empty() { p { "Your submission: " (strip_control_characters(&score.file)) } }
        @if !adjustments.is_empty() {
            p.standing {
                @if let Some(tests) = score.tests { "The tests gave " (format_points_with_noun(tests)) ". " }
                (adjustments)
            }
        }
    }
}

fn render_points_by_part(grade: &Grade) -> Markup {
    html! {
        h2 { "Points" }
        table {
            @for part in grade.steps() {
                @let (got, most) = (part.totals.points, part.totals.points_max);
                tr {
                    th { (part.name) }
                    td { meter min="0" max=(most) value=(got) {} }
                    td { (format_points(got)) " of " (format_points(most)) }
                    td { "tests passed: " (part.totals.passed) " of " (part.tests.len()) @if part.totals.skipped > 0 { ", skipped: " (part.totals.skipped) } }
                }
            }
        }
    }
}
