//! Extracts the log entries, with their commands, from an AppendEntries request of any Raft.

use labgob::fields::{Contents, Reader, Value};

use crate::{
    messages::{self, Request},
    names::{Field, FieldNameCache},
};

/// What an AppendEntries request shows of the leader's log. Indexes are in the solution's own
/// numbering.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SentLogEntries {
    /// The leader's term.
    pub term: u64,
    /// The index and the term of the entry before the new ones.
    pub prev: (i64, u64),
    /// The leader's commit index.
    pub commit: i64,
    /// The term and the command of each entry.
    pub entries: Vec<(u64, Vec<u8>)>,
}

impl SentLogEntries {
    /// Reads a request. Returns `None` unless it has the fields of Figure 2's AppendEntries.
    pub fn from_request(request: &dyn Contents) -> Option<Self> {
        let mut names = FieldNameCache::default();
        let Request::Append { term, prev, entries, commit, .. } =
            messages::read_request(request, &mut names)?
        else {
            return None;
        };
        let (prev, entries, commit) = (prev?, entries?, commit?);
        let mut reader = CommandBytesReader { names, depth: 0, list: None, commands: Vec::new() };
        request.read(&mut reader);
        let entries = entries.iter().map(|entry| entry.term).zip(reader.commands).collect();
        Some(SentLogEntries { term, prev: (prev.index, prev.term), commit, entries })
    }
}

/// A message reader that collects the bytes of each log entry's command from an AppendEntries
/// request.
struct CommandBytesReader {
    names: FieldNameCache,
    depth: usize,
    /// The depth of the list's elements, while the list is being read.
    list: Option<usize>,
    commands: Vec<Vec<u8>>,
}

impl Reader for CommandBytesReader {
    /// Appends the bytes of a primitive value to the current entry's command.
    fn value(&mut self, name: &'static str, value: Value<'_>) {
        let (Some(_), Some(command)) = (self.list, self.commands.last_mut()) else { return };
        match value {
            Value::Bytes(bytes) => command.extend(bytes),
            Value::Text(text) => command.extend(text.as_bytes()),
            // A number without a name is an element of a `Vec<u8>`.
            Value::Number(number) if name.is_empty() => command.extend(u8::try_from(number)),
            _ => {}
        }
    }

    /// Starts a compound field. Inside the list of entries, each element starts a new command.
    fn begin(&mut self, name: &'static str, is_list: bool) {
        if self.list == Some(self.depth) {
            self.commands.push(Vec::new());
        }
        self.depth += 1;
        if is_list && self.list.is_none() && self.names.look_up(name) == Some(Field::Entries) {
            self.list = Some(self.depth);
        }
    }

    /// Ends the compound field that was started last.
    fn end(&mut self) {
        self.list = self.list.filter(|depth| *depth != self.depth);
        self.depth -= 1;
    }
}

#[cfg(test)]
mod tests {
    use serde::Serialize;

    use super::*;

    #[derive(Serialize)]
    struct Entry {
        term: u64,
        index: u64,
        command: Vec<u8>,
    }

    #[derive(Serialize)]
    struct AppendEntries {
        term: u64,
        entries: Vec<Entry>,
        prev_log_index: u64,
        prev_log_term: u64,
        leader_commit: u64,
    }

    #[test]
    fn commands_are_read_from_lists_of_bytes() {
        let entry = |term, command: &[u8]| Entry { term, index: 9, command: command.to_vec() };
        let entries = vec![entry(2, b"put"), entry(3, b"")];
        let request = AppendEntries {
            term: 3,
            entries,
            prev_log_index: 7,
            prev_log_term: 1,
            leader_commit: 5,
        };
        let entries = vec![(2, b"put".to_vec()), (3, Vec::new())];
        let expected = SentLogEntries { term: 3, prev: (7, 1), commit: 5, entries };
        assert_eq!(SentLogEntries::from_request(&request), Some(expected));
        assert_eq!(SentLogEntries::from_request(&entry(1, b"")), None);
    }
}
