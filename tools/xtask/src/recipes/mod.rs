//! What each target does.

pub(crate) mod lab;
pub(crate) mod project;
pub(crate) mod real_servers;
pub(crate) mod reuse;
pub(crate) mod teaching;
pub(crate) mod word_count;

use xtask::labs::{self, Lab};

/// The program with the tests that students and staff add themselves.
const OWN_SUITE: &str = "own-suite";

/// Returns the suites of these labs, and the programs that their tests start.
fn suites(labs: impl Iterator<Item = &'static Lab>) -> Vec<&'static str> {
    labs.flat_map(|lab| lab.programs).copied().collect()
}

/// Returns the suites of all labs in this workspace, followed by `more`.
fn all_suites_and(more: &[&'static str]) -> Vec<&'static str> {
    [&suites(labs::present()), more].concat()
}
