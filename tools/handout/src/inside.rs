//! White-box tests, which depend on the reference's internals. They require their suite's feature
//! `inside`, which is off when another solution is tested.

use std::path::{Path, PathBuf};

use protocol::course::{LABS, lab_with};
pub use xtask::copy::without_white_box_tests as left_out;

/// The feature that enables white-box tests.
const FEATURE: &str = "inside";

/// The white-box feature, and the feature for clients of the real servers.
pub const FEATURES: [&str; 2] = [FEATURE, "redis"];

/// Returns the manifests of the suites that have white-box tests of this reference crate.
pub fn manifests(solution: &str) -> impl Iterator<Item = PathBuf> {
    let suites = lab_with(solution).map_or(&[][..], |lab| lab.known_to);
    let of_suite = |suite: &&str| LABS.iter().find(|lab| lab.suite == *suite);
    suites.iter().filter_map(of_suite).map(|lab| Path::new(lab.suite_folder).join("Cargo.toml"))
}
