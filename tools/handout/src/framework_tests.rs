//! Removes the framework's own tests and benchmarks from the handout of a whole course.
//!
//! The handout of one lab keeps them. Its crates then stay equal to the reference's, so each new
//! handout can reuse what the reference has compiled.

use std::path::Path;

use crate::{
    Error, Files, HandoutScope, Lab,
    features::{TEST_PSEUDO_FEATURE, remove_feature_gated_code},
    manifest,
};

/// The file with which `cargo test` and editors run a suite's official tests.
const OFFICIAL_TESTS_FILE: &str = "tests/official.rs";

/// Removes the tests and benchmarks of all crates except the labs.
pub(crate) fn remove(files: &mut Files, scope: &HandoutScope) -> Result<(), Error> {
    let is_framework = |folder: &&str| Lab::ALL.iter().all(|lab| lab.folder() != *folder);
    for folder in scope.folders().into_iter().filter(is_framework).map(Path::new) {
        let [tests, benches, examples, manifest] =
            ["tests", "benches", "examples", "Cargo.toml"].map(|name| folder.join(name));
        if !files.contains_key(&manifest) {
            continue;
        }
        files.retain(|path, _| {
            !path.starts_with(&tests) && !path.starts_with(&benches)
                || path.ends_with(OFFICIAL_TESTS_FILE)
        });
        remove_feature_gated_code(files, &folder.join("src"), &[TEST_PSEUDO_FEATURE])?;
        let remaining = files
            .iter()
            .filter(|(path, _)| path.starts_with(&tests) || path.starts_with(&examples));
        let remaining: String =
            remaining.map(|(_, bytes)| String::from_utf8_lossy(bytes)).collect();
        manifest::edit(files, &manifest, |manifest| {
            manifest.remove("test");
            manifest.remove("bench");
            let Some(crates) = manifest.get_mut("dev-dependencies") else { return };
            let Some(crates) = crates.as_table_mut() else { return };
            crates.retain(|name, _| remaining.contains(&format!("{}::", name.replace('-', "_"))));
            if crates.is_empty() {
                manifest.remove("dev-dependencies");
            }
        })?;
    }
    Ok(())
}
