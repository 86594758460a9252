//! Removes the real servers, which run the solutions on a real network and disk, from a handout:
//! their code, programs, features and third-party crates.
//!
//! The framework keeps its sources and features, which stay turned off. A handout can then reuse the
//! crates that the reference has compiled.

use std::path::{Path, PathBuf};

use toml_edit::{Array, DocumentMut, Item, TableLike, Value};

use crate::{Error, Files, features, manifest, workspace::is_shared_with_reference};

/// The features of the lab crates and the framework that only real servers use.
const REAL_SERVER_FEATURES: [&str; 7] =
    ["disk", "faults", "programs", "read-index", "server", "servers", "tcp"];

/// Removes everything that only real servers use. Code is recognised by its feature gate, wherever
/// its file is.
pub(crate) fn remove(files: &mut Files) -> Result<(), Error> {
    let manifests = files.keys().filter(|path| path.ends_with("Cargo.toml")).cloned();
    for path in manifests.collect::<Vec<_>>() {
        let mut manifest = manifest::parse(files, &path)?;
        let features = manifest.get("features").and_then(Item::as_table_like);
        if !features.is_some_and(has_server_feature) {
            continue;
        }
        let folder = path.parent().unwrap_or(Path::new("")).to_owned();
        for target in remove_targets(&mut manifest) {
            let target = folder.join(target);
            // A program may have a folder of its own.
            let own_folder = target.parent().filter(|_| target.ends_with("main.rs"));
            files.retain(|path, _| !path.starts_with(own_folder.unwrap_or(&target)));
        }
        if !is_shared_with_reference(&folder) {
            remove_features(&mut manifest);
            remove_real_servers(files, &folder)?;
        }
        files.insert(path, manifest.to_string().into());
    }
    Ok(())
}

/// Removes the code of the real servers from the Rust files below `folder`.
///
/// # Errors
/// Fails if one of the files is not valid Rust.
pub fn remove_real_servers(files: &mut Files, folder: &Path) -> Result<(), Error> {
    features::remove_feature_gated_code(files, folder, &REAL_SERVER_FEATURES)
}

fn has_server_feature(features: &dyn TableLike) -> bool {
    REAL_SERVER_FEATURES.iter().any(|feature| features.contains_key(feature))
}

/// Removes the programs, tests, benchmarks and examples that need one of the features, and returns
/// their files.
fn remove_targets(document: &mut DocumentMut) -> Vec<PathBuf> {
    let mut removed = Vec::new();
    for (kind, folder) in
        [("bin", "src/bin"), ("test", "tests"), ("bench", "benches"), ("example", "examples")]
    {
        let Some(programs) = document.get_mut(kind).and_then(Item::as_array_of_tables_mut) else {
            continue;
        };
        programs.retain(|program| {
            let required = program.get("required-features").and_then(Item::as_array);
            let is_removed =
                required.is_some_and(|required| required.iter().any(is_server_feature));
            if is_removed {
                let text = |key: &str| program.get(key).and_then(Item::as_str).unwrap_or_default();
                let name = text("name");
                let defaults = [format!("{folder}/{name}.rs"), format!("{folder}/{name}/main.rs")];
                removed.extend(
                    program.get("path").map_or(defaults.to_vec(), |_| vec![text("path").into()]),
                );
            }
            !is_removed
        });
    }
    removed.into_iter().map(PathBuf::from).collect()
}

fn is_server_feature(feature: &Value) -> bool {
    feature.as_str().is_some_and(|feature| REAL_SERVER_FEATURES.contains(&feature))
}

/// Removes the features, and the dependencies that no remaining feature needs.
fn remove_features(document: &mut DocumentMut) {
    let Some(features) = document["features"].as_table_like_mut() else { return };
    let mut unused: Vec<String> = Vec::new();
    for feature in REAL_SERVER_FEATURES {
        let enabled =
            features.remove(feature).and_then(|item| item.as_array().cloned()).unwrap_or_default();
        let enabled = enabled
            .iter()
            .filter_map(Value::as_str)
            .filter_map(|enabled| enabled.strip_prefix("dep:"));
        unused.extend(enabled.map(str::to_owned));
    }
    for (_, enabled) in features.iter_mut() {
        let Some(enabled) = enabled.as_array_mut() else { continue };
        enabled.retain(|feature| !is_server_feature(feature));
        unused.retain(|name| !is_dependency_enabled_by(enabled, name));
    }
    if features.get("default").and_then(Item::as_array).is_some_and(Array::is_empty) {
        features.remove("default");
    }
    if features.is_empty() {
        document.remove("features");
    }
    if let Some(dependencies) = document["dependencies"].as_table_like_mut() {
        unused.iter().for_each(|name| drop(dependencies.remove(name)));
    }
}

/// Returns whether a Cargo feature's list turns on the optional `dependency`.
fn is_dependency_enabled_by(feature: &Array, dependency: &str) -> bool {
    feature.iter().any(|enabled| enabled.as_str() == Some(&format!("dep:{dependency}")))
}
