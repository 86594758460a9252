//! Removes the real servers from a handout: their code, programs, features and third-party crates.

use std::path::{Path, PathBuf};

use toml_edit::{Array, DocumentMut, Item, TableLike, Value};

use super::{Refusal, configured, workspace::Files};

/// The features of the lab crates and the framework that only real servers use.
const FEATURES: [&str; 8] =
    ["disk", "faults", "programs", "programs-tests", "read-index", "server", "servers", "tcp"];

/// Removes everything that only real servers use.
pub(super) fn leave_out(files: &mut Files) -> Result<(), Refusal> {
    // Keep Lab 1's `server` folder, because real processes are part of that lab. Match at any
    // depth, because alternative solutions have links to such folders.
    files.retain(|path, _| {
        path.starts_with("mapreduce") || path.iter().all(|folder| folder != "server")
    });
    let manifests = files.keys().filter(|path| path.ends_with("Cargo.toml")).cloned();
    for manifest in manifests.collect::<Vec<_>>() {
        let broken = |problem: String| Refusal::Broken(manifest.clone(), problem);
        let text = String::from_utf8_lossy(&files[&manifest]).into_owned();
        let mut document: DocumentMut =
            text.parse().map_err(|error: toml_edit::TomlError| broken(error.to_string()))?;
        if !document.get("features").and_then(Item::as_table_like).is_some_and(has_ours) {
            continue;
        }
        let folder = manifest.parent().unwrap_or(Path::new("")).to_owned();
        for program in without_programs(&mut document) {
            let program = folder.join(program);
            // A program may have a folder of its own.
            let own = if program.ends_with("main.rs") { program.parent() } else { None };
            let own = own.unwrap_or(&program).to_owned();
            files.retain(|path, _| !path.starts_with(&own));
        }
        files.retain(|path, _| !path.starts_with(folder.join("server")));
        without_needless(&mut document);
        files.insert(manifest.clone(), document.to_string().into());
        configured::leave_out(files, &folder, &FEATURES)?;
    }
    Ok(())
}

fn has_ours(features: &dyn TableLike) -> bool {
    FEATURES.iter().any(|feature| features.contains_key(feature))
}

/// Removes the programs and tests that need one of the features, and returns their files.
fn without_programs(document: &mut DocumentMut) -> Vec<PathBuf> {
    let mut gone = Vec::new();
    for (kind, place) in [("bin", "src/bin"), ("test", "tests"), ("bench", "benches")] {
        let Some(programs) = document.get_mut(kind).and_then(Item::as_array_of_tables_mut) else {
            continue;
        };
        programs.retain(|program| {
            let required = program.get("required-features").and_then(Item::as_array);
            let is_gone = required.is_some_and(|required| required.iter().any(is_ours));
            if is_gone {
                let text = |key: &str| program.get(key).and_then(Item::as_str).unwrap_or_default();
                let name = text("name");
                let places = [format!("{place}/{name}.rs"), format!("{place}/{name}/main.rs")];
                gone.extend(
                    program.get("path").map_or(places.to_vec(), |_| vec![text("path").into()]),
                );
            }
            !is_gone
        });
    }
    gone.into_iter().map(PathBuf::from).collect()
}

fn is_ours(feature: &Value) -> bool {
    feature.as_str().is_some_and(|feature| FEATURES.contains(&feature))
}

/// Removes the features, and the dependencies that no remaining feature needs.
fn without_needless(document: &mut DocumentMut) {
    let Some(features) = document["features"].as_table_like_mut() else { return };
    let mut needless: Vec<String> = Vec::new();
    for feature in FEATURES {
        let asked =
            features.remove(feature).and_then(|item| item.as_array().cloned()).unwrap_or_default();
        let asked =
            asked.iter().filter_map(Value::as_str).filter_map(|asked| asked.strip_prefix("dep:"));
        needless.extend(asked.map(str::to_owned));
    }
    for (_, asked) in features.iter_mut() {
        let Some(asked) = asked.as_array_mut() else { continue };
        asked.retain(|feature| !is_ours(feature));
        needless.retain(|name| !asks_for(asked, name));
    }
    if features.get("default").and_then(Item::as_array).is_some_and(Array::is_empty) {
        features.remove("default");
    }
    if features.is_empty() {
        document.remove("features");
    }
    if let Some(dependencies) = document["dependencies"].as_table_like_mut() {
        needless.iter().for_each(|name| drop(dependencies.remove(name)));
    }
}

fn asks_for(feature: &Array, dependency: &str) -> bool {
    feature.iter().any(|asked| asked.as_str() == Some(&format!("dep:{dependency}")))
}
