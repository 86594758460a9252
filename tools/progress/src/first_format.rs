//! Reads the results of format 1, which count as results with earlier code.
//!
//! That format identifies a test only by its position, so its files cannot become records. They
//! stay in place, and stand in for the tests that have no record yet.

use std::{fs, path::Path};

use course::Step;
use milestones::Milestone;

use crate::folder;

/// What the files of format 1 say about a step.
#[derive(Debug)]
pub(crate) struct FirstFormat {
    /// Whether one of the official tests has a result.
    pub(crate) has_run: bool,
    /// Whether every official test had passed.
    pub(crate) had_passed: bool,
}

impl FirstFormat {
    pub(crate) fn read(root: &Path, step: &Step) -> Self {
        let entries = fs::read_dir(folder::of_step(root, step)).into_iter().flatten().flatten();
        let tests = entries.filter(|it| it.file_name().to_string_lossy().parse::<usize>().is_ok());
        let results: Vec<_> = tests.filter_map(|it| read_result(&it.path())).collect();
        let is_pass = |&(total, passed): &(usize, bool)| passed && total <= results.len();
        Self {
            has_run: !results.is_empty(),
            had_passed: !results.is_empty() && results.iter().all(is_pass),
        }
    }
}

/// Returns the text of a milestone's last check, which begins like that of the present format.
pub(crate) fn read_attempt(root: &Path, step: &Step, milestone: &Milestone) -> Option<String> {
    let name = format!("milestone-{}", milestone.section);
    fs::read_to_string(folder::of_step(root, step).join(name)).ok()
}

/// Parses `CODE POSITION TOTAL PASSED REPLAY`, and returns the total and whether the test passed.
fn read_result(file: &Path) -> Option<(usize, bool)> {
    let text = fs::read_to_string(file).ok()?;
    let mut fields = text.split(' ').skip(2);
    Some((fields.next()?.parse().ok()?, fields.next()?.parse().ok()?))
}
