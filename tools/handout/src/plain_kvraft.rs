//! Gives a handout of Lab 4 a plain key/value service as its Lab 3, like the one that the course's
//! students have. Unlike our Lab 3, it has no server, clerk or sessions that Lab 4 could reuse.

use std::path::{Path, PathBuf};

use toml_edit::{DocumentMut, InlineTable, Value, value};

use crate::{Error, Files, HandoutScope, Lab, blank, manifest::edit, white_box};

/// The folder of the plain key/value service that replaces our Lab 3.
const PLAIN_KVRAFT_FOLDER: &str = "tests/solutions/classic-kvraft";

/// The folder to which our Lab 3 moves in a handout of Lab 4B, where our shard controller still
/// needs its reusable code. The crate is renamed to `KVRAFT_COPY_CRATE_NAME`.
const KVRAFT_COPY_FOLDER: &str = "shardctrler/layers";
const KVRAFT_COPY_CRATE_NAME: &str = "controller-layers";

/// Replaces our Lab 3 with the plain key/value service.
pub(crate) fn replace_with_plain_kvraft(
    files: &mut Files,
    workspace: &Path,
    scope: &HandoutScope,
) -> Result<(), Error> {
    if scope.lab() == Lab::SHARDKV {
        copy_reference_kvraft(files)?;
    }
    blank::replace_solution(files, Lab::KVRAFT, &workspace.join(PLAIN_KVRAFT_FOLDER), &[])?;
    white_box::remove(files, Lab::KVRAFT)
}

/// Copies our Lab 3 to the folder `KVRAFT_COPY_FOLDER`, and makes the shard controller and the
/// tests of Lab 4B depend on that copy.
fn copy_reference_kvraft(files: &mut Files) -> Result<(), Error> {
    let kvraft = Path::new(Lab::KVRAFT.folder());
    let sources: Vec<(PathBuf, Vec<u8>)> = files
        .iter()
        .filter_map(|(path, bytes)| Some((path.strip_prefix(kvraft).ok()?, bytes)))
        .filter(|(inside, _)| inside.starts_with("src") || *inside == Path::new("Cargo.toml"))
        .map(|(inside, bytes)| (Path::new(KVRAFT_COPY_FOLDER).join(inside), bytes.clone()))
        .collect();
    files.extend(sources);
    edit(files, &Path::new(KVRAFT_COPY_FOLDER).join("Cargo.toml"), |manifest| {
        manifest["package"]["name"] = value(KVRAFT_COPY_CRATE_NAME);
        ["bin", "test", "bench"].iter().for_each(|key| drop(manifest.remove(key)));
    })?;
    edit(files, Path::new("shardctrler/Cargo.toml"), |manifest| {
        depend_on_kvraft_copy(manifest, "layers");
    })?;
    let suite = Path::new(Lab::SHARDKV.course_table_entry().suite_folder).join("Cargo.toml");
    edit(files, &suite, |manifest| {
        depend_on_kvraft_copy(manifest, &format!("../../../{KVRAFT_COPY_FOLDER}"));
    })
}

/// Makes a crate depend on the copy of our Lab 3 in `folder`, under its old name `kvraft`.
fn depend_on_kvraft_copy(manifest: &mut DocumentMut, folder: &str) {
    let before = &manifest["dependencies"]["kvraft"];
    let is_optional = before.get("optional").and_then(toml_edit::Item::as_bool).unwrap_or(false);
    let mut layers = InlineTable::new();
    layers.insert("path", folder.into());
    layers.insert("package", KVRAFT_COPY_CRATE_NAME.into());
    layers.insert("optional", is_optional.into());
    manifest["dependencies"]["kvraft"] = value(Value::InlineTable(layers));
}
