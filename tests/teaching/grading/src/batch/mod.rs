//! `lab grade-all`: a folder of submissions, one process of `lab grade` for each.
//!
//! | file | job |
//! | --- | --- |
//! | `options` | checks the command line, and finds the submissions |
//! | `merge` | takes over what other machines have graded |
//! | `fingerprint` | whether a submission is the one that was graded |
//! | `workers`, `slot`, `one` | several submissions at a time, each in a build folder and a process of its own |
//! | `class` | the students, their late days and corrections |
//! | `row`, `columns`, `table` | a submission's figures, the columns of all tables, and their formats |
//! | `results`, `page` | write `summary.csv`, `grades.xlsx`, `grades.csv` and `index.html` |
//! | `outliers`, `copies` | submissions that a person should look at |
//!
//! What has been graded is known by its files alone. So a batch may be ended at any time, by anything, and called again.

mod class;
mod columns;
mod copies;
mod fingerprint;
mod merge;
mod one;
mod options;
mod outliers;
mod page;
mod results;
mod row;
mod slot;
mod table;
#[cfg(test)]
mod tests;
mod workers;

use std::{ffi::OsString, io, path::PathBuf};

pub(super) use class::Standing;
pub use class::{ACCEPT_HELP, AcceptOptions, accept};
pub use options::{HELP, Options};

use crate::{CACHE, confine::own_program, refuse, runtime};

/// Grades whatever is not graded yet, and returns the exit code.
///
/// # Errors
/// If standard output is closed, or a file cannot be written.
pub fn grade_all(options: &Options) -> io::Result<u8> {
    let command = [own_program()?.into_os_string(), OsString::from("grade")];
    // Staff grade the reference first, to try their policy.
    grade_all_with(options, &command, handout::find().map(|workspace| workspace.join(CACHE)))
}

/// The same by another command than `lab grade`. What an `earlier` call of that has built in its cache is taken over.
fn grade_all_with(options: &Options, command: &[OsString], earlier: Option<PathBuf>) -> io::Result<u8> {
    options::Batch::new(options).map_or_else(refuse, |batch| {
        merge::merge(&batch, &options.merge)?;
        runtime()?.block_on(workers::run(&batch, command, earlier))
    })
}
