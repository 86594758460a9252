//! Removes the omitted labs from Cargo's manifests and lock file.

use toml_edit::{Array, DocumentMut, InlineTable, Item, Table, TableLike, Value, value};

use super::scope::Scope;

type Result<T> = std::result::Result<T, toml_edit::TomlError>;

/// Adapts the workspace's `Cargo.toml`.
pub(super) fn workspace(text: &str, scope: &Scope) -> Result<String> {
    let mut document: DocumentMut = text.parse()?;
    let workspace = &document["workspace"];
    let members = workspace["members"].as_array().into_iter().flatten().filter_map(Value::as_str);
    let names = members.map(|folder| name(&workspace["dependencies"], folder));
    let absent: Vec<String> =
        names.filter(|name| scope.leaves_out(name)).map(str::to_owned).collect();
    // Cargo warns about profiles for crates that do not exist.
    if let Some(packages) = document["profile"]["dev"]["package"].as_table_like_mut() {
        absent.iter().for_each(|name| drop(packages.remove(name)));
    }
    let workspace = &mut document["workspace"];
    if let Some(members) = workspace["members"].as_array_mut() {
        without(members, |folder| !scope.folders().iter().any(|there| there == folder));
    }
    // Limit `cargo test` to the current lab, because all the rest takes minutes.
    workspace["default-members"] = value(Array::from_iter([scope.lab().folder()]));
    if let Some(dependencies) = workspace["dependencies"].as_table_like_mut() {
        absent.iter().for_each(|name| drop(dependencies.remove(name)));
    }
    // An unwritten lab has much unused code, and those warnings would hide the ones that matter.
    let mut quiet = InlineTable::new();
    quiet.insert("level", "allow".into());
    quiet.insert("priority", Value::from(-1));
    let lints = &mut workspace["lints"]["rust"];
    lints["unused"] = Item::Value(Value::InlineTable(quiet));
    // Students who design their first crate should not have to think about visibility either.
    lints["unreachable_pub"] = value("allow");
    Ok(document.to_string())
}

/// Returns the name of the crate in this folder. It is taken from the workspace's dependencies, or
/// else from the folder's name.
fn name<'a>(dependencies: &'a Item, folder: &'a str) -> &'a str {
    let all = dependencies.as_table_like().into_iter().flat_map(TableLike::iter);
    let is_there = |item: &Item| item.get("path").and_then(Item::as_str) == Some(folder);
    // `tokio` is a renamed dependency, so prefer its `package` key.
    let named = |(name, item): (&'a str, &'a Item)| {
        item.get("package").and_then(Item::as_str).unwrap_or(name)
    };
    let known = all.into_iter().find(|(_, item)| is_there(item)).map(named);
    known.or(folder.rsplit('/').next()).unwrap_or(folder)
}

/// Removes dependencies on omitted crates from a manifest. This is for crates whose tests are not
/// handed out, or that have something for every lab.
pub(super) fn command(text: &str, scope: &Scope) -> Result<String> {
    let mut document: DocumentMut = text.parse()?;
    let own = scope.left_out();
    for list in ["dependencies", "dev-dependencies"] {
        if let Some(needed) = document.get_mut(list).and_then(Item::as_table_like_mut) {
            own.iter().for_each(|name| drop(needed.remove(name)));
        }
    }
    Ok(document.to_string())
}

/// Adapts `Cargo.lock`. Third-party crates that are no longer needed are left for Cargo to remove.
pub(super) fn lock(text: &str, scope: &Scope) -> Result<String> {
    let mut document: DocumentMut = text.parse()?;
    if let Some(packages) = document["package"].as_array_of_tables_mut() {
        // Only registry packages have a `source`, so the others are workspace members.
        let is_absent = |package: &Table| {
            !package.contains_key("source")
                && package["name"].as_str().is_some_and(|name| scope.leaves_out(name))
        };
        let absent: Vec<String> = packages
            .iter()
            .filter(|package| is_absent(package))
            .filter_map(|package| package["name"].as_str().map(str::to_owned))
            .collect();
        packages.retain(|package| !is_absent(package));
        for package in packages.iter_mut() {
            if let Some(dependencies) = package.get_mut("dependencies").and_then(Item::as_array_mut)
            {
                without(dependencies, |name| absent.iter().any(|gone| gone == name));
            }
        }
    }
    Ok(document.to_string())
}

fn without(array: &mut Array, is_gone: impl Fn(&str) -> bool) {
    array.retain(|value| !value.as_str().is_some_and(&is_gone));
}
