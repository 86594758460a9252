//! Exactly once: a client's command is applied once, however often it is sent.
//!
//! This is checked from the clients' calls and reads, so it works for any solution. Many tests
//! append a mark of the form `x client number y`. If a value contains a mark more often than
//! clients appended it, a command was applied twice.

use super::{Violation, tables::Table, violation};
use crate::EventKind;

const RULE: &str = "Exactly once (Lab 3, §8)";

#[derive(Default)]
pub(super) struct ExactlyOnceCheck {
    keys: Table<String, KeyState>,
}

/// The tracked state of one key.
#[derive(Default)]
struct KeyState {
    /// How often clients have appended each mark (a text of the form `x client number y`).
    asked: Table<String, u32>,
    /// The longest recent value, and how often each mark appears in it. Values grow, so the next
    /// value usually starts with this one.
    value: String,
    found: Table<String, u32>,
    /// Whether `value` contains a mark that no client wrote to this key. If so, it may be another
    /// key's value, whose marks have different counts.
    is_foreign: bool,
}

impl ExactlyOnceCheck {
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
            self.keys.insert(name.to_owned(), KeyState::default());
        }
        let key = self.keys.get_mut(name)?;
        let mark = match *what {
            EventKind::IsAnswered { output, .. } => key.find_duplicated_append(output)?,
            EventKind::Calls { value, .. } if is_numbered_append_text(value) => {
                *key.asked.entry(value.to_owned()).or_default() += 1;
                return None;
            }
            _ => return None,
        };
        violation!(
            "an append of {mark:?} to key {name:?} was applied more often than clients requested it"
        )
    }
}

impl KeyState {
    /// Records a value that a client has read. Returns the first appended text that appears too
    /// often in it.
    fn find_duplicated_append(&mut self, value: &str) -> Option<String> {
        if self.value.starts_with(value) {
            return None;
        }
        if !value.starts_with(&self.value) {
            self.value.clear();
            self.found.clear();
            self.is_foreign = false;
        }
        let news = &value[self.value.len()..];
        let mut often = None;
        for mark in news.split_inclusive(" y").filter(|piece| is_numbered_append_text(piece)) {
            let count = self.found.entry(mark.to_owned()).or_default();
            *count += 1;
            match self.asked.get(mark) {
                Some(asked) if *count > *asked => _ = often.get_or_insert_with(|| mark.to_owned()),
                Some(_) => {}
                None => self.is_foreign = true,
            }
        }
        value.clone_into(&mut self.value);
        often.filter(|_| !self.is_foreign)
    }
}

/// Returns whether the text has the form `x <client> <number> y`, which the tests use for the
/// values that they append.
fn is_numbered_append_text(piece: &str) -> bool {
    let inner = piece.strip_prefix("x ").and_then(|rest| rest.strip_suffix(" y"));
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    inner
        .and_then(|inner| inner.split_once(' '))
        .is_some_and(|(client, j)| is_number(client) && is_number(j))
}
