//! Parses a message in a trace from the text that `labgob::fields::in_words` wrote.

use std::sync::{LazyLock, Mutex, PoisonError};

use labgob::fields::{Contents, Reader, Value};
use rustc_hash::FxHashSet;

use crate::{
    messages::{OMITTED_COUNT_NAME, Request, read_reply, read_request},
    names::FieldNameCache,
};

/// The number of list elements that a trace records; see `labgob::fields::in_words`.
const RECORDED_LIST_ELEMENTS_MAX: u64 = 6;

/// A message of a recorded run.
#[derive(Clone, Copy, Debug)]
pub struct RecordedMessage<'a> {
    /// Service and method of the request, such as `RaftService.request_vote`.
    pub method: &'a str,
    /// The message's contents, such as `term=3 candidate_id=1`.
    pub text: &'a str,
}

/// What a request and its reply say in the terms of the paper. A value is `None` if the messages do
/// not show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExchangeMeaning {
    /// A candidate asks for a vote.
    Vote {
        /// Whether the reply grants the vote.
        is_granted: Option<bool>,
    },
    /// A leader sends entries or a heartbeat.
    Append {
        /// The number of entries.
        entries: Option<usize>,
        /// Whether the reply accepts the request.
        is_accepted: Option<bool>,
    },
    /// A leader sends a snapshot.
    Snapshot,
}

/// The term and the indexes in a request, in the solution's own numbering.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestNumbers {
    /// The sender's term.
    pub term: u64,
    /// The indexes of the first and the last entry, if the request has entries.
    pub entries: Option<(i64, i64)>,
    /// The leader's commit index, if the request has it.
    pub commit: Option<i64>,
}

impl RecordedMessage<'_> {
    /// Reads this request and the text of its reply, which is empty if there is none. Returns `None`
    /// if the request resembles none in the paper.
    pub fn meaning(&self, reply: &str) -> Option<ExchangeMeaning> {
        let mut names = FieldNameCache::default();
        let request = read_request(self, &mut names)?;
        let reply = read_reply(&RecordedMessage { method: "", text: reply }, &mut names);
        match request {
            Request::Vote { .. } => Some(ExchangeMeaning::Vote { is_granted: reply.vote }),
            Request::Append { term, count, .. } => Some(ExchangeMeaning::Append {
                entries: count,
                is_accepted: reply.accepts_append(term),
            }),
            Request::Install { .. } => Some(ExchangeMeaning::Snapshot),
            Request::Question => None,
        }
    }

    /// Reads the term and the indexes in this request. Returns `None` if the request resembles none
    /// in the paper.
    pub fn numbers(&self) -> Option<RequestNumbers> {
        let only = |term| RequestNumbers { term, entries: None, commit: None };
        Some(match read_request(self, &mut FieldNameCache::default())? {
            Request::Vote { term, .. } | Request::Install { term, .. } => only(term),
            Request::Append { term, prev, count, commit, .. } => {
                let entries = prev.zip(count.filter(|count| *count > 0));
                let entries =
                    entries.map(|(prev, count)| (prev.index + 1, prev.index + count as i64));
                RequestNumbers { term, entries, commit }
            }
            Request::Question => return None,
        })
    }
}

impl Contents for RecordedMessage<'_> {
    /// Parses the recorded text of the message, and passes its fields to `reader`.
    fn read(&self, reader: &mut dyn Reader) {
        reader.begin(intern(self.method.rsplit('.').next().unwrap_or_default()), false);
        let (mut open, mut rest) = (1, self.text.trim_start());
        while let Some(first) = rest.chars().next() {
            if matches!(first, ')' | ']') {
                if open > 1 {
                    open -= 1;
                    reader.end();
                }
                rest = &rest[1..];
            } else if first == '…' {
                let (all, after) = rest.split_at(rest.find(']').unwrap_or(rest.len()));
                let all = all.split(' ').find_map(|word| word.parse::<u64>().ok()).unwrap_or(0);
                reader.value(
                    OMITTED_COUNT_NAME,
                    Value::Number(all.saturating_sub(RECORDED_LIST_ELEMENTS_MAX)),
                );
                rest = after;
            } else {
                let (is_open, after) = read_value_or_opening_bracket(rest, reader);
                open += usize::from(is_open);
                rest = after;
            }
            rest = rest.trim_start();
        }
        (0..open).for_each(|_| reader.end());
    }
}

/// Reads one value, or the opening bracket of a struct or list, from the start of `text`. Returns
/// `true` if it was an opening bracket, and the remaining text.
fn read_value_or_opening_bracket<'a>(text: &'a str, reader: &mut dyn Reader) -> (bool, &'a str) {
    let (name, rest) = split_at_delimiter(text);
    match rest.chars().next() {
        Some(bracket @ ('(' | '[')) => {
            reader.begin(intern(name), bracket == '[');
            (true, &rest[1..])
        }
        Some('=') => (false, read_value(intern(name), &rest[1..], reader)),
        _ => (false, read_value("", text, reader)),
    }
}

