//! Removes the framework's own tests and benchmarks from the handout of a whole course, and from
//! any handout that withholds guidance.
//!
//! The unit tests stay in the crates that a handout can reuse from the reference, because those must
//! have the same sources. They are removed only with the guidance, which they quote.

use std::path::Path;

use crate::{
    Error, Files, HandoutScope, Lab,
    features::{TEST_PSEUDO_FEATURE, remove_feature_gated_code},
    manifest, official_tests,
    workspace::is_shared_with_reference,
};

/// Removes the tests and benchmarks of all crates except the labs.
pub(crate) fn remove(files: &mut Files, scope: &HandoutScope) -> Result<(), Error> {
    let is_framework = |folder: &&str| Lab::ALL.iter().all(|lab| lab.folder() != *folder);
    for folder in scope.folders().into_iter().filter(is_framework).map(Path::new) {
        let [src, tests, benches, examples, manifest] =
            ["src", "tests", "benches", "examples", "Cargo.toml"].map(|name| folder.join(name));
        if !files.contains_key(&manifest) {
            continue;
        }
        files.retain(|path, _| {
            !path.starts_with(&tests) && !path.starts_with(&benches)
                || path.ends_with(official_tests::FILE)
        });
        let keeps_unit_tests = is_shared_with_reference(folder) && scope.has_full_guidance();
        if !keeps_unit_tests {
            remove_feature_gated_code(files, &src, &[TEST_PSEUDO_FEATURE])?;
        }
        let remaining = files.iter().filter(|(path, _)| {
            path.starts_with(&tests)
                || path.starts_with(&examples)
                || keeps_unit_tests && path.starts_with(&src)
        });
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
