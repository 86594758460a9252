//! Decides whether a type can read the values that an earlier version of it has stored.

use std::any::type_name;

use serde::de::DeserializeOwned;

use crate::{ALIAS_KIND, ENUM_KIND, UNKNOWN_KIND, partial_layout};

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
    let number = number_of(recorded);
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

/// Returns the hash that identifies a layout. It must never change, because users' programs list
/// these numbers in `SAME_BYTES_AS`.
fn number_of(layout: &str) -> u32 {
    const MULTIPLIER: u64 = 0x9E37_79B9_7F4A_7C15;
    let fold = |word: u64| word ^ (word >> 32);
    let mix = |state: u64, word: u64| fold((state ^ word).wrapping_mul(MULTIPLIER));
    let (words, tail) = layout.as_bytes().as_chunks();
    let tail = tail.iter().fold(0, |tail, &byte| tail << 8 | u64::from(byte));
    let words = words.iter().copied().map(u64::from_le_bytes).chain([tail]);
    fold(words.fold((layout.len() as u64).wrapping_mul(MULTIPLIER), mix)) as u32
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
