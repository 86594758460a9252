//! The crates that a handout lacks, as far as cargo must know of them.
//!
//! Cargo compiles a crate from outside once for every set of features, and that set is what all crates of a workspace ask for together. Without those
//! that stay out it would be another one, and tokio and all above it would be compiled once more for every lab. So each of them has a manifest here,
//! with its dependencies from outside, and no code.

use std::{collections::BTreeMap, fs, path::Path};

use toml_edit::{Array, DocumentMut, TableLike, Value};

/// Where they stand in the handout.
const FOLDER: &str = "absent";
/// What is left of a manifest.
const KEPT: [&str; 4] = ["package", "dependencies", "dev-dependencies", "target"];

/// Adds them to the members of the handout's workspace. Returns their files.
pub(super) fn add(reference: &Path, manifest: &mut DocumentMut) -> BTreeMap<String, String> {
    let all = members(&read(&reference.join("Cargo.toml")));
    let there = members(manifest);
    let own: Vec<String> =
        all.iter().map(|member| name(&read(&reference.join(member).join("Cargo.toml")))).collect();
    let mut files = BTreeMap::new();
    for member in all.iter().filter(|member| !there.iter().any(|folder| folder == *member)) {
        let mut absent = read(&reference.join(member).join("Cargo.toml"));
        absent.retain(|key, _| KEPT.contains(&key));
        without(absent.as_table_mut(), &own);
        let folder = format!("{FOLDER}/{}", name(&absent));
        files.insert(format!("{folder}/Cargo.toml"), absent.to_string());
        files.insert(format!("{folder}/src/lib.rs"), "//! Stays out.\n".into());
        let members =
            manifest["workspace"]["members"].as_array_mut().expect("a workspace has members");
        members.push(folder);
    }
    files
}

/// Takes the workspace's own crates out of all lists of dependencies.
fn without(table: &mut dyn TableLike, own: &[String]) {
    for (key, item) in table.iter_mut() {
        let is_list = key.ends_with("dependencies");
        let Some(inner) = item.as_table_like_mut() else { continue };
        if is_list {
            own.iter().for_each(|name| drop(inner.remove(name)));
        } else if key != "package" {
            // `[target.'cfg(…)'.dependencies]`
            without(inner, own);
        }
    }
}

fn read(path: &Path) -> DocumentMut {
    let text =
        fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    text.parse().unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn members(manifest: &DocumentMut) -> Vec<String> {
    let members = manifest["workspace"]["members"].as_array();
    members.into_iter().flat_map(Array::iter).filter_map(Value::as_str).map(str::to_owned).collect()
}

/// What a crate is called; its folder may have another name.
fn name(manifest: &DocumentMut) -> String {
    manifest["package"]["name"].as_str().expect("a crate has a name").to_owned()
}
