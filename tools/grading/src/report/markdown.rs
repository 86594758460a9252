//! A summary in Markdown: a table of the parts, the beginning of each failure, and each skip.

use super::describe;
use crate::{
    result::{BuildOutcome, Grade, Status, TestGrade},
    summary::Totals,
    text::{format_points, format_points_with_noun},
};

/// The maximum number of lines shown for a failed run.
const LINES_MAX: usize = 20;
/// Characters that must be escaped in Markdown.
const CHARACTERS_TO_ESCAPE: [char; 14] =
    ['\\', '`', '*', '_', '[', ']', '<', '>', '#', '|', '~', '!', '&', '$'];

/// Renders the file. `grade` must already be redacted for students.
pub(super) fn render(grade: &Grade) -> Vec<u8> {
    let totals = grade.totals();
    let (got, of) = (format_points(totals.points), format_points_with_noun(totals.points_max));
    let score = if grade.lacks_sources() { "not graded".into() } else { format!("{got} of {of}") };
    let mut text = format!("# {}: {score}\n\n", escape_markdown(&grade.submission));
    if !grade.finished {
        text += "Not finished: the tests without a result have not been run yet, or must be run again.\n\n";
    }
    match &grade.build {
        BuildOutcome::Done => {}
        BuildOutcome::Unfinished => text += "The submission has not been built yet.\n\n",
        BuildOutcome::Refused(reason) => {
            text += &format!("The submission was refused:\n\n{}\n", fenced_code_block(reason));
        }
        BuildOutcome::Failed(errors) => {
            text += &format!("The submission does not compile:\n\n{}\n", fenced_code_block(errors));
        }
    }
    text.extend(grade.notes.iter().map(|note| format!("* {}\n", escape_markdown(note))));
    text += if grade.notes.is_empty() { "" } else { "\n" };
    text += "| part | points | maximum | passed | failed | not run | skipped |\n| --- | --- | --- | --- | --- | --- | --- |\n";
    text.extend(
        grade
            .steps()
            .map(|part| format_totals_row(part.name, part.totals))
            .chain([format_totals_row("all", totals)]),
    );
    let not_passed =
        grade.tests.iter().filter(|test| !test.runs.is_empty() && test.status != Status::Passed);
    text.extend(not_passed.map(format_test));
    text.extend(grade.version.describe().map(|versions| format!("\n{versions}\n")));
    text.into_bytes()
}

fn format_totals_row(
    name: &str,
    Totals { points: got, points_max, passed, failed, not_run, skipped }: Totals,
) -> String {
    format!(
        "| {name} | {} | {} | {passed} | {failed} | {not_run} | {skipped} |\n",
        format_points(got),
        format_points(points_max)
    )
}

fn format_test(test: &TestGrade) -> String {
    let (got, of) = (format_points(test.points), format_points_with_noun(test.points_max));
    let text = describe::shortened_test_report(test, LINES_MAX);
    format!(
        "\n## {} ({}): {got} of {of}\n\n{}",
        escape_markdown(&test.name),
        test.part,
        fenced_code_block(&text)
    )
}

fn escape_markdown(text: &str) -> String {
    let escape = |letter: char| {
        CHARACTERS_TO_ESCAPE.contains(&letter).then_some('\\').into_iter().chain([letter])
    };
    text.replace('\n', " ").chars().flat_map(escape).collect()
}

/// Puts `text` in a code block whose fences are longer than any run of backticks in it.
fn fenced_code_block(text: &str) -> String {
    let longest = text.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    format!("{fence}text\n{}\n{fence}\n", text.trim_end())
}
