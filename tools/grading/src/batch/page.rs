//! `index.html`: a self-contained page about the class. `maud` escapes every value.

use itertools::Itertools;
use maud::{DOCTYPE, Markup, PreEscaped, html};

use super::{
    class::{Class, LISTED_NAMES_MAX},
    columns, outliers,
    results::describe_progress,
    row::{NOT_YET_GRADED, SubmissionRow, count_in_state, graded_rows},
    table::{Cell, Table, text_cell},
};
use crate::text::strip_control_characters;

/// The number of bars in the histogram.
const HISTOGRAM_BARS: usize = 10;

/// Renders the page.
pub(super) fn render_class_page(
    rows: &[SubmissionRow],
    class: Option<&Class>,
    warnings: &[String],
) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head { meta charset="utf-8"; title { "Grades" } style { (PreEscaped(include_str!("page.css"))) } }
            body {
                h1 { "Grades" }
                p { (describe_progress(rows)) ", " (count_in_state(rows, NOT_YET_GRADED)) " not yet" }
                p { (mixed_versions_warning(rows).unwrap_or_default()) }
                @if !warnings.is_empty() { h2 { "Warnings" } (render_list(warnings)) }
                @if let Some(class) = class { (render_class_notices(class, rows)) }
                (columns::submission_table(rows, true).html(|index| Some(rows[index].state.replace(' ', "-"))))
                @if let Some(class) = class { (render_matches(class, rows)) }
                (render_score_histogram(rows))
                (render_results_by_test(rows))
                (render_submissions_to_review(rows))
                script { (PreEscaped(include_str!("page.js"))) }
            }
        }
    };
    page.into_string()
}

/// Returns a warning if the submissions were graded by different versions of the tests.
pub(super) fn mixed_versions_warning(rows: &[SubmissionRow]) -> Option<String> {
    let versions = graded_rows(rows).counts_by(|row| &row.grade.version.tests);
    let list = versions
        .iter()
        .sorted()
        .map(|(version, count)| format!("version {version} graded {count} of the submissions"))
        .join(", ");
    let (count, fix) = (versions.len(), "to use one version, grade again with a new --out");
    (count > 1).then(|| format!("{count} versions of the tests were used ({list}): {fix}"))
}

fn render_list(items: &[String]) -> Markup {
    html! { ul { @for item in items { li { (strip_control_characters(item)) } } } }
}

/// Renders the notices about the class, such as missing or late submissions.
fn render_class_notices(class: &Class, rows: &[SubmissionRow]) -> Markup {
    html! {
        h2 { "Class" }
        p { (class.student_count()) " students; their points are in " a href="grades.xlsx" { "grades.xlsx" } }
        @for (heading, items) in class.notices(rows) {
            // Collapse a long list, because it would push the rest of the page out of view.
            @if items.len() > LISTED_NAMES_MAX {
                details { summary { (heading) ": " (items.len()) } (render_list(&items)) }
            } @else if !items.is_empty() {
                h3 { (heading) ": " (items.len()) } (render_list(&items))
            }
        }
    }
}

/// Renders a table that shows why each submission was matched to its students, or to nobody.
fn render_matches(class: &Class, rows: &[SubmissionRow]) -> Markup {
    let mut table = Table::new(rows.len());
    table.add_column("submission", rows.iter().map(|row| text_cell(&row.name)));
    table.add_column("students", class.match_explanations().map(|(names, _)| text_cell(names)));
    table.add_column("reason", class.match_explanations().map(|(_, reason)| text_cell(reason)));
    html! {
        h2 { "How submissions were matched" }
        p { "To set or correct a match, enter the submission's name in the class list's column " code { "submission" } "." }
        (table.html(|_| None))
    }
}

/// Renders a histogram of the submissions' scores.
fn render_score_histogram(rows: &[SubmissionRow]) -> Markup {
    let shares: Vec<f64> = graded_rows(rows).map(|row| row.totals.share_of_points()).collect();
    let mut bars = [0; HISTOGRAM_BARS];
    // A full score belongs in the last bar.
    shares.iter().for_each(|share| {
        bars[((share * HISTOGRAM_BARS as f64) as usize).min(HISTOGRAM_BARS - 1)] += 1;
    });
    let most = bars.into_iter().max().unwrap_or(1);
    let quartiles =
        outliers::quartiles(shares).map(|all| all.map(|share| format!("{:.0} %", share * 100.0)));
    html! {
        @if let Some([low, middle, high]) = quartiles {
            h2 { "Distribution of points" }
            p { "The median score is " (middle) ". A quarter of the submissions score " (low) " or less, and a quarter " (high) " or more." }
            ul.bars { @for (bar, count) in bars.into_iter().enumerate() {
                li { (bar * 100 / HISTOGRAM_BARS) " to " ((bar + 1) * 100 / HISTOGRAM_BARS) " %" span style={ "width: " (count * 300 / most) "px" } {} (count) }
            } }
        }
    }
}

/// Renders a table of the points that the class lost on each test.
fn render_results_by_test(rows: &[SubmissionRow]) -> Markup {
    let tests = outliers::class_totals_by_test(rows);
    let mut table = Table::new(tests.len());
    let sums = || tests.iter().map(|(_, totals)| totals);
    table.add_column("test", tests.iter().map(|(test, _)| text_cell(&test.name)));
    table.add_column("part", tests.iter().map(|(test, _)| text_cell(&test.part)));
    table.add_column("passed", sums().map(|all| Cell::Number(all.passed as f64)));
    table.add_column("failed", sums().map(|all| Cell::Number(all.failed as f64)));
    table.add_column("not run", sums().map(|all| Cell::Number(all.not_run as f64)));
    table.add_column("skipped", sums().map(|all| Cell::Number(all.skipped as f64)));
    table.add_column("points lost", sums().map(|all| Cell::Points(all.points_max - all.points)));
    html! { @if !tests.is_empty() { h2 { "Tests" } (table.html(|_| None)) } }
}

/// Renders the list of unusual submissions that staff should review.
fn render_submissions_to_review(rows: &[SubmissionRow]) -> Markup {
    let found = outliers::find_unusual_submissions(rows);
    html! {
        @if !found.is_empty() {
            h2 { "Submissions to review" }
            ul { @for (row, reasons) in found { li { (strip_control_characters(&row.name)) (render_list(&reasons)) } } }
        }
    }
}
