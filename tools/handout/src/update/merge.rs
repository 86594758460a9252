//! Carries a student's changes to Cargo's files over to their new versions.

use std::path::Path;

use toml_edit::{DocumentMut, Item, Table, TableLike, Value, table};

use super::started::StartedHandout;
use crate::{
    Error, Files,
    manifest::{parse, protect_from_cargo_remove},
};

/// Returns whether `path` is a manifest or a lock file.
pub(super) fn is_cargo_file(path: &Path) -> bool {
    path.ends_with("Cargo.toml") || path.ends_with("Cargo.lock")
}

/// Returns the new version of a manifest or lock file, with the student's changes.
pub(super) fn merge_cargo_file(
    path: &Path,
    started: &StartedHandout,
    new: &Files,
) -> Result<Vec<u8>, Error> {
    if !started.has_changed(path, new) {
        return Ok(new[path].clone());
    }
    let (local, mut merged) = (parse(&started.local, path)?, parse(new, path)?);
    if path.ends_with("Cargo.lock") {
        keep_locked_versions(&local, &mut merged);
    } else if started.original.contains_key(path) {
        let original = parse(&started.original, path)?;
        apply_changes(original.as_table(), local.as_table(), merged.as_table_mut());
    }
    protect_from_cargo_remove(&mut merged);
    Ok(merged.to_string().into())
}

/// Returns the student's manifest of a lab, with what the new version adds. Nothing that the student's
/// code may use is removed.
pub(super) fn extend_lab_manifest(
    path: &Path,
    started: &StartedHandout,
    new: &Files,
) -> Result<Vec<u8>, Error> {
    let (mut local, ours) = (parse(&started.local, path)?, parse(new, path)?);
    for list in ["dependencies", "features"].into_iter().filter(|list| ours.contains_key(list)) {
        add_missing(ours.get(list), local.entry(list).or_insert(table()));
    }
    Ok(local.to_string().into())
}

/// Copies the entries of the table `from` that the table `to` lacks.
fn add_missing(from: Option<&Item>, to: &mut Item) {
    let Some((from, to)) = from.and_then(Item::as_table_like).zip(to.as_table_like_mut()) else {
        return;
    };
    for (name, item) in from.iter() {
        to.entry(name).or_insert(item.clone());
    }
}

/// Applies the differences between `original` and `local` to `new`. In a conflict, `local` wins.
fn apply_changes(original: &dyn TableLike, local: &dyn TableLike, new: &mut dyn TableLike) {
    for (key, _) in original.iter().filter(|(key, _)| !local.contains_key(key)) {
        new.remove(key);
    }
    for (key, item) in local.iter() {
        let before = original.get(key);
        if before.is_some_and(|before| is_equal(before, item)) {
            continue;
        }
        let target = new.entry(key).or_insert(item.clone());
        if let (Some(local), Some(new)) = (item.as_table_like(), target.as_table_like_mut()) {
            apply_changes(
                before.and_then(Item::as_table_like).unwrap_or(&Table::new()),
                local,
                new,
            );
        } else if let (Some(local), Some(new)) = (item.as_array(), target.as_array_mut()) {
            let before = before.and_then(Item::as_array).cloned().unwrap_or_default();
            new.retain(|value| contains(local, value) || !contains(&before, value));
            for value in local {
                if !contains(&before, value) && !contains(new, value) {
                    new.push_formatted(value.clone());
                }
            }
        } else {
            *target = item.clone();
        }
    }
}

fn contains(array: &toml_edit::Array, value: &Value) -> bool {
    array.iter().any(|other| is_equal(&other.clone().into(), &value.clone().into()))
}

/// Compares two items, but not the comments and spaces around them.
fn is_equal(one: &Item, other: &Item) -> bool {
    if let Some((one, other)) = one.as_table_like().zip(other.as_table_like()) {
        return one.len() == other.len()
            && one
                .iter()
                .all(|(key, item)| other.get(key).is_some_and(|other| is_equal(item, other)));
    }
    let text = |item: &Item| {
        item.clone().into_value().ok().map(|value| value.decorated("", "").to_string())
    };
    text(one) == text(other)
}

/// Adds the third-party packages that only the student's lock file has. Cargo later removes those that
/// nothing uses.
fn keep_locked_versions(local: &DocumentMut, new: &mut DocumentMut) {
    let Some(packages) = new["package"].as_array_of_tables_mut() else { return };
    let name = |package: &Table| package.get("name").and_then(Item::as_str).map(str::to_owned);
    let ours: Vec<_> = packages.iter().map(name).collect();
    for package in local.get("package").and_then(Item::as_array_of_tables).into_iter().flatten() {
        if package.contains_key("source") && !ours.contains(&name(package)) {
            packages.push(package.iter().map(|(key, item)| (key, item.clone())).collect());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_changes_of_both_sides_are_kept() {
        let [original, local, mut new] = [
            "members = ['a', 'old']\n[deps]\nours = 1\nedited = 1\ndeleted = 1\ngone = 1\n",
            "members = ['a', 'old', 'mine']\r\n[deps]\r\nours=1 # why\r\nedited = 5\r\ngone = 1\r\nadded = 1\r\n",
            "members = ['a', 'new']\n[deps]\nours = 2\nedited = 2\ndeleted = 1\n",
        ]
        .map(|text| text.parse::<DocumentMut>().expect("valid TOML"));
        apply_changes(original.as_table(), local.as_table(), new.as_table_mut());
        assert_eq!(
            new.to_string(),
            "members = ['a', 'new', 'mine']\n[deps]\nours = 2\nedited = 5\nadded = 1\n"
        );
    }
}
