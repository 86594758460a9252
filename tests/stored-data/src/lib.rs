//! Tests that the interfaces of earlier releases keep working, as `docs/src/compatibility.md`
//! promises. These tests use the interfaces exactly as they were released. If you have to change
//! such a use, you are breaking other people's programs, so add a new function and deprecate the
//! old one instead.
//!
//! | file | protects |
//! | --- | --- |
//! | `tests/interfaces` | programs written against our crates |
//! | `tests/harnesses` | tests written with the harnesses of the suites |
//! | `tests/manifests.rs` | solutions written from a blank handout |
//! | `tests/commands.rs`, `data/commands.txt` | scripts that call `make`, `lab` and `cargo package` |
//!
//! `torture/tests/programs/released_data.rs` opens the data directories of earlier releases, and
//! `make check-handout` compiles their solutions. Both take the list of [`releases`] from here.

/// A released commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Release {
    /// The abbreviated hash of the commit.
    pub commit: &'static str,
    /// The version of the data directories that its servers write.
    pub data_format: u32,
}

impl Release {
    /// Returns whether this is the release `commit` or a later one.
    ///
    /// # Panics
    /// Panics if `commit` is not a release.
    pub fn is_at_least(self, commit: &str) -> bool {
        let position = |commit: &str| {
            releases().position(|release| release.commit == commit).expect("it is a release")
        };
        position(self.commit) >= position(commit)
    }
}

/// Returns the releases in `releases.txt`, oldest first.
pub fn releases() -> impl Iterator<Item = Release> {
    include_str!("../releases.txt").lines().filter(|line| !line.starts_with('#')).map(|line| {
        let (commit, format) = line.split_once(' ').expect("a line has two columns");
        Release { commit, data_format: format.parse().expect("a format is a number") }
    })
}
