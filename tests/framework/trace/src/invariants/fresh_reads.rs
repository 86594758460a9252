//! The part of linearizability that can be checked immediately: a read returns the result of the
//! last write.
//!
//! This is checked from the clients' calls and results, so it works for any solution. A read has a
//! single correct value only if no write was in progress, and it is certainly wrong only if written
//! text is missing. All other cases are left to the full linearizability check at the end of the
//! test.

use super::{Violation, tables::Table, violation};
use crate::{EventKind, RECORDED_VALUE_CHARACTERS_MAX};

const RULE: &str = "Linearizability (Lab 3, §8)";
/// The number of characters of a value that a failure message shows.
const SHOWN_CHARACTERS_MAX: usize = 20;

#[derive(Default)]
pub(super) struct StaleReadCheck {
    keys: Table<String, KeyState>,
}

/// The tracked state of one key.
#[derive(Default)]
struct KeyState {
    /// The value that a read must return, or `None` if writes have overlapped since it was last
    /// known.
    value: Option<String>,
    /// The offsets in the value at which writes begin, as far as they are known.
    starts: Vec<usize>,
    /// The value that the last Put replaced.
    replaced: String,
    /// Whether a read has returned a value that the known writes cannot explain. An unknown client
    /// may then be writing to the key, so its reads are no longer checked.
    has_strangers: bool,
    /// The number of writes in progress. A write that never returns stays counted.
    writing: usize,
    /// The number of writes to the key that have begun so far.
    writes: usize,
    /// The text of the write in progress, if no other write was in progress when it began.
    text: String,
    /// For each client with a pending read, the number of writes before its call, or `None` if a
    /// write was in progress then.
    waiting: Table<String, Option<usize>>,
}

impl StaleReadCheck {
    pub(super) fn observe(&mut self, what: &EventKind<'_>) -> Option<Violation> {
        let (EventKind::Calls { key: name, .. } | EventKind::IsAnswered { key: name, .. }) = *what
        else {
            return None;
        };
        // Calls to a state machine that is not a key/value store have no key, and are not checked.
        if name.is_empty() {
            return None;
        }
        if !self.keys.contains_key(name) {
            self.keys.insert(
                name.to_owned(),
                KeyState { value: Some(String::new()), ..KeyState::default() },
            );
        }
        let key = self.keys.get_mut(name)?;
        let wrong = match *what {
            EventKind::Calls { client, op, value, .. } => {
                key.record_call(client, op, value);
                return None;
            }
            EventKind::IsAnswered { client, op, output, .. } => {
                key.check_answer(client, op, output)?
            }
            _ => return None,
        };
        violation!("a read of key {name:?} {wrong}")
    }
}

impl KeyState {
    /// Records the start of a client's call.
    fn record_call(&mut self, client: &str, op: &str, value: &str) {
        if op == "Get" {
            let quiet = (self.writing == 0).then_some(self.writes);
            // If two clients have the same name, their answers cannot be told apart.
            let known = if self.waiting.contains_key(client) { None } else { quiet };
            self.waiting.insert(client.to_owned(), known);
            return;
        }
        self.writes += 1;
        self.writing += 1;
        if self.writing == 1 {
            value.clone_into(&mut self.text);
        } else {
            self.value = None;
            self.starts.clear();
        }
    }

    /// Records an answer, and returns what is wrong with it, if anything.
    fn check_answer(&mut self, client: &str, op: &str, output: &str) -> Option<String> {
        if op == "Get" {
            let since = self.waiting.remove(client).flatten()?;
            let is_certain = self.writes == since && self.writing == 0 && !self.has_strangers;
            return if is_certain { self.check_read(output) } else { None };
        }
        self.writing = self.writing.saturating_sub(1);
        if let Some(value) = &mut self.value {
            if op == "Put" {
                self.replaced = std::mem::take(value);
                self.starts.clear();
            }
            self.starts.push(value.len());
            value.push_str(&self.text);
        }
        None
    }

    /// Checks the output of a read that overlapped no write, and returns what is wrong with it, if
    /// anything.
    fn check_read(&mut self, output: &str) -> Option<String> {
        let Some(value) = &self.value else {
            self.value = Some(output.to_owned());
            return None;
        };
        // A trace keeps only the end of a long value.
        if value == output
            || value.ends_with(output) && output.len() >= RECORDED_VALUE_CHARACTERS_MAX
        {
            return None;
        }
        let shown = |text: &str| crate::truncate_with_ellipsis(text, SHOWN_CHARACTERS_MAX);
        if let Some(missing) = missing_part_of_value(value, &self.starts, output).map(shown) {
            return Some(format!(
                "has returned a value without {missing:?}, which was written before the read began"
            ));
        }
        if self.replaced == output && !output.is_empty() {
            let found = shown(output);
            return Some(format!(
                "has returned an old value, {found:?}, which was replaced before the read began"
            ));
        }
        self.has_strangers = true;
        None
    }
}

/// Returns the part of `value` that `output` lacks, if that is their only difference. If several
/// writes begin with the same characters, the missing part can start at several offsets. The start
/// of a write (an offset in `starts`) or of a mark is then preferred.
fn missing_part_of_value<'a>(value: &'a str, starts: &[usize], output: &str) -> Option<&'a str> {
    let same = value.bytes().zip(output.bytes()).take_while(|(one, other)| one == other).count();
    let fits = |at: &usize| {
        output.len() < value.len() && value.as_bytes().ends_with(&output.as_bytes()[*at..])
    };
    let start = starts.iter().copied().rfind(|start| *start <= same);
    let mark =
        (0..=same).rev().take_while(fits).find(|at| value.as_bytes()[*at..].starts_with(b"x "));
    let at = start.into_iter().chain(mark).chain([same]).find(fits)?;
    Some(
        &value[value.floor_char_boundary(at)
            ..value.ceil_char_boundary(at + value.len() - output.len())],
    )
}
