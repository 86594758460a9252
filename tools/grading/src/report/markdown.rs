//! A summary in Markdown: a table of the parts, and the beginning of each failure.

use super::describe;
use crate::{
    result::{Build, Grade, Status, TestGrade, Version},
    summary::Totals,
    text::{Keep, points, shorten},
};

/// The maximum number of lines shown for a test's failures.
const LINES_MAX: usize = 20;
/// Characters that must be escaped in Markdown.
const SPECIAL: [char; 14] = ['\\', '`', '*', '_', '[', ']', '<', '>', '#', '|', '~', '!', '&', '$'];

/// Renders the file. `grade` must already be redacted for students.
pub(super) fn write(grade: &Grade) -> Vec<u8> {
    let totals = grade.totals();
    let (got, of) = (points(totals.points), points(totals.points_max));
    let mut text = format!("# {}: {got} of {of} points\n\n", escaped(&grade.submission));
    if !grade.finished {
        text += "Not finished: the tests without a result have not been run yet, or must be run again.\n\n";
    }
    match &grade.build {
        Build::Done => {}
        Build::Unfinished => text += "The submission has not been built yet.\n\n",
        Build::Refused(reason) => {
            text += &format!("The submission was refused:\n\n{}\n", fenced(reason));
        }
        Build::Failed(errors) => {
            text += &format!("The submission does not compile:\n\n{}\n", fenced(errors));
        }
    }
    text.extend(grade.notes.iter().map(|note| format!("* {}\n", escaped(note))));
    text += if grade.notes.is_empty() { "" } else { "\n" };
    text += "| part | points | of | passed | failed | not run |\n| --- | --- | --- | --- | --- | --- |\n";
    text.extend(grade.parts().map(|part| row(part.name, part.totals)).chain([row("all", totals)]));
    let lost =
        grade.tests.iter().filter(|test| !test.runs.is_empty() && test.status != Status::Passed);
    text.extend(lost.map(failure));
    let Version { tests, policy } = &grade.version;
    text += &format!(
        "\nGraded with version {tests} of the tests and version {policy} of the policy.\n"
    );
    text.into_bytes()
}

fn row(name: &str, Totals { points: got, points_max, passed, failed, not_run }: Totals) -> String {
    format!(
        "| {name} | {} | {} | {passed} | {failed} | {not_run} |\n",
        points(got),
        points(points_max)
    )
}

fn failure(test: &TestGrade) -> String {
    let (got, of) = (points(test.points), points(test.points_max));
    let runs = shorten(&describe::runs(test), Keep::Lines(LINES_MAX));
    let text = format!("{}\n{}", runs.trim_end(), describe::cause(test, LINES_MAX));
    format!(
        "\n## {} ({}): {got} of {of} points\n\n{}",
        escaped(&test.name),
        test.part,
        fenced(&text)
    )
}

fn escaped(text: &str) -> String {
    let escape =
        |letter: char| SPECIAL.contains(&letter).then_some('\\').into_iter().chain([letter]);
    text.replace('\n', " ").chars().flat_map(escape).collect()
}

/// Puts `text` in a code block whose fences are longer than any run of backticks in it.
fn fenced(text: &str) -> String {
    let longest = text.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
    let fence = "`".repeat(longest.max(2) + 1);
    format!("{fence}text\n{}\n{fence}\n", text.trim_end())
}
