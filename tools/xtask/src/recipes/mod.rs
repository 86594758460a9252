//! The implementations of the `make` targets.

pub(crate) mod lab;
pub(crate) mod progress;
pub(crate) mod project;
pub(crate) mod real_servers;
pub(crate) mod reuse;
pub(crate) mod teaching;
pub(crate) mod word_count;

use course::Lab;
use xtask::labs;

/// Returns the suites of these labs, and the programs that their tests start.
fn suite_programs(labs: impl Iterator<Item = &'static Lab>) -> Vec<&'static str> {
    let mut names = Vec::new();
    for name in labs.flat_map(|lab| [&lab.suite].into_iter().chain(lab.programs)) {
        // Skip duplicates, because labs of different editions can use the same suite.
        if !names.contains(name) {
            names.push(*name);
        }
    }
    names
}

/// Returns the names of the suite programs of all labs in this workspace, followed by the program
/// names in `more`.
fn all_suite_and_extra_programs(more: &[&'static str]) -> Vec<&'static str> {
    [&suite_programs(labs::in_current_workspace()), more].concat()
}

/// Returns the names of the suite programs of the labs that can be shown in the browser, followed
/// by the program names in `more`.
fn playable_suite_and_extra_programs(more: &[&'static str]) -> Vec<&'static str> {
    [&suite_programs(labs::in_current_workspace().filter(|lab| lab.is_playable())), more].concat()
}
