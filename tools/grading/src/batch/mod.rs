//! `lab grade-all`: grades a folder of submissions, with one `lab grade` process for each.
//!
//! | file | job |
//! | --- | --- |
//! | `options` | checks the command line, and finds the submissions |
//! | `platform` | parses the names and the lateness of submissions on learning platforms |
//! | `out_folder` | the names of the output files, the locks, and which files are ours |
//! | `outdated`, `edits` | move outdated results and edited files to `OUT/outdated` |
//! | `merge` | copies the results from other machines |
//! | `fingerprint` | detects whether a submission has changed since it was graded |
//! | `workers`, `slot`, `child` | grade in parallel, each in its own build folder and process |
//! | `class` | the students, their late days and corrections |
//! | `questions` | the doubts that staff must settle, and the steps that close them |
//! | `row`, `columns`, `table` | a submission's figures, the tables' columns, and their formats |
//! | `results`, `page` | write `summary.csv`, `grades.xlsx`, `grades.csv` and `index.html` |
//! | `student_pages` | writes each student's page, with the final points |
//! | `outliers`, `copies` | submissions that a person should look at |
//!
//! Progress is recorded only in the output files, so a batch can be stopped at any time and in any
//! way, and then resumed.

mod child;
mod class;
mod columns;
mod copies;
mod edits;
mod fingerprint;
mod merge;
mod options;
mod out_folder;
mod outdated;
mod outliers;
mod page;
mod platform;
mod questions;
mod results;
mod row;
mod slot;
mod student_pages;
mod table;
#[cfg(test)]
mod tests;
mod workers;

use std::{ffi::OsString, io, path::PathBuf};

pub use class::{ACCEPT_HELP, AcceptOptions, record_decision};
use handout::Lab;
pub use options::{HELP, Options};

use crate::{
    DEFAULT_BUILD_CACHE, all_test_cases, create_runtime, report_usage_error,
    sandbox::current_executable,
};

/// Grades every submission that is not graded yet, and returns the exit code.
///
/// # Errors
/// If standard output is closed, or a file cannot be written.
pub fn grade_all(options: &Options) -> io::Result<u8> {
    let workspace = handout::find_workspace_root();
    // The policy is checked against the tests of all suites.
    if let Some(Err(error)) = workspace.as_ref().map(|root| all_test_cases(root, &Lab::ALL)) {
        return report_usage_error(error);
    }
    let command = [current_executable()?.into_os_string(), OsString::from("grade")];
    // Staff usually try their policy by grading the reference solution first, so the workspace's
    // cache may contain a build that can be reused.
    grade_all_with_command(
        options,
        &command,
        workspace.map(|workspace| workspace.join(DEFAULT_BUILD_CACHE)),
    )
}

/// Like `grade_all`, but runs `command` in place of `lab grade`. Reuses the build in the `earlier`
/// cache, if there is one.
fn grade_all_with_command(
    options: &Options,
    command: &[OsString],
    earlier: Option<PathBuf>,
) -> io::Result<u8> {
    options::Batch::new(options).map_or_else(report_usage_error, |batch| {
        outdated::move_outdated_results(&batch, !options.merge.is_empty())?;
        merge::merge(&batch, &options.merge)?;
        create_runtime()?.block_on(workers::grade_remaining_submissions(&batch, command, earlier))
    })
}
