//! The terminal output of `lab hand-in`.

use std::path::Path;

use handout::Lab;
use itertools::Itertools;
use run_protocol::course::MY_TESTS_FOLDER;

use crate::{
    report::verdict_line,
    result::{BuildOutcome, Grade, Status},
    student_files::source_folder,
    submission::Submission,
    text::{self, first_line, strip_control_characters},
};

/// Lists what the archive contains, and what was left out and why. `advice` follows its name.
pub(super) fn describe_archive(
    archive: &Path,
    advice: &str,
    submission: &Submission,
    labs: &[Lab],
) -> String {
    let files = &submission.files;
    let bytes: usize = files.values().map(Vec::len).sum();
    let kilobytes = bytes.div_ceil(1 << 10);
    let contents: String = files.keys().map(|path| format!("  {}\n", path.display())).collect();
    // The student's own tests are meant to be edited.
    let notes = submission.notes.iter().filter(|note| !note.starts_with(MY_TESTS_FOLDER));
    let notes: String = notes.map(|note| format!("  {note}\n")).collect();
    let given: String =
        submission.given.iter().map(|path| format!("{}, ", path.display())).collect();
    let folders =
        labs.iter().map(|&lab| source_folder(lab).display().to_string()).unique().join(", ");
    format!(
        "{}: {advice}. It contains these files ({kilobytes} KB):\n{contents}\
         Left out:\n{notes}  {given}everything outside {folders}: the course uses its own copies",
        archive.display()
    )
}

/// Says whether to hand in the archive, after grading has tried to build it.
pub(super) fn describe_build(archive: &Path, build: &BuildOutcome) -> String {
    let advice = match build {
        BuildOutcome::Done => "hand in this file, which compiles in grading",
        BuildOutcome::Failed(_) => "this file does not compile in grading, so fix the errors first",
        BuildOutcome::Refused(_) => "the course would refuse this file, for the reason above",
        BuildOutcome::Unfinished => "the build did not finish, so run this command again",
    };
    format!("{}: {advice}", archive.display())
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

/// Says what happens next with an archive that has just been written.
pub(super) fn advice_on_archive(is_last_step: bool, has_warnings: bool) -> &'static str {
    match (is_last_step, has_warnings) {
        (false, _) => "this file will now be built and graded",
        (true, false) => "hand in this file",
        (true, true) => "this file may not compile in grading; see the warnings below",
    }
}
