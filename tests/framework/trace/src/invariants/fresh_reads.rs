//! Linearizability, as far as it is certain at once: a read returns what the last write has left.
//!
//! From what clients ask for and are answered, so for any solution. Only where no write was under way is one value right, and only what was written and is not
//! there is certainly wrong. All else is for the search for an order, when the test is over.

use super::{Violation, tables::Table, violation};
use crate::{VALUE_CHARACTERS, What};

const RULE: &str = "Linearizability (Lab 3, §8)";
/// Characters of a value that a message shows.
const SHOWN: usize = 20;

#[derive(Default)]
pub(super) struct FreshReads {
    keys: Table<String, Key>,
}

/// What is known of a key.
#[derive(Default)]
struct Key {
    /// What a read must return; `None` if writes have overlapped since it was last known.
    value: Option<String>,
    /// Where in it the writes begin, as far as that is known.
    starts: Vec<usize>,
    /// What the last Put has replaced.
    replaced: String,
    /// Somebody writes of whom nothing is known, so nothing is certain any more.
    has_strangers: bool,
    /// Writes under way. One that is never answered stays.
    writing: usize,
    /// Writes so far.
    writes: usize,
    /// The text of the write under way, if it began alone.
    text: String,
    /// Of each client that is waiting: how many writes there had been when it called, if none was under way.
    waiting: Table<String, Option<usize>>,
}

impl FreshReads {
    pub(super) fn observe(&mut self, what: &What<'_>) -> Option<Violation> {
        let (What::Calls { key: name, .. } | What::IsAnswered { key: name, .. }) = *what else { return None };
        // A machine of another kind has no keys.
        if name.is_empty() {
            return None;
        }
        if !self.keys.contains_key(name) {
            self.keys.insert(name.to_owned(), Key { value: Some(String::new()), ..Key::default() });
        }
        let key = self.keys.get_mut(name)?;
        let wrong = match *what {
            What::Calls { client, op, value, .. } => {
                key.called(client, op, value);
                return None;
            }
            What::IsAnswered { client, op, output, .. } => key.answered(client, op, output)?,
            _ => return None,
        };
        violation!("a read of key {name:?} {wrong}")
    }
}

impl Key {
    fn called(&mut self, client: &str, op: &str, value: &str) {
        if op == "Get" {
            let quiet = (self.writing == 0).then_some(self.writes);
            // Of two clients with one name, nobody knows whose answer comes.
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

    /// What is wrong with the answer.
    fn answered(&mut self, client: &str, op: &str, output: &str) -> Option<String> {
        if op == "Get" {
            let since = self.waiting.remove(client).flatten()?;
            let is_certain = self.writes == since && self.writing == 0 && !self.has_strangers;
            return if is_certain { self.read(output) } else { None };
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

    fn read(&mut self, output: &str) -> Option<String> {
        let Some(value) = &self.value else {
            self.value = Some(output.to_owned());
            return None;
        };
        // Of a long value, a trace has the end.
        if value == output || value.ends_with(output) && output.len() >= VALUE_CHARACTERS {
            return None;
        }
        let shown = |text: &str| crate::cut(text, SHOWN);
        if let Some(missing) = missing(value, &self.starts, output).map(shown) {
            return Some(format!(
                "has returned a value without {missing:?}, which was written before it began"
            ));
        }
        if self.replaced == output && !output.is_empty() {
            let found = shown(output);
            return Some(format!(
                "has returned an old value, {found:?}, which was replaced before it began: the read is stale, or that write was carried out again"
            ));
        }
        self.has_strangers = true;
        None
    }
}

/// What is in `value`, if that is all that `output` lacks. Where writes begin alike, several places fit: then it is one of `starts`, or where a mark begins.
fn missing<'a>(value: &'a str, starts: &[usize], output: &str) -> Option<&'a str> {
    let same = value.bytes().zip(output.bytes()).take_while(|(one, other)| one == other).count();
    let fits =
        |at: &usize| output.len() < value.len() && value.as_bytes().ends_with(&output.as_bytes()[*at..]);
    let start = starts.iter().copied().rfind(|start| *start <= same);
    let mark = (0..=same).rev().take_while(fits).find(|at| value.as_bytes()[*at..].starts_with(b"x "));
    let at = start.into_iter().chain(mark).chain([same]).find(fits)?;
    Some(&value[value.floor_char_boundary(at)..value.ceil_char_boundary(at + value.len() - output.len())])
}
