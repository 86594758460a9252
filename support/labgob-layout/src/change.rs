//! Decides whether a type can read the values that an earlier version of it has stored.

use std::any::type_name;

use serde::de::DeserializeOwned;

use crate::{
    layout::{ALIAS_KIND, ENUM_KIND, UNKNOWN_KIND, partial_layout},
    tag,
};

/// The text that earlier releases recorded for a type that they could not describe.
const NO_LAYOUT: &str = "no layout\n";

/// Checks that `T` reads the values that were stored when the layout `recorded` was in use, and
/// returns the layout to record now.
///
/// That holds if enums have only got new variants at their ends. It is assumed for whatever was not
/// recorded or was [unknown](crate::has_unknown_parts), and if `same_bytes_as` contains the number
/// that identifies the recorded layout.
///
/// # Errors
/// Returns a message with both layouts, and with the number of the recorded one.
pub fn check_layout_change<T: DeserializeOwned>(
    recorded: Option<&str>,
    same_bytes_as: &[u32],
) -> Result<String, String> {
    let current = partial_layout::<T>();
    let Some(recorded) = recorded.filter(|recorded| *recorded != NO_LAYOUT) else {
        return Ok(current);
    };
    let number = tag::hash(0, recorded.as_bytes());
    let [old, new] = [recorded, &current].map(|layout| layout.lines().collect::<Vec<_>>());
    if same_bytes_as.contains(&number) || only_adds_variants(&old, &new) {
        return Ok(current);
    }
    Err(format!(
        "{} has changed, so it may misread the stored values. They have layout {number}:\n\
         {recorded}The type now has:\n{current}",
        type_name::<T>()
    ))
}

/// Compares two parts of layouts. Each is a line, followed by the lines of the parts inside it.
fn only_adds_variants(old: &[&str], new: &[&str]) -> bool {
    let ([line, ..], [new_line, ..]) = (old, new) else { return false };
    if let Some(name) = line.strip_suffix(UNKNOWN_KIND).or(line.strip_suffix(ALIAS_KIND)) {
        return new_line.starts_with(name);
    }
    if line != new_line {
        return false;
    }
    let [old, new] = [old, new].map(inner_parts);
    let count = if line.ends_with(ENUM_KIND) { old.len() } else { old.len().max(new.len()) };
    // A layout lists equal parts only once, as for an array.
    let pairs = old.iter().cycle().zip(new.iter().cycle()).take(count);
    pairs.filter(|(old, new)| only_adds_variants(old, new)).count() == count
}

/// Splits the lines after the first into the parts that are directly inside the first.
fn inner_parts<'a>(part: &'a [&'a str]) -> Vec<&'a [&'a str]> {
    let indentation = |line: &str| line.len() - line.trim_start().len();
    let inner = part.get(1..).unwrap_or_default();
    inner.chunk_by(|_, next| indentation(next) > indentation(inner[0])).collect()
}
