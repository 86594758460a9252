//! Writes one grade in many formats. Each writer is a pure function of the [`Grade`], and takes its
//! sums from [`crate::summary`] and its descriptions from `describe`.
//!
//! | file | for | written by |
//! | --- | --- | --- |
//! | `results.json` | Gradescope | `gradescope` |
//! | `junit.xml` | anything that reads JUnit, in the dialect of nextest | `junit` |
//! | `classroom.json` | steps of a workflow, by `lab grade-step` | `classroom` |
//! | `results.csv` | spreadsheets | `table` |
//! | `results.jsonl` | programs | `lines` |
//! | `summary.md` | people, in a browser | `markdown` |
//! | `official.txt` | scripts made for the course's output | `official` |
//! | `for-students/grade.html` | the student | `page` |
//! | `grade.json` | staff only: everything, including hidden seeds | this file |
//!
//! Only `redact` decides what a student may see. Gradescope enforces the policy's visibility
//! itself, so `results.json` includes the output of hidden tests. Everything in the folder
//! `for-students` can be sent to the student as it is.

pub(super) mod classroom;
mod describe;
mod gradescope;
mod junit;
mod lines;
mod markdown;
mod official;
pub(super) mod page;
mod redact;
mod table;
#[cfg(test)]
pub(super) mod tests;

pub(super) use describe::{replay_command, verdict_line};
pub(super) use redact::hide_seeds_in_text;

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use xtask::result_files::{FINGERPRINT_REPORT, ReportFiles};

use crate::{files::replace, result::Grade};

/// The full report, for staff only. It records whether grading finished.
pub(super) const GRADE_JSON: &str = "grade.json";
/// The file that `lab grade-step` reads.
pub(super) const CLASSROOM_JSON: &str = "classroom.json";

/// A report's file name, whether the program that reads it hides restricted tests from students by
/// itself, and the function that renders it.
type ReportFormat = (&'static str, bool, fn(&Grade) -> Vec<u8>);

/// The path of the HTML report for the student. It has its own folder, which can be sent as it is.
pub(super) const STUDENT_PAGE_PATH: &str = "for-students/grade.html";

/// The reports that are made from the grade without its hidden seeds, in the order of writing.
/// Gradescope's comes first, because it must exist even if a timeout kills the grader.
const STUDENT_REPORT_FORMATS: [ReportFormat; 7] = [
    ("results.json", true, gradescope::render),
    (CLASSROOM_JSON, false, classroom::render),
    ("junit.xml", false, junit::render),
    ("results.csv", false, table::render),
    ("results.jsonl", false, lines::render),
    ("summary.md", false, markdown::render),
    ("official.txt", false, official::render),
];

/// Writes all reports of `grade` into the folder `out`, creating it if necessary. Each file is
/// replaced atomically, so it is complete even if this process is killed.
pub(super) fn write_all(grade: &Grade, out: &Path) -> io::Result<()> {
    fs::create_dir_all(out)?;
    for (name, bytes) in render_student_reports(grade) {
        replace(&out.join(name), &bytes)?;
    }
    write_page(grade, page::PageOwner::Submitter, out)?;
    // Write this file last, so that the other reports are complete if it says that grading
    // finished.
    let has_secrets = grade.runs().any(|run| run.hidden);
    let write = if has_secrets { crate::files::replace_with_private_file } else { replace };
    write(&out.join(GRADE_JSON), &to_indented_json(grade))
}

/// Writes the page of a submission.
fn write_page(grade: &Grade, owner: page::PageOwner<'_>, out: &Path) -> io::Result<()> {
    let page = out.join(STUDENT_PAGE_PATH);
    page.parent().map_or(Ok(()), fs::create_dir_all)?;
    replace(&page, &page::render(grade, owner, out))
}

/// Returns a file in `out` that would be overwritten although it is not an earlier report.
pub(super) fn foreign_file_in_the_way(out: &Path, with_fingerprints: bool) -> Option<PathBuf> {
    let is_written = |file: &PathBuf| with_fingerprints || !file.ends_with(FINGERPRINT_REPORT);
    ReportFiles::find(out).foreign.into_iter().find(is_written)
}

/// Renders the reports that students may see, and returns each with its file name.
fn render_student_reports(grade: &Grade) -> Vec<(&'static str, Vec<u8>)> {
    let shown = redact::without_hidden_seeds(grade);
    let public = redact::without_restricted_output(&shown);
    let written =
        |(name, knows, write): ReportFormat| (name, write(if knows { &shown } else { &public }));
    STUDENT_REPORT_FORMATS.into_iter().map(written).collect()
}

/// Serializes a value as indented JSON with a final line break.
fn to_indented_json(value: &impl serde::Serialize) -> Vec<u8> {
    let mut bytes = serde_json::to_vec_pretty(value).expect("all JSON keys are strings");
    bytes.push(b'\n');
    bytes
}
