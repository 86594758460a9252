//! What each target does.

pub(crate) mod lab;
pub(crate) mod project;
pub(crate) mod real_servers;
pub(crate) mod reuse;
pub(crate) mod teaching;
pub(crate) mod word_count;

use course::Lab;
use xtask::labs;

/// Returns the suites of these labs, and the programs that their tests start.
fn suites(labs: impl Iterator<Item = &'static Lab>) -> Vec<&'static str> {
    let mut names = Vec::new();
    for name in labs.flat_map(|lab| [&lab.suite].into_iter().chain(lab.programs)) {
        // The editions share some suites.
        if !names.contains(name) {
            names.push(*name);
        }
    }
    names
}

/// Returns the suites of all labs in this workspace, followed by `more`.
fn all_suites_and(more: &[&'static str]) -> Vec<&'static str> {
    [&suites(labs::present()), more].concat()
}

/// Returns the suites of the labs that can be shown in the browser, followed by `more`.
fn playable_suites_and(more: &[&'static str]) -> Vec<&'static str> {
    [&suites(labs::present().filter(|lab| lab.is_playable())), more].concat()
}
