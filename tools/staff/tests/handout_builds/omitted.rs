//! Adds placeholders for the crates that a handout omits, so that nothing is compiled twice.
//!
//! Cargo compiles a third-party crate with the union of the features that all crates in the
//! workspace request. Without the omitted crates that union would differ, and tokio and everything
//! that depends on it would be compiled again for every lab. Each placeholder therefore has the
//! third-party dependencies of the omitted crate, and no code.

use std::{collections::BTreeMap, fs, path::Path};

use toml_edit::{Array, DocumentMut, TableLike, Value};

/// The folder of the placeholders in the handout.
const PLACEHOLDERS_FOLDER: &str = "omitted";
/// The tables of a manifest that a placeholder keeps.
const KEPT_MANIFEST_TABLES: [&str; 4] = ["package", "dependencies", "dev-dependencies", "target"];

/// Adds the placeholders to the members of the handout's workspace, and returns their files.
pub(super) fn add_placeholder_crates(
    reference: &Path,
    manifest: &mut DocumentMut,
) -> BTreeMap<String, String> {
    let all = workspace_members(&read_manifest(&reference.join("Cargo.toml")));
    let present = workspace_members(manifest);
    let own: Vec<String> = all
        .iter()
        .map(|member| package_name(&read_manifest(&reference.join(member).join("Cargo.toml"))))
        .collect();
    let mut files = BTreeMap::new();
    for member in all.iter().filter(|member| !present.iter().any(|folder| folder == *member)) {
        let mut placeholder = read_manifest(&reference.join(member).join("Cargo.toml"));
        placeholder.retain(|key, _| KEPT_MANIFEST_TABLES.contains(&key));
        remove_own_crates(placeholder.as_table_mut(), &own);
        let folder = format!("{PLACEHOLDERS_FOLDER}/{}", package_name(&placeholder));
        files.insert(format!("{folder}/Cargo.toml"), placeholder.to_string());
        files.insert(format!("{folder}/src/lib.rs"), "//! A placeholder.\n".into());
        let members =
            manifest["workspace"]["members"].as_array_mut().expect("a workspace has members");
        members.push(folder);
    }
    files
}

/// Removes the workspace's own crates from all lists of dependencies.
fn remove_own_crates(table: &mut dyn TableLike, own: &[String]) {
    for (key, item) in table.iter_mut() {
        let is_list = key.ends_with("dependencies");
        let Some(inner) = item.as_table_like_mut() else { continue };
        if is_list {
            own.iter().for_each(|name| drop(inner.remove(name)));
        } else if key != "package" {
            // Recurse into nested tables such as `[target.'cfg(…)'.dependencies]`.
            remove_own_crates(inner, own);
        }
    }
}

fn read_manifest(path: &Path) -> DocumentMut {
    let text =
        fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    text.parse().unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn workspace_members(manifest: &DocumentMut) -> Vec<String> {
    let members = manifest["workspace"]["members"].as_array();
    members.into_iter().flat_map(Array::iter).filter_map(Value::as_str).map(str::to_owned).collect()
}

/// Returns a crate's name, which may differ from that of its folder.
fn package_name(manifest: &DocumentMut) -> String {
    manifest["package"]["name"].as_str().expect("a crate has a name").to_owned()
}
