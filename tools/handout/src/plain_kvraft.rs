//! Gives a handout of Lab 4 a plain key/value service as its Lab 3, like the one that the course's
//! students have. Unlike our Lab 3, it has no server, clerk or sessions that Lab 4 could reuse.

use std::path::{Path, PathBuf};

use toml_edit::{DocumentMut, InlineTable, Value, value};

use crate::{Error, Files, Lab, Scope, blank, manifest::edit, white_box};

/// The folder of the plain key/value service that replaces our Lab 3.
const SERVICE: &str = "tests/solutions/classic-kvraft";

/// The folder to which our Lab 3 moves in a handout of Lab 4B, where our shard controller still
/// needs its reusable code. The crate is renamed to `LAYERS_NAME`.
const LAYERS: &str = "shardctrler/layers";
const LAYERS_NAME: &str = "controller-layers";

/// Replaces our Lab 3 with the plain key/value service.
pub(crate) fn replace(files: &mut Files, workspace: &Path, scope: &Scope) -> Result<(), Error> {
    if scope.lab() == Lab::SHARDKV {
        keep_layers(files)?;
    }
    blank::replace_solution(files, Lab::KVRAFT, &workspace.join(SERVICE), &[])?;
    white_box::remove(files, Lab::KVRAFT)
}

/// Copies our Lab 3 to the folder `LAYERS`, and makes the shard controller and the tests of Lab 4B
/// depend on that copy.
fn keep_layers(files: &mut Files) -> Result<(), Error> {
    let kvraft = Path::new(Lab::KVRAFT.folder());
    let sources: Vec<(PathBuf, Vec<u8>)> = files
        .iter()
        .filter_map(|(path, bytes)| Some((path.strip_prefix(kvraft).ok()?, bytes)))
        .filter(|(inside, _)| inside.starts_with("src") || *inside == Path::new("Cargo.toml"))
        .map(|(inside, bytes)| (Path::new(LAYERS).join(inside), bytes.clone()))
        .collect();
    files.extend(sources);
    edit(files, &Path::new(LAYERS).join("Cargo.toml"), |manifest| {
        manifest["package"]["name"] = value(LAYERS_NAME);
        ["bin", "test", "bench"].iter().for_each(|key| drop(manifest.remove(key)));
    })?;
    edit(files, Path::new("shardctrler/Cargo.toml"), |manifest| {
        depend_on_layers(manifest, "layers");
    })?;
    let suite = Path::new(Lab::SHARDKV.row().suite_folder).join("Cargo.toml");
    edit(files, &suite, |manifest| depend_on_layers(manifest, &format!("../../../{LAYERS}")))
}

/// Makes a crate depend on the copy of our Lab 3 in `folder`, under its old name `kvraft`.
fn depend_on_layers(manifest: &mut DocumentMut, folder: &str) {
    let before = &manifest["dependencies"]["kvraft"];
    let is_optional = before.get("optional").and_then(toml_edit::Item::as_bool).unwrap_or(false);
    let mut layers = InlineTable::new();
    layers.insert("path", folder.into());
    layers.insert("package", LAYERS_NAME.into());
    layers.insert("optional", is_optional.into());
    manifest["dependencies"]["kvraft"] = value(Value::InlineTable(layers));
}
