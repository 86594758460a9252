//! Tests that know how the reference is built. They are behind the feature `inside` of their suites, which is off where another solution is tested.

use std::path::{Path, PathBuf};

use protocol::course::{LABS, lab_with};
pub use xtask::copy::without_white_box_tests as left_out;

/// The feature.
const FEATURE: &str = "inside";

/// The same, and that for clients of the real servers.
pub const FEATURES: [&str; 2] = [FEATURE, "redis"];

/// The manifests of the suites with tests that know this crate of the reference.
pub fn manifests(solution: &str) -> impl Iterator<Item = PathBuf> {
    let suites = lab_with(solution).map_or(&[][..], |lab| lab.known_to);
    let of_suite = |suite: &&str| LABS.iter().find(|lab| lab.suite == *suite);
    suites.iter().filter_map(of_suite).map(|lab| Path::new(lab.suite_folder).join("Cargo.toml"))
}
