//! Removes the omitted crates from Cargo's manifests and lock file.

use std::{path::Path, process::Stdio};

use clap::ValueEnum;
use course::Edition;
use toml_edit::{
    Array, Decor, DocumentMut, InlineTable, Item, Key, Table, TableLike, TomlError, Value, value,
};

use crate::{Error, Files, HandoutScope, HandoutStyle, KvraftKind, Lab};

/// The tables of the workspace's manifest from which `cargo remove` deletes entries.
const PRUNED_TABLES: [&[&str]; 2] =
    [&["workspace", "dependencies"], &["profile", "dev", "package"]];

/// The lints that functions without their bodies set off. Their group, `unused`, must stay on, because
/// it also warns of real mistakes, such as a future that is never awaited.
const LINTS_OF_GUIDED_LAB: [&str; 3] = ["dead_code", "unused_imports", "unused_mut"];
/// The lints that an empty implementation sets off.
const LINTS_OF_BLANK_LAB: [&str; 1] = ["dead_code"];

/// Parses one of the files as TOML.
pub(crate) fn parse(files: &Files, path: &Path) -> Result<DocumentMut, Error> {
    let invalid = |problem: String| Error::Invalid(path.to_owned(), problem);
    let bytes = files.get(path).ok_or_else(|| invalid("the file is missing".into()))?;
    String::from_utf8_lossy(bytes).parse().map_err(|error: TomlError| invalid(error.to_string()))
}

/// Edits one of the files as TOML, keeping its comments and layout.
pub(crate) fn edit(
    files: &mut Files,
    path: &Path,
    change: impl FnOnce(&mut DocumentMut),
) -> Result<(), Error> {
    let mut document = parse(files, path)?;
    change(&mut document);
    files.insert(path.to_owned(), document.to_string().into());
    Ok(())
}

