//! Formats the documentation page, and a shorter version for the terminal.

use std::{collections::BTreeSet, fmt::Write};

use runner::output::grouped;

use super::{
    cli::Statistics,
    compare::{Course, FIGURES, Figure, Measured, Row, differs},
};

/// The text above the tables.
const PREFACE: &str = include_str!("page.md");
const WRITE_TO_STRING: &str = "writing to a String cannot fail";

/// Formats the course's figures and ours as one line for the terminal.
pub(super) fn terminal_line(row: &Row) -> String {
    let pairs = row.pairs.iter().map(|(figure, (theirs, ours))| {
        format!("{} {} / {}", name(*figure), number(*figure, *theirs), number(*figure, *ours))
    });
    format!("{}: {}", row.title, pairs.collect::<Vec<_>>().join(", "))
}

/// Renders the documentation page.
pub(super) fn markdown(
    course: &Course,
    rows: &[Row],
    measured: &Measured,
    options: &Statistics,
) -> String {
    let mut text = PREFACE.to_owned();
    writeln!(text, "\nMedians of {} runs, seeds {} and up.\n", options.runs, options.seed)
        .expect(WRITE_TO_STRING);
    let (raft, services): (Vec<&Row>, Vec<&Row>) =
        rows.iter().partition(|row| row.pairs.contains_key(&Figure::Bytes));
    let letters: Vec<&String> = course.reason.keys().collect();
    table(&mut text, "Lab 2", "entries", &raft, &letters);
    table(&mut text, "Lab 3", "client calls", &services, &letters);
    parts(&mut text, course, measured);
    text += "\n## Why the numbers differ\n\n";
    for (index, reason) in course.reason.values().enumerate() {
        writeln!(text, "* **{}**: {}", letter(index), reason.text.trim().replace('\n', "\n  "))
            .expect(WRITE_TO_STRING);
    }
    text
}

/// Appends the table of one lab to `text`. `operations` is the heading of the column of operations,
/// and `letters` lists the names of the reasons in the order of their letters.
fn table(text: &mut String, title: &str, operations: &str, rows: &[&Row], letters: &[&String]) {
    let figures: Vec<Figure> = FIGURES
        .into_iter()
        .filter(|figure| rows.iter().any(|row| row.pairs.contains_key(figure)))
        .collect();
    let headings = figures.iter().map(|figure| match figure {
        Figure::Operations => operations,
        other => name(*other),
    });
    writeln!(text, "## {title}\n\n| test | {} | why |", headings.collect::<Vec<_>>().join(" | "))
        .expect(WRITE_TO_STRING);
    writeln!(text, "| --- |{}", " --- |".repeat(figures.len() + 1)).expect(WRITE_TO_STRING);
    for row in rows {
        let cells = figures.iter().map(|figure| cell(*figure, row.pairs.get(figure).copied()));
        let why = row
            .why
            .iter()
            .filter_map(|(name, _)| letters.iter().position(|reason| *reason == name));
        let why = why.collect::<BTreeSet<_>>().into_iter().map(|index| letter(index).to_string());
        let why = why.collect::<Vec<_>>().join(", ");
        let cells = cells.collect::<Vec<_>>().join(" | ");
        writeln!(text, "| {} | {cells} | {why} |", row.title).expect(WRITE_TO_STRING);
    }
    text.push('\n');
}

/// Formats the course's value and ours, in bold if they differ by more than half.
fn cell(figure: Figure, pair: Option<(f64, f64)>) -> String {
    let Some((theirs, ours)) = pair else { return String::new() };
    let both = format!("{} / {}", number(figure, theirs), number(figure, ours));
    if differs((theirs, ours)) { format!("**{both}**") } else { both }
}

/// Appends a table with the total duration of each part, in the course's run and in ours.
fn parts(text: &mut String, course: &Course, measured: &Measured) {
    *text += "## All tests of a part together\n\n| part | seconds |\n| --- | --- |\n";
    for (part, theirs) in &course.part {
        writeln!(text, "| {part} | {theirs:.1} / {:.1} |", measured.seconds_of(part))
            .expect(WRITE_TO_STRING);
    }
}

fn name(figure: Figure) -> &'static str {
    match figure {
        Figure::Seconds => "seconds",
        Figure::Rpcs => "RPCs",
        Figure::Bytes => "bytes",
        Figure::Operations => "operations",
    }
}

fn number(figure: Figure, value: f64) -> String {
    if figure == Figure::Seconds { format!("{value:.1}") } else { grouped(value.round() as u64) }
}

/// Returns the letter that labels a reason on the page.
fn letter(index: usize) -> char {
    ('a'..='z').nth(index).unwrap_or('?')
}
