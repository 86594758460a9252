//! The terminal output of `lab hand-in`.

use std::path::Path;

use handout::Lab;
use itertools::Itertools;

use crate::{
    report::verdict_line,
    result::{Grade, Status},
    student_files::source_folder,
    submission::Submission,
    text::{self, first_line, strip_control_characters},
};

/// Lists what the archive contains, and what was left out and why.
pub(super) fn describe_archive(archive: &Path, submission: &Submission, labs: &[Lab]) -> String {
    let files = &submission.files;
    let bytes: usize = files.values().map(Vec::len).sum();
    let kilobytes = bytes.div_ceil(1 << 10);
    let contents: String = files.keys().map(|path| format!("  {}\n", path.display())).collect();
    let notes: String = submission.notes.iter().map(|note| format!("  {note}\n")).collect();
    let given: String =
        submission.given.iter().map(|path| format!("{}, ", path.display())).collect();
    let folders =
        labs.iter().map(|&lab| source_folder(lab).display().to_string()).unique().join(", ");
    let advice = if submission.build_risks.is_empty() {
        "hand in this file"
    } else {
        "this file may not compile in grading; see the warnings below"
    };
    format!(
        "{}: {advice}. It contains these files ({kilobytes} KB):\n{contents}\
         Left out:\n{notes}  {given}everything outside {folders}: the course uses its own copies",
        archive.display()
    )
}

/// Returns a warning for each reason why the archive may not compile, or `None` if there is none.
pub(super) fn describe_build_risks(submission: &Submission) -> Option<String> {
    let mut lines = submission.build_risks.iter().map(|risk| format!("warning: {}", risk.message));
    Some(lines.join("\n")).filter(|text| !text.is_empty())
}

/// Lists the points of each part, with the first line of each failed test's message, and the
/// reason for each skip.
pub(super) fn describe_points(grade: &Grade) -> String {
    if let Some(why) = grade.build.error() {
        return strip_control_characters(why);
    }
    let mut lines = Vec::new();
    for part in grade.steps() {
        let (got, most) =
            (text::format_points(part.totals.points), text::format_points(part.totals.points_max));
        lines.push(format!("{:<8} {got} of {most}", part.name));
        for test in part.tests.iter().filter(|test| test.status != Status::Passed) {
            let why = match test.failures().next() {
                Some((_, failure)) => failure.message.clone(),
                None => verdict_line(test),
            };
            lines.push(format!(
                "    {}: {}",
                test.name,
                first_line(&strip_control_characters(&why))
            ));
        }
    }
    lines.join("\n")
}
