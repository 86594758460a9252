//! `index.html`: a self-contained page about the class. `maud` escapes every value.

use itertools::Itertools;
use maud::{DOCTYPE, Markup, PreEscaped, html};

use super::{
    class::{Class, NAMED_MAX},
    columns, outliers,
    row::{GRADED, NOT_GRADED, NOT_YET, Row, count, graded},
    table::{Cell, Table, text},
};
use crate::text::clean;

/// The number of bars in the histogram.
const BARS: usize = 10;

/// Renders the page.
pub(super) fn page(rows: &[Row], class: Option<&Class>) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head { meta charset="utf-8"; title { "Grades" } style { (PreEscaped(include_str!("page.css"))) } }
            body {
                h1 { "Grades" }
                p { (count(rows, GRADED)) " graded, " (count(rows, NOT_GRADED)) " not graded, " (count(rows, NOT_YET)) " not yet" }
                p { (versions(rows).unwrap_or_default()) }
                @if let Some(class) = class { (notices(class, rows)) }
                (columns::submissions(rows, true).html(|index| Some(rows[index].state.replace(' ', "-"))))
                (distribution(rows))
                (tests(rows))
                (to_review(rows))
                script { (PreEscaped(include_str!("page.js"))) }
            }
        }
    };
    page.into_string()
}

/// Returns a warning if the submissions were graded by different versions of the tests.
pub(super) fn versions(rows: &[Row]) -> Option<String> {
    let versions = graded(rows).counts_by(|row| &row.grade.version.tests);
    let list =
        versions.iter().sorted().map(|(version, count)| format!("{count} by {version}")).join(", ");
    let (count, fix) = (versions.len(), "to use one version, grade again with a new --out");
    (count > 1).then(|| format!("{count} versions of the tests were used ({list}): {fix}"))
}

fn list(items: &[String]) -> Markup {
    html! { ul { @for item in items { li { (clean(item)) } } } }
}

/// Renders the notices about the class, such as missing or late submissions.
fn notices(class: &Class, rows: &[Row]) -> Markup {
    html! {
        h2 { "Class" }
        p { (class.size()) " students; their points are in " a href="grades.xlsx" { "grades.xlsx" } }
        @for (heading, items) in class.notices(rows) {
            // Collapse a long list, because it would push the rest of the page out of view.
            @if items.len() > NAMED_MAX {
                details { summary { (heading) ": " (items.len()) } (list(&items)) }
            } @else if !items.is_empty() {
                h3 { (heading) ": " (items.len()) } (list(&items))
            }
        }
    }
}

/// Renders a histogram of the submissions' scores.
fn distribution(rows: &[Row]) -> Markup {
    let shares: Vec<f64> = graded(rows).map(|row| row.totals.share()).collect();
    let mut bars = [0; BARS];
    // A full score belongs in the last bar.
    shares.iter().for_each(|share| bars[((share * BARS as f64) as usize).min(BARS - 1)] += 1);
    let most = bars.into_iter().max().unwrap_or(1);
    let quartiles =
        outliers::quartiles(shares).map(|all| all.map(|share| format!("{:.0} %", share * 100.0)));
    html! {
        @if let Some([low, middle, high]) = quartiles {
            h2 { "Distribution of points" }
            p { "The median score is " (middle) ". A quarter of the submissions score " (low) " or less, and a quarter " (high) " or more." }
            ul.bars { @for (bar, count) in bars.into_iter().enumerate() {
                li { (bar * 100 / BARS) " to " ((bar + 1) * 100 / BARS) " %" span style={ "width: " (count * 300 / most) "px" } {} (count) }
            } }
        }
    }
}

/// Renders a table of the points that the class lost on each test.
fn tests(rows: &[Row]) -> Markup {
    let tests = outliers::by_test(rows);
    let mut table = Table::new(tests.len());
    let sums = || tests.iter().map(|(_, totals)| totals);
    table.add("test", tests.iter().map(|(test, _)| text(&test.name)));
    table.add("part", tests.iter().map(|(test, _)| text(&test.part)));
    table.add("passed", sums().map(|all| Cell::Number(all.passed as f64)));
    table.add("failed", sums().map(|all| Cell::Number(all.failed as f64)));
    table.add("not run", sums().map(|all| Cell::Number(all.not_run as f64)));
    table.add("points lost", sums().map(|all| Cell::Points(all.points_max - all.points)));
    html! { @if !tests.is_empty() { h2 { "Tests" } (table.html(|_| None)) } }
}

/// Renders the list of unusual submissions that staff should review.
fn to_review(rows: &[Row]) -> Markup {
    let found = outliers::find(rows);
    html! {
        @if !found.is_empty() {
            h2 { "Submissions to review" }
            ul { @for (row, reasons) in found { li { (clean(&row.name)) (list(&reasons)) } } }
        }
    }
}
