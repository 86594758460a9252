//! White-box tests, which depend on the reference solution's internals. They require their suite's
//! feature `inside`, which is turned off when a solution with another design is tested.

use std::path::{Path, PathBuf};

use course::lab_of_crate;
use xtask::copy::without_white_box_tests;

use crate::{Error, Files, Lab, features};

/// The feature that enables a suite's white-box tests.
const WHITE_BOX_FEATURE: &str = "inside";

/// Turns off the white-box tests of `lab`'s solution in the manifest of every suite that has some.
pub fn disable(files: &mut Files, lab: Lab) {
    for suite in lab.course_table_entry().known_to.iter().filter_map(|suite| lab_of_crate(suite)) {
        disable_in_suite(files, Path::new(suite.suite_folder));
    }
}

/// Returns whether the suite with this crate name has white-box tests that are turned off.
pub fn are_disabled(files: &Files, suite: &str) -> bool {
    let path = lab_of_crate(suite).map(|lab| Path::new(lab.suite_folder).join("Cargo.toml"));
    let manifest = path.and_then(|path| files.get(&path)).map(|it| String::from_utf8_lossy(it));
    manifest.is_some_and(|it| it.contains("\ninside = ") && without_white_box_tests(&it) == it)
}

fn disable_in_suite(files: &mut Files, suite: &Path) {
    if let Some(manifest) = files.get_mut(&suite.join("Cargo.toml")) {
        *manifest = without_white_box_tests(&String::from_utf8_lossy(manifest)).into();
    }
}

/// Removes the code of the white-box tests from the suite of `lab`.
pub(crate) fn remove(files: &mut Files, lab: Lab) -> Result<(), Error> {
    let suite = Path::new(lab.course_table_entry().suite_folder);
    disable_in_suite(files, suite);
    features::remove_feature_gated_code(files, suite, &[WHITE_BOX_FEATURE])
}

/// Returns the source files that every solution from a guided handout of `lab` has. These are the
/// files in the reference's `src`, except for unit tests.
///
/// # Errors
/// Fails if one of the lab's files in `workspace` is invalid.
pub fn guided_handout_source_files(workspace: &Files, lab: Lab) -> Result<Vec<PathBuf>, Error> {
    let folder = Path::new(lab.folder());
    let mut files = workspace.clone();
    files.retain(|path, _| path.starts_with(folder.join("src")));
    features::remove_feature_gated_code(&mut files, folder, &[features::TEST_PSEUDO_FEATURE])?;
    Ok(files.into_keys().collect())
}