/// Returns the names of the workspace's crates that the handout omits, given the workspace's
/// manifest.
pub(crate) fn omitted_crates(
    manifest: &str,
    scope: &HandoutScope,
) -> Result<Vec<String>, TomlError> {
    let manifest: DocumentMut = manifest.parse()?;
    let (workspace, present) = (&manifest["workspace"], scope.folders());
    let members = workspace["members"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let omitted = members.filter(|folder| !present.contains(folder));
    Ok(omitted.map(|folder| crate_name(&workspace["dependencies"], folder).to_owned()).collect())
}

/// Returns the name of the crate in this folder. It is taken from the workspace's dependencies, or
/// else from the folder's name.
fn crate_name<'a>(dependencies: &'a Item, folder: &'a str) -> &'a str {
    let mut all = dependencies.as_table_like().into_iter().flat_map(TableLike::iter);
    let listed = all.find(|(_, item)| item.get("path").and_then(Item::as_str) == Some(folder));
    listed.map(|(name, _)| name).or(folder.rsplit('/').next()).unwrap_or(folder)
}

/// Adapts the workspace's `Cargo.toml`.
pub(crate) fn adapt_workspace(
    manifest: &mut DocumentMut,
    scope: &HandoutScope,
    omitted: &[String],
) {
    // Cargo warns about profiles for crates that do not exist.
    for profile in ["dev", "grade"] {
        let overrides = &mut manifest["profile"][profile]["package"];
        remove_keys(overrides, omitted);
        // An implicit table is left out if it is empty.
        overrides.as_table_mut().into_iter().for_each(|table| table.set_implicit(true));
    }
    let workspace = &mut manifest["workspace"];
    remove_keys(&mut workspace["dependencies"], omitted);
    if let Some(members) = workspace["members"].as_array_mut() {
        retain_members(members, &scope.folders());
    }
    // Limit `cargo test` to the student's labs, because all the rest takes minutes.
    workspace["default-members"] = value(scope.students_labs().map(Lab::folder).collect::<Array>());
    workspace["metadata"] = value(record_of(scope));
    if let Some(setting) = scope.guidance_setting() {
        workspace["metadata"]["guidance"] = value(setting);
    }
    // Only `cargo package` needs the version of a crate that has a path.
    let crates = workspace["dependencies"].as_table_like_mut().into_iter();
    for (_, entry) in crates.flat_map(TableLike::iter_mut) {
        if let Some(entry) = entry.as_table_like_mut().filter(|it| it.contains_key("path")) {
            entry.remove("version");
        }
    }
    protect_from_cargo_remove(manifest);
}

/// Removes the members that are not `present`. The comment above a group of members is stored with
/// the group's first member, so it moves to the first one that stays, if there is one.
fn retain_members(members: &mut Array, present: &[&str]) {
    let mut heading = None;
    let stays = |member: &Value| member.as_str().is_some_and(|folder| present.contains(&folder));
    for member in members.iter_mut() {
        let prefix = member.decor().prefix().and_then(|prefix| prefix.as_str());
        heading = prefix.filter(|prefix| prefix.contains('#')).map(str::to_owned).or(heading);
        if let Some(heading) = heading.take_if(|_| stays(member)) {
            member.decor_mut().set_prefix(heading);
        }
    }
    members.retain(stays);
}

/// Turns the workspace's dependencies and the profiles of single crates into inline tables.
///
/// From other tables, `cargo remove` deletes every crate that no member names directly. However, a
/// solution that is tested with `RAFT=folder` may inherit any dependency, and the profiles of
/// indirect dependencies decide how fast the tests run.
pub(crate) fn protect_from_cargo_remove(manifest: &mut DocumentMut) {
    const REASON: &str = "# This is one line, because `cargo remove` would otherwise shorten it.\n";
    for (name, parents) in PRUNED_TABLES.iter().filter_map(|path| path.split_last()) {
        let root = manifest.as_table_mut();
        let parent = parents.iter().try_fold(root, |table, key| table.get_mut(key)?.as_table_mut());
        let Some(parent) = parent else { continue };
        let Some(crates) = parent.remove(name) else { continue };
        let key = Key::new(*name).with_leaf_decor(Decor::new(REASON, " "));
        parent.insert_formatted(&key, Item::Value(on_one_line(&crates)));
    }
}

/// Returns an item as a value without comments and line breaks.
fn on_one_line(item: &Item) -> Value {
    if let Some(table) = item.as_table_like() {
        return table.iter().map(|(key, item)| (key, on_one_line(item))).collect();
    }
    let mut value = item.clone().into_value().unwrap_or_else(|_| InlineTable::new().into());
    value.as_array_mut().into_iter().for_each(Array::fmt);
    value.decor_mut().clear();
    value
}

/// Returns the table `workspace.metadata`, from which [`recorded_scope`] restores the scope.
fn record_of(scope: &HandoutScope) -> InlineTable {
    let (lab, year) = (scope.lab(), scope.lab().edition().year());
    if scope.is_course() {
        return InlineTable::from_iter([("course", year)]);
    }
    let mut record = InlineTable::from_iter([("lab", lab.name()), ("edition", year)]);
    record.insert("style", name_of(&scope.style()));
    if scope.style() == HandoutStyle::Guided {
        record.insert("part", scope.parts()[0].into());
    } else if scope.builds_on(Lab::KVRAFT) {
        record.insert("kvraft", name_of(&scope.kvraft_kind()));
    }
    record
}

/// Returns the name that a choice has on the command line.
fn name_of(choice: &impl ValueEnum) -> Value {
    choice.to_possible_value().expect("no choice is hidden").get_name().into()
}

/// Returns the scope of a handout, given its workspace's `Cargo.toml`. Returns `None` for the full
/// repository.
pub fn recorded_scope(manifest: &[u8]) -> Option<HandoutScope> {
    let scope = recorded_scope_with_full_guidance(manifest)?;
    match recorded_field(manifest, "guidance") {
        Some(setting) => scope.without_guidance().with_guidance(&setting).ok(),
        None => Some(scope),
    }
}

fn recorded_scope_with_full_guidance(manifest: &[u8]) -> Option<HandoutScope> {
    if let Some(edition) = edition_of_course_workspace(manifest) {
        return Some(HandoutScope::course(edition));
    }
    let (lab, field) = (lab_of_handout(manifest)?, |key| recorded_field(manifest, key));
    if HandoutStyle::from_str(&field("style")?, true).ok()? == HandoutStyle::Guided {
        return HandoutScope::guided(lab, field("part").as_deref());
    }
    match field("kvraft").and_then(|kind| KvraftKind::from_str(&kind, true).ok()) {
        Some(KvraftKind::Course) => HandoutScope::blank(lab).with_plain_kvraft(),
        _ => Some(HandoutScope::blank(lab)),
    }
}

fn recorded_field(manifest: &[u8], key: &str) -> Option<String> {
    let manifest: DocumentMut = str::from_utf8(manifest).ok()?.parse().ok()?;
    Some(manifest.get("workspace")?.get("metadata")?.get(key)?.as_str()?.to_owned())
}

/// Returns the table `lints` for a lab's crate, which is more lenient than the workspace's. The
/// workspace's table stays as it is, because cargo would otherwise compile the framework again.
pub(crate) fn lints_for_lab(files: &Files, scope: &HandoutScope, lab: Lab) -> Result<Item, Error> {
    let workspace = parse(files, Path::new("Cargo.toml"))?;
    let mut all = Table::new();
    all.set_implicit(true);
    let tools = workspace["workspace"]["lints"].as_table_like();
    for (tool, levels) in tools.into_iter().flat_map(TableLike::iter) {
        let levels = levels.as_table_like().into_iter().flat_map(TableLike::iter);
        all[tool] = Item::Table(levels.map(|(lint, level)| (lint, level.clone())).collect());
    }
    let lints = &mut all["rust"];
    let is_students = scope.students_labs().any(|own| own.folder() == lab.folder());
    let is_blank = is_students && scope.style() == HandoutStyle::Blank;
    for lint in if is_blank { &LINTS_OF_BLANK_LAB[..] } else { &LINTS_OF_GUIDED_LAB } {
        lints[lint] = value("allow");
    }
    // Also allow unnecessary `pub`, because students who design their first crate should not have
    // to think about visibility.
    lints["unreachable_pub"] = value("allow");
    // The compiler itself advises `let _ =` for a result that does not matter.
    all["clippy"]["let_underscore_must_use"] = value("allow");
    Ok(Item::Table(all))
}

/// Returns the lab that a handout was made for, given its workspace's `Cargo.toml`. The folders
/// alone do not determine the lab, because the editions of the course share some labs.
pub fn lab_of_handout(manifest: &[u8]) -> Option<Lab> {
    Lab::named(&recorded_field(manifest, "lab")?)
}

/// Returns the edition of a workspace for a whole course, given its `Cargo.toml`. Returns `None` for
/// the handout of one lab, and for the full repository.
pub fn edition_of_course_workspace(manifest: &[u8]) -> Option<Edition> {
    Edition::of_year(&recorded_field(manifest, "course")?)
}

/// Removes the dependencies on omitted crates from a crate's manifest.
pub(crate) fn remove_dependencies(manifest: &mut DocumentMut, omitted: &[String]) {
    for list in ["dependencies", "dev-dependencies"] {
        if let Some(dependencies) = manifest.get_mut(list) {
            remove_keys(dependencies, omitted);
        }
    }
}

/// Adapts `Cargo.lock`. Third-party crates that are no longer needed are left to [`settle_lock_file`].
pub(crate) fn adapt_lock_file(lock: &mut DocumentMut, omitted: &[String]) {
    let Some(packages) = lock["package"].as_array_of_tables_mut() else { return };
    let is_omitted = |name: Option<&str>| omitted.iter().any(|other| Some(&**other) == name);
    // Only registry packages have a `source`, so the others are workspace members.
    packages.retain(|package: &Table| {
        package.contains_key("source") || !is_omitted(package["name"].as_str())
    });
    for package in packages.iter_mut() {
        if let Some(dependencies) = package.get_mut("dependencies").and_then(Item::as_array_mut) {
            dependencies.retain(|name| !is_omitted(name.as_str()));
        }
    }
}

/// Lets cargo adapt the lock file in `folder` to the manifests, so that a build leaves it unchanged.
/// If cargo cannot do that without a network, the first build does it.
pub(crate) fn settle_lock_file(folder: &Path) {
    let mut cargo = xtask::cargo::command();
    cargo.args(["update", "--workspace", "--offline"]).current_dir(folder);
    cargo.stdin(Stdio::null()).output().ok();
}

fn remove_keys(table: &mut Item, keys: &[String]) {
    if let Some(table) = table.as_table_like_mut() {
        keys.iter().for_each(|key| drop(table.remove(key)));
    }
}
