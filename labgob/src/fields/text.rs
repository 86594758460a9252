//! Formats a value as text, for traces.

use std::fmt::Write as _;

use super::{Contents, Reader, Value};

/// Formats a value on one line, such as `term=3 candidate_id=1 …`. Long lists and strings are
/// shortened, and the name of the outermost type or variant is omitted.
pub fn in_words(contents: &dyn Contents) -> String {
    let mut words = OneLineFormatter::default();
    contents.read(&mut words);
    words.text
}

/// The maximum number of list elements to show.
const ELEMENTS_MAX: usize = 6;
/// The maximum number of characters of a string to show.
const CHARACTERS_MAX: usize = 40;

/// A reader that formats the fields that it receives as one line of text.
#[derive(Default)]
struct OneLineFormatter {
    text: String,
    open: Vec<OpenListOrStruct>,
}

/// A list or struct whose parts are being written.
struct OpenListOrStruct {
    is_list: bool,
    parts: usize,
    /// Whether this list or struct is omitted from the output.
    is_hidden: bool,
    /// Whether its parts are written without brackets.
    is_bare: bool,
}

impl OneLineFormatter {
    /// Starts the next part. Returns false if that part is omitted.
    fn begin_next_part(&mut self, name: &str) -> bool {
        if let Some(open) = self.open.last_mut() {
            open.parts += 1;
            if open.is_hidden || (open.is_list && open.parts > ELEMENTS_MAX) {
                return false;
            }
        }
        if !self.text.is_empty() && !self.text.ends_with(['[', '(']) {
            self.text.push(' ');
        }
        self.text += name;
        true
    }
}

impl Reader for OneLineFormatter {
    fn value(&mut self, name: &'static str, value: Value<'_>) {
        if !self.begin_next_part(name) {
            return;
        }
        if !name.is_empty() {
            self.text.push('=');
        }
        let written = match value {
            Value::Nothing => write!(self.text, "-"),
            Value::Flag(flag) => write!(self.text, "{flag}"),
            Value::Number(number) => write!(self.text, "{number}"),
            Value::Negative(number) => write!(self.text, "{number}"),
            Value::Real(number) => write!(self.text, "{number}"),
            Value::Text(text) if text.chars().count() > CHARACTERS_MAX => {
                write!(self.text, "{:?}…", text.chars().take(CHARACTERS_MAX).collect::<String>())
            }
            Value::Text(text) => write!(self.text, "{text:?}"),
            Value::Bytes(bytes) => write!(self.text, "<{} bytes>", bytes.len()),
        };
        written.expect("writing to a String cannot fail");
    }

    fn begin(&mut self, name: &'static str, is_list: bool) {
        // If one RPC takes an enum of all requests, only the variant says what the request is.
        let is_inner_variant = !self.open.is_empty() && name.starts_with(char::is_uppercase);
        let is_bare = !is_list && !is_inner_variant && self.text.is_empty();
        let is_hidden = !is_bare && !self.begin_next_part(name);
        if !is_bare && !is_hidden {
            self.text.push(if is_list { '[' } else { '(' });
        }
        self.open.push(OpenListOrStruct { is_list, parts: 0, is_hidden, is_bare });
    }

    fn end(&mut self) {
        let Some(OpenListOrStruct { is_list, parts, is_hidden: false, is_bare: false }) =
            self.open.pop()
        else {
            return;
        };
        if is_list && parts > ELEMENTS_MAX {
            write!(self.text, " … {parts} in all").expect("writing to a String cannot fail");
        }
        self.text.push(if is_list { ']' } else { ')' });
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Serialize;

    use super::*;

    #[derive(Serialize)]
    struct Entry {
        term: u64,
        command: Vec<u8>,
    }

    #[derive(Serialize)]
    enum Request {
        AppendEntries { args: Args },
        Ping,
    }

    #[derive(Serialize)]
    struct Args {
        term: u64,
        hint: Option<i32>,
        entries: Vec<Entry>,
        more: BTreeMap<String, f32>,
        pair: (bool, char),
    }

    #[test]
    fn a_unit_struct_is_formatted_with_its_name() {
        #[derive(Serialize)]
        struct NotLeader;
        assert_eq!(in_words(&Err::<(), _>(NotLeader)), "Err=\"NotLeader\"");
        assert_eq!(in_words(&Ok::<(), NotLeader>(())), "Ok=-");
    }

    #[test]
    fn a_variant_inside_a_request_keeps_its_name() {
        #[derive(Serialize)]
        enum Nested {
            Execute { command: Box<Nested> },
            Freeze { shard: u64 },
        }
        let command = Box::new(Nested::Freeze { shard: 3 });
        assert_eq!(in_words(&Nested::Execute { command }), "Freeze(shard=3)");
    }

    /// Checks that a message is easy to read, using one with every kind of field and with lists
    /// that are too long to show.
    #[test]
    fn a_message_is_formatted_with_its_field_names() {
        let entry = |term, bytes| Entry { term, command: vec![7; bytes] };
        let entries = vec![entry(1, 2), entry(2, 9)];
        let args = Args {
            term: 3,
            hint: Some(-1),
            entries,
            more: [("a".repeat(50), 0.5)].into(),
            pair: (true, 'é'),
        };
        let long = "a".repeat(CHARACTERS_MAX);
        let expected = format!(
            "term=3 hint=-1 entries[(term=1 command[7 7]) (term=2 command[7 7 7 7 7 7 … 9 in all])] \
             more[{long:?}… 0.5] pair(true \"é\")"
        );
        assert_eq!(in_words(&Request::AppendEntries { args }), expected);
        assert_eq!(in_words(&Request::Ping), "\"Ping\"");
        let many: Vec<Entry> = (0..8).map(|term| entry(term, 0)).collect();
        assert!(in_words(&many).ends_with("(term=5 command[]) … 8 in all]"), "{}", in_words(&many));
    }
}
