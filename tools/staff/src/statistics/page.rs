//! Formats the page that `--markdown` writes, and a shorter version for the terminal.

use std::{collections::BTreeSet, fmt::Write};

use indicatif::HumanCount;

use super::{
    cli::StatisticsArgs,
    compare::{
        METRICS, MeasuredStatistics, Metric, PublishedCourseStatistics, SectionComparison,
        differs_by_more_than_half,
    },
};

/// The text above the tables.
const PREFACE: &str = include_str!("page.md");
const STRING_WRITE_CANNOT_FAIL: &str = "writing to a String cannot fail";

/// Formats the course's figures and ours as one line for the terminal.
pub(super) fn terminal_line(row: &SectionComparison) -> String {
    let pairs = row.pairs.iter().map(|(figure, (theirs, ours))| {
        format!(
            "{} {} / {}",
            metric_heading(*figure),
            format_metric(*figure, *theirs),
            format_metric(*figure, *ours)
        )
    });
    format!("{}: {}", row.title, pairs.collect::<Vec<_>>().join(", "))
}

/// Renders the page that `--markdown` writes.
pub(super) fn render_markdown_page(
    course: &PublishedCourseStatistics,
    rows: &[SectionComparison],
    measured: &MeasuredStatistics,
    options: &StatisticsArgs,
) -> String {
    let mut text = PREFACE.to_owned();
    writeln!(text, "\nMedians of {} runs, seeds {} and up.\n", options.runs, options.seed)
        .expect(STRING_WRITE_CANNOT_FAIL);
    let (raft, services): (Vec<&SectionComparison>, Vec<&SectionComparison>) =
        rows.iter().partition(|row| row.pairs.contains_key(&Metric::Bytes));
    let letters: Vec<&String> = course.reason.keys().collect();
    append_lab_table(&mut text, "Lab 2", "entries", &raft, &letters);
    append_lab_table(&mut text, "Lab 3", "client calls", &services, &letters);
    append_part_durations(&mut text, course, measured);
    text += "\n## Why the numbers differ\n\n";
    for (index, reason) in course.reason.values().enumerate() {
        writeln!(
            text,
            "* **{}**: {}",
            reason_letter(index),
            reason.text.trim().replace('\n', "\n  ")
        )
        .expect(STRING_WRITE_CANNOT_FAIL);
    }
    text
}

/// Appends the table of one lab to `text`. `operations` is the heading of the column of operations,
/// and `letters` lists the names of the reasons in the order of their letters.
fn append_lab_table(
    text: &mut String,
    title: &str,
    operations: &str,
    rows: &[&SectionComparison],
    letters: &[&String],
) {
    let figures: Vec<Metric> = METRICS
        .into_iter()
        .filter(|figure| rows.iter().any(|row| row.pairs.contains_key(figure)))
        .collect();
    let headings = figures.iter().map(|figure| match figure {
        Metric::Operations => operations,
        other => metric_heading(*other),
    });
    writeln!(text, "## {title}\n\n| test | {} | why |", headings.collect::<Vec<_>>().join(" | "))
        .expect(STRING_WRITE_CANNOT_FAIL);
    writeln!(text, "| --- |{}", " --- |".repeat(figures.len() + 1))
        .expect(STRING_WRITE_CANNOT_FAIL);
    for row in rows {
        let cells = figures
            .iter()
            .map(|figure| format_comparison_cell(*figure, row.pairs.get(figure).copied()));
        let why = row
            .why
            .iter()
            .filter_map(|(name, _)| letters.iter().position(|reason| *reason == name));
        let why =
            why.collect::<BTreeSet<_>>().into_iter().map(|index| reason_letter(index).to_string());
        let why = why.collect::<Vec<_>>().join(", ");
        let cells = cells.collect::<Vec<_>>().join(" | ");
        writeln!(text, "| {} | {cells} | {why} |", row.title).expect(STRING_WRITE_CANNOT_FAIL);
    }
    text.push('\n');
}

/// Formats the course's value and ours, in bold if they differ by more than half.
fn format_comparison_cell(figure: Metric, pair: Option<(f64, f64)>) -> String {
    let Some((theirs, ours)) = pair else { return String::new() };
    let both = format!("{} / {}", format_metric(figure, theirs), format_metric(figure, ours));
    if differs_by_more_than_half((theirs, ours)) { format!("**{both}**") } else { both }
}

/// Appends a table with the total duration of each part, in the course's run and in ours.
fn append_part_durations(
    text: &mut String,
    course: &PublishedCourseStatistics,
    measured: &MeasuredStatistics,
) {
    *text += "## All tests of a part together\n\n| part | seconds (the course's / ours) |\n| --- | --- |\n";
    for (part, theirs) in &course.part {
        writeln!(text, "| {part} | {theirs:.1} / {:.1} |", measured.average_seconds_of_part(part))
            .expect(STRING_WRITE_CANNOT_FAIL);
    }
}

fn metric_heading(figure: Metric) -> &'static str {
    match figure {
        Metric::Seconds => "seconds",
        Metric::Rpcs => "RPCs",
        Metric::Bytes => "bytes",
        Metric::Operations => "operations",
    }
}

fn format_metric(figure: Metric, value: f64) -> String {
    if figure == Metric::Seconds {
        format!("{value:.1}")
    } else {
        HumanCount(value.round() as u64).to_string()
    }
}

/// Returns the letter that labels a reason on the page.
fn reason_letter(index: usize) -> char {
    ('a'..='z').nth(index).unwrap_or('?')
}
