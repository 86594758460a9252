//! Bases Lab 4 on a Lab 3 without reusable layers: a plain key/value service, like the one that the
//! course's students have.

use std::path::{Path, PathBuf};

use toml_edit::{DocumentMut, InlineTable, Value, value};

use super::{
    Refusal, blank,
    scope::{Lab, Scope},
    workspace::Files,
};

/// The folder of that key/value service.
const SERVICE: &str = "tests/solutions/classic-kvraft";

/// In Lab 4B our controller still needs the layers that it is built on. They move to this folder,
/// under the crate name below.
const LAYERS: &str = "shardctrler/layers";
const LAYERS_NAME: &str = "controller-layers";

/// Replaces our Lab 3 with the plain key/value service.
pub(super) fn replace(files: &mut Files, workspace: &Path, scope: &Scope) -> Result<(), Refusal> {
    if scope.lab() == Lab::FourB {
        keep_layers(files)?;
    }
    blank::put(files, Lab::Three, &workspace.join(SERVICE), &[])?;
    blank::leave_out_inside(files, Path::new(Lab::Three.course().suite_folder))
}

fn keep_layers(files: &mut Files) -> Result<(), Refusal> {
    let kvraft = Path::new(Lab::Three.folder());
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
    edit(files, Path::new("shardctrler/Cargo.toml"), |manifest| depend(manifest, "layers"))?;
    let suite = Path::new(Lab::FourB.course().suite_folder).join("Cargo.toml");
    edit(files, &suite, |manifest| depend(manifest, &format!("../../../{LAYERS}")))
}

/// Makes a crate depend on the layers in this folder, under their old name `kvraft`.
fn depend(manifest: &mut DocumentMut, folder: &str) {
    let before = &manifest["dependencies"]["kvraft"];
    let is_optional = before.get("optional").and_then(toml_edit::Item::as_bool).unwrap_or(false);
    let mut layers = InlineTable::new();
    layers.insert("path", folder.into());
    layers.insert("package", LAYERS_NAME.into());
    layers.insert("optional", is_optional.into());
    manifest["dependencies"]["kvraft"] = value(Value::InlineTable(layers));
}

fn edit(
    files: &mut Files,
    path: &Path,
    change: impl FnOnce(&mut DocumentMut),
) -> Result<(), Refusal> {
    let broken = |problem: String| Refusal::Broken(path.to_owned(), problem);
    let text = files.get(path).map(|bytes| String::from_utf8_lossy(bytes).into_owned());
    let text = text.ok_or_else(|| broken("is missing".into()))?;
    let mut manifest: DocumentMut =
        text.parse().map_err(|error: toml_edit::TomlError| broken(error.to_string()))?;
    change(&mut manifest);
    files.insert(path.to_owned(), manifest.to_string().into());
    Ok(())
}