/// Splits `text` at the first delimiter.
fn split_at_delimiter(text: &str) -> (&str, &str) {
    text.split_at(text.find([' ', '=', '(', ')', '[', ']', '"', '<']).unwrap_or(text.len()))
}

/// Reads a value and returns the remaining text.
fn read_value<'a>(name: &'static str, text: &'a str, reader: &mut dyn Reader) -> &'a str {
    if let Some(quoted) = text.strip_prefix('"') {
        let mut is_escaped = false;
        let end = quoted.find(|c| {
            let ends = c == '"' && !is_escaped;
            is_escaped = c == '\\' && !is_escaped;
            ends
        });
        let (inside, rest) = quoted.split_at(end.unwrap_or(quoted.len()));
        reader.value(name, Value::Text(inside));
        return rest.trim_start_matches(['"', '…']);
    }
    if let Some((bytes, rest)) = text.strip_prefix('<').and_then(|text| text.split_once('>')) {
        reader.value(name, Value::Bytes(bytes.as_bytes()));
        return rest;
    }
    let (word, rest) = split_at_delimiter(text);
    reader.value(name, parse_unquoted_word(word));
    // Skip a stray delimiter.
    if word.is_empty() { rest.get(1..).unwrap_or_default() } else { rest }
}

/// Parses an unquoted word as an empty value (`-`), a Boolean or a number, or else as text.
fn parse_unquoted_word(word: &str) -> Value<'_> {
    match word {
        "-" | "" => Value::Nothing,
        "true" | "false" => Value::Flag(word == "true"),
        _ => {
            let negative = || word.parse().map(Value::Negative);
            let real = || word.parse().map(Value::Real);
            word.parse()
                .map(Value::Number)
                .or_else(|_| negative())
                .or_else(|_| real())
                .unwrap_or(Value::Text(word))
        }
    }
}

/// Interns `name`, so that it has one permanent address by which lookups can be cached.
fn intern(name: &str) -> &'static str {
    static NAMES: LazyLock<Mutex<FxHashSet<&'static str>>> = LazyLock::new(Mutex::default);
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = names.get(name) {
        return known;
    }
    let name: &'static str = name.to_owned().leak();
    names.insert(name);
    name
}

#[cfg(test)]
mod tests {
    use labgob::fields::in_words;
    use serde::Serialize;

    use super::*;

    #[derive(Serialize)]
    struct Item {
        term: u64,
        command: Vec<u8>,
    }

    #[derive(Serialize)]
    struct Args {
        name: String,
        term: u64,
        prev_log_index: i64,
        prev_log_term: u64,
        entries: Vec<Item>,
        leader_commit: i64,
    }

    #[derive(Serialize)]
    enum Call {
        AppendEntries { args: Args },
    }

    /// Checks that the referee reads a recorded message exactly as it reads the original.
    ///
    /// The test uses strings that contain delimiters, structured entries, and more entries than a
    /// trace records.
    #[test]
    fn a_recorded_message_is_parsed_to_the_same_fields_as_the_original() {
        let said = |entries: u64, bytes| {
            let entries = (0..entries).map(|term| Item { term, command: vec![7; bytes] }).collect();
            let name = "a \"b\\\" (c=[".to_owned();
            let args = Args {
                name,
                term: 9,
                prev_log_index: -1,
                prev_log_term: 0,
                entries,
                leader_commit: -1,
            };
            let call = Call::AppendEntries { args };
            let text = in_words(&call);
            let said = RecordedMessage { method: "Service.append_entries", text: &text };
            [
                read_request(&call, &mut FieldNameCache::default()),
                read_request(&said, &mut FieldNameCache::default()),
            ]
        };
        for (entries, bytes) in [(0, 0), (1, 2), (6, 3)] {
            let [own, replayed] = said(entries, bytes);
            assert!(own.is_some() && own == replayed, "{own:?} {replayed:?}");
        }
        let [_, replayed] = said(9, 1);
        assert!(
            matches!(replayed, Some(Request::Append { entries: None, count: Some(9), .. })),
            "{replayed:?}"
        );
        let answer =
            RecordedMessage { method: "", text: "conflict(term=1) term=7 vote_granted=false" };
        let answer = read_reply(&answer, &mut FieldNameCache::default());
        assert_eq!((answer.term, answer.vote), (Some(7), Some(false)));
    }

    /// Checks that parsing a corrupt line terminates and does not panic.
    #[test]
    fn parsing_a_corrupt_line_terminates() {
        for text in [
            ")]",
            "=",
            "a==",
            "\"",
            "\"\\",
            "<",
            "<<9",
            "((((",
            "é=…",
            "… 9",
            "term=1 )) [",
            "a\"b\"c",
        ] {
            read_request(&RecordedMessage { method: "x", text }, &mut FieldNameCache::default());
        }
    }
}
