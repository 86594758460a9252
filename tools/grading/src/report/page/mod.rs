//! The student's report, a self-contained HTML file.
//!
//! It shows the points by part. For each failed test it shows the broken rule, the smallest set of
//! faults that still causes the failure, and how to repeat the run at home. `maud` escapes every
//! value.

mod failures;

use std::path::Path;

use itertools::Itertools;
use maud::{DOCTYPE, Markup, PreEscaped, html};

use super::redact;
use crate::{
    final_score::FinalScore,
    result::{BuildOutcome, Grade},
    text::{format_days, format_points, strip_control_characters},
};

/// A content security policy that forbids all network requests. Inline scripts are allowed, because
/// one draws the diagram of a run.
const CONTENT_SECURITY_POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:";

/// Renders the page. `standings` are those of the students who handed in this submission, and `out`
/// is the folder with the diagrams.
pub(super) fn render(grade: &Grade, standings: &[FinalScore], out: &Path) -> Vec<u8> {
    let grade = redact::without_restricted_output(&redact::without_hidden_seeds(grade));
    // If team members have different final points, the heading shows the points from the tests.
    let of_all = standings.iter().map(|standing| standing.points).all_equal_value().ok().flatten();
    let (got, of) = (
        format_points(of_all.unwrap_or(grade.totals().points)),
        format_points(grade.totals().points_max),
    );
    let has_score = of_all.is_some() || !grade.lacks_sources();
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(CONTENT_SECURITY_POLICY);
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="color-scheme" content="light dark";
                title { (grade.submission) ": " @if has_score { (got) " of " (of) " points" } @else { "not graded" } }
                style { (PreEscaped(include_str!("style.css"))) }
            }
            body {
                header { p { (grade.submission) } h1 { @if has_score { (got) " " small { "of " (of) " points" } } @else { "Not graded" } } }
                @for one in standings.iter().filter(|one| one.late > 0 && one.points.is_some() || !one.reason.is_empty()) { (render_score_adjustments(one)) }
                @match &grade.build {
                    BuildOutcome::Done => {}
                    BuildOutcome::Unfinished => { p.standing { "Your submission has not been built yet." } }
                    BuildOutcome::Refused(reason) => { h2 { "Your submission could not be graded" } pre.rule { (reason.trim_end()) } }
                    BuildOutcome::Failed(errors) => { h2 { "Your submission does not compile" } pre.rule { (errors.trim_end()) } }
                }
                @if !grade.lacks_sources() { (render_points_by_part(&grade)) }
                @if grade.build == BuildOutcome::Done { (failures::render_lost_points_section(&grade, out)) }
                @if !grade.notes.is_empty() { h2 { "Notes" } ul { @for note in &grade.notes { li { (note) } } } }
                @if let Some(versions) = grade.version.describe() {
                    footer { (versions) " With these versions, the same code gets the same points, except in tests that measure time." }
                }
            }
        }
    };
    page.into_string().into_bytes()
}

/// Explains why the final points differ from the points from the tests.
fn render_score_adjustments(one: &FinalScore) -> Markup {
    html! {
        p.standing {
            strong { (strip_control_characters(&one.name)) ": " (one.points.map_or_else(String::new, format_points)) " points" }
            @if let Some(tests) = one.tests { "; the tests gave " (format_points(tests)) }
            "."
            @if one.late > 0 {
                " " (format_days(one.late)) " late"
                @if one.granted > 0 { ", " (one.granted) " of them excused" }
                ": " (format_points(one.late_points)) " points deducted."
            }
            @if !one.reason.is_empty() { " Corrected by the staff: " (strip_control_characters(&one.reason)) "." }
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
