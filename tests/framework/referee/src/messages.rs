//! Reads the messages of any Raft implementation by the names of their fields. A field that a
//! message lacks stays unknown.
//!
//! The fields may be nested in envelopes, variants and newtypes. A variant may name the request, as
//! in `Append { .. }`, or the verdict of a reply, as in `Stale`. A log position may be a struct, as
//! in `prev: LogId { term, index }`. A form that could have two meanings stays unrecognised.

use crate::names::{Field, FieldNameCache, MessageKind, field_for_name, is_variant};
use labgob::fields::{Contents, Reader, Value};

/// The position of an entry. Positions are ordered by term and then by index, as logs are (§5.4.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct LogPosition {
    pub(crate) term: u64,
    /// The index in the solution's own numbering. The index before the first entry may be 0 or -1.
    pub(crate) index: i64,
}

/// A log entry in a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Entry {
    pub(crate) term: u64,
    /// A hash of the entry's command, or `None` if the command is empty or cannot be told from the
    /// entry's other fields.
    pub(crate) command: Option<u64>,
    /// Whether the entry has a command field that is empty.
    pub(crate) is_empty: bool,
}

/// A request, reduced to the fields that the paper defines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Request {
    /// A candidate asks for a vote. `last` is the end of its log.
    Vote { term: u64, last: Option<LogPosition> },
    /// A leader sends zero or more entries. `count` is their number, which is known even if a trace
    /// omits some of the entries.
    Append {
        term: u64,
        prev: Option<LogPosition>,
        entries: Option<Vec<Entry>>,
        count: Option<usize>,
        commit: Option<i64>,
    },
    /// A leader sends a snapshot up to `last`.
    Install { term: u64, last: Option<LogPosition> },
    /// A request that resembles RequestVote but may not ask for a real vote, such as a pre-vote.
    Question,
}

/// A reply. Fields that it lacks are `None`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Reply {
    pub(crate) term: Option<u64>,
    /// Whether the vote was granted.
    pub(crate) vote: Option<bool>,
    /// Whether the entries are accepted.
    pub(crate) success: Option<bool>,
    /// Whether the reply has an empty conflict field. This means success if there is no `success`
    /// field.
    pub(crate) is_free_of_conflict: bool,
    /// The index up to which the follower says that its log matches.
    pub(crate) matched: Option<i64>,
}

impl Reply {
    /// Returns whether this reply accepts an AppendEntries request of `term`, if it shows that.
    pub(crate) fn accepts_append(&self, term: u64) -> Option<bool> {
        self.success.or(self.term.filter(|_| self.is_free_of_conflict).map(|own| own == term))
    }
}

/// Reads a request. Returns `None` if it resembles none in the paper.
pub(crate) fn read_request(contents: &dyn Contents, names: &mut FieldNameCache) -> Option<Request> {
    let read = MessageReader::read_message(contents, names);
    let term = read.unsigned_field(Field::Term).filter(|_| !read.is_reply())?;
    let place = |index, term| {
        // A negative term stands for "no entry", like the paper's term 0.
        let term = read.unsigned_field(term).or(read.log_index_field(term).map(|_| 0))?;
        Some(LogPosition { index: read.log_index_field(index)?, term })
    };
    let last = place(Field::LastLogIndex, Field::LastLogTerm);
    let prev = place(Field::PrevLogIndex, Field::PrevLogTerm);
    let included = read.log_index_field(Field::LastIncludedIndex);
    if included.is_some() || read.kind == Some(MessageKind::Snapshot) {
        let included = place(Field::LastIncludedIndex, Field::LastIncludedTerm);
        return Some(Request::Install { term, last: included.or(last) });
    }
    let etcd_position = place(Field::Index, Field::LogTerm);
    let prev = prev.or_else(|| read.count.and(place(Field::BaseIndex, Field::BaseTerm)));
    let prev = prev.or(etcd_position.filter(|_| read.kind == Some(MessageKind::Append)));
    if prev.is_some() || matches!(read.kind, Some(MessageKind::Append | MessageKind::Heartbeat)) {
        let commit = read.log_index_field(Field::LeaderCommit);
        let count = read.count.map(|count| count + read.left_out);
        let entries = read.entries.filter(|_| read.left_out == 0);
        return Some(Request::Append { term, prev, entries, count, commit });
    }
    // A request that has a last entry and carries data may be a snapshot.
    let is_vote = read.kind.is_some() || (last.is_some() && !read.has_data);
    let is_question = read.kind == Some(MessageKind::PreVote) || read.is_marked;
    let last = last.or(etcd_position);
    is_vote.then_some(if is_question { Request::Question } else { Request::Vote { term, last } })
}

/// A summary of the parts of a message that the referee did not recognise.
pub(crate) struct UnrecognizedParts {
    /// The name of the message.
    pub(crate) method: &'static str,
    /// The number of integers, flags and lists with unrecognized names. The field for the sender's
    /// ID is never recognized, so it is included in this count.
    pub(crate) unknown: usize,
    /// Whether the message has entries whose terms cannot be read.
    pub(crate) lacks_entry_terms: bool,
    /// Whether the message has a conflict field, which may replace `success`.
    pub(crate) has_conflict: bool,
    /// Whether the message looks like a reply.
    pub(crate) is_reply: bool,
    /// Whether the message has the index or the term of a log position, in which case it should
    /// have both.
    pub(crate) has_position: bool,
    /// Whether the message has a list that was not recognised.
    pub(crate) has_other_list: bool,
}

/// The fields that describe a position in the log.
const LOG_POSITION_FIELDS: [Field; 8] = [
    Field::PrevId,
    Field::LastId,
    Field::LastLogIndex,
    Field::LastLogTerm,
    Field::PrevLogIndex,
    Field::PrevLogTerm,
    Field::LastIncludedIndex,
    Field::LastIncludedTerm,
];

/// Reads a message again to describe the parts that were not recognised.
pub(crate) fn unrecognized_parts(
    contents: &dyn Contents,
    names: &mut FieldNameCache,
) -> UnrecognizedParts {
    let read = MessageReader::read_message(contents, names);
    let is_reply = read.is_reply();
    let has_position = LOG_POSITION_FIELDS.iter().any(|field| read.field_value(*field).is_some());
    let MessageReader { method, unknown, has_conflict, has_other_list, count, .. } = read;
    UnrecognizedParts {
        method,
        unknown,
        lacks_entry_terms: count.is_some() && read.entries.is_none(),
        has_conflict,
        is_reply,
        has_position,
        has_other_list,
    }
}

/// Reads a reply.
pub(crate) fn read_reply(contents: &dyn Contents, names: &mut FieldNameCache) -> Reply {
    let read = MessageReader::read_message(contents, names);
    let verdict = |field| {
        let is_rejected = read.bool_field(Field::Rejected);
        read.bool_field(field).or(is_rejected.map(|is_rejected| !is_rejected))
    };
    Reply {
        term: read.unsigned_field(Field::Term),
        vote: verdict(Field::VoteGranted).or(read.verdict_of_variant(Field::VoteGranted)),
        success: verdict(Field::Success).or(read.verdict_of_variant(Field::Success)),
        is_free_of_conflict: matches!(read.field_value(Field::Conflict), Some(FieldValue::Nothing)),
        matched: read.log_index_field(Field::MatchIndex).or(read.log_index_field(Field::Success)),
    }
}

/// The value of a recognised field of a message. `Nothing` is an empty value, such as `None`.
#[derive(Clone, Copy, Debug)]
enum FieldValue {
    Nothing,
    Flag(bool),
    Number(i128),
}

/// The name of a pseudo-element of a list, whose value is the number of elements that were not
/// recorded.
pub(crate) const OMITTED_COUNT_NAME: &str = "…";

/// A message that is being read.
struct MessageReader<'n> {
    names: &'n mut FieldNameCache,
    /// The name of the method, or of the variant that tells the kind of message.
    method: &'static str,
    kind: Option<MessageKind>,
    /// The meaning of the variant that gives a reply's verdict.
    verdict: Option<Field>,
    /// Whether the message has a flag or a second variant that may contradict `verdict`.
    is_verdict_doubtful: bool,
    /// The struct that is being read, until a struct or a list begins inside it.
    leaf: Option<LeafStruct>,
    /// Whether the message contains bytes or a list.
    has_data: bool,
    depth: usize,
    /// The recognised values with their nesting depths. The outermost value wins, because deeper
    /// ones belong to a part of the message.
    values: [Option<(usize, FieldValue)>; Field::COUNT],
    /// Whether the message has a value that suggests a special kind of request: a pre-vote flag
    /// that is true, or a true flag or a text with an unrecognized name.
    is_marked: bool,
    /// The number of integers, flags and lists with unrecognized names; see [`UnrecognizedParts`].
    unknown: usize,
    has_conflict: bool,
    has_other_list: bool,
    /// The depth of the list that is being read, if it is not the list of entries. Its contents are
    /// not fields of the message itself.
    other_list: Option<usize>,
    entries: Option<Vec<Entry>>,
    /// How many log entries have been read, including those without a readable term. `None` if the
    /// message has no list of entries.
    count: Option<usize>,
    /// The number of entries that were not recorded; see [`OMITTED_COUNT_NAME`].
    left_out: usize,
    /// The depth of the list of entries, while that list is being read.
    list: Option<usize>,
    entry: EntryReader,
}

/// A struct with only primitive fields. If it is a log ID, its term is not the message's term.
struct LeafStruct {
    name: &'static str,
    /// The message's term, and the count of its unknown values, before this struct.
    before: (Option<(usize, FieldValue)>, usize),
    term: Option<FieldValue>,
    index: Option<FieldValue>,
    /// Whether it has a field such as `conflict_term` in addition to `term`.
    has_second_term: bool,
    fields: usize,
}

/// The parts of one log entry that have been read so far.
#[derive(Default)]
struct EntryReader {
    term: Option<u64>,
    command: CommandHash,
    /// The depth of the entry's command, while the command is being read.
    inside: Option<usize>,
    has_command: bool,
    has_command_field: bool,
}

impl<'n> MessageReader<'n> {
    /// Reads a whole message, and returns the reader with everything that it has found.
    fn read_message(contents: &dyn Contents, names: &'n mut FieldNameCache) -> Self {
        let mut reading = MessageReader {
            names,
            method: "",
            kind: None,
            verdict: None,
            is_verdict_doubtful: false,
            leaf: None,
            has_data: false,
            depth: 0,
            values: [None; Field::COUNT],
            is_marked: false,
            unknown: 0,
            has_conflict: false,
            has_other_list: false,
            other_list: None,
            entries: None,
            count: None,
            left_out: 0,
            list: None,
            entry: EntryReader::default(),
        };
        contents.read(&mut reading);
        reading
    }

    /// Returns whether the message looks like a reply, by its fields or by the name of its method.
    fn is_reply(&self) -> bool {
        let flag = self.bool_field(Field::VoteGranted).or(self.bool_field(Field::Success));
        flag.is_some() || self.verdict.is_some() || self.kind == Some(MessageKind::Reply)
    }

    /// Returns the value of the flag `field` for which the reply's variant stands.
    fn verdict_of_variant(&self, field: Field) -> Option<bool> {
        match self.verdict.filter(|_| !self.is_verdict_doubtful)? {
            Field::Conflict => Some(false),
            // Without a term, this may be an error value, for example of a killed server.
            Field::Rejected | Field::Refusal => self.field_value(Field::Term).map(|_| false),
            verdict => (verdict == field).then_some(true),
        }
    }

    /// Reads the name of a method or a variant, and returns whether it has a meaning.
    fn read_variant(&mut self, name: &str, field: Option<Field>) -> bool {
        let is_verdict = match field {
            // `Ok` may only mean that the handler ran, and `Vote` names a request or its reply.
            Some(Field::Success) => !name.eq_ignore_ascii_case("ok"),
            Some(Field::VoteGranted) => name.ends_with("Granted"),
            Some(Field::Conflict | Field::Rejected | Field::Refusal) => true,
            _ => false,
        };
        if is_verdict {
            self.is_verdict_doubtful |= self.verdict.is_some() && self.verdict != field;
            self.verdict = field;
            return true;
        }
        let Some(kind) = MessageKind::from_name(name) else { return false };
        if !matches!(self.kind, Some(MessageKind::Reply | MessageKind::PreVote)) {
            self.kind = Some(kind);
        }
        true
    }

    /// Reads a primitive value that is not inside a list.
    fn read_field(&mut self, name: &'static str, value: Value<'_>) {
        let field = self.names.look_up(name);
        if matches!((field, value), (Some(Field::Entries), Value::Nothing)) {
            (self.entries, self.count) = (Some(Vec::new()), Some(0));
        }
        self.has_conflict |= field == Some(Field::Conflict);
        self.has_data |= matches!(value, Value::Bytes(_));
        let known = match value {
            // `Conflict(None)` may be a rejection without a hint, or an empty field.
            Value::Nothing if field == Some(Field::Conflict) && is_variant(name) => return,
            Value::Nothing => FieldValue::Nothing,
            Value::Flag(flag) => FieldValue::Flag(flag),
            Value::Number(number) => FieldValue::Number(number.into()),
            Value::Negative(number) => FieldValue::Number(number.into()),
            Value::Text(text) => return self.read_text(text, field),
            _ => return,
        };
        if let Some(leaf) = &mut self.leaf {
            leaf.fields += 1;
            match field {
                Some(Field::Term) => leaf.term = Some(known),
                Some(Field::Index) => leaf.index = Some(known),
                _ => leaf.has_second_term |= name.ends_with("_term"),
            }
        }
        let is_flag = matches!(known, FieldValue::Flag(_));
        let is_understood = match field {
            Some(Field::Rejected) if is_flag => true,
            // This is a variant with a number, such as `Matched(7)`.
            Some(Field::Success | Field::Conflict | Field::Rejected | Field::Refusal)
                if is_variant(name) && matches!(known, FieldValue::Number(_)) =>
            {
                self.read_variant(name, field)
            }
            field => field.is_some_and(Field::is_understood_alone),
        };
        self.is_marked |= matches!(known, FieldValue::Flag(true))
            && (!is_understood || field == Some(Field::PreVote));
        self.is_verdict_doubtful |= is_flag;
        if let Some(field) = field {
            self.store_outermost_value(field, known);
        }
        if !is_understood {
            self.unknown += 1;
        }
    }

    /// Reads a string, or the name of a variant without fields.
    fn read_text(&mut self, text: &str, field: Option<Field>) {
        if is_variant(text) && self.read_variant(text, field_for_name(text)) {
            return;
        }
        self.is_marked |= !field.is_some_and(Field::is_understood_alone);
        if is_variant(text) {
            self.unknown += 1;
        }
    }

    /// Finishes a struct with only primitive fields, which may be a log ID.
    fn end_leaf(&mut self, leaf: &LeafStruct) {
        let field = self.names.look_up(leaf.name);
        let parts = field.and_then(Field::parts_of_log_id);
        let is_log_id = leaf.fields == 2 && leaf.index.is_some() && leaf.term.is_some();
        let (term, unknown) = leaf.before;
        if parts.is_some()
            || (is_log_id && self.depth > 1 && !is_variant(leaf.name))
            || (field == Some(Field::Conflict) && !leaf.has_second_term)
        {
            self.values[Field::Term as usize] = term;
        }
        if let (Some((index_field, term_field)), Some(index), Some(term)) =
            (parts, leaf.index, leaf.term)
        {
            self.store_outermost_value(index_field, index);
            term_field.into_iter().for_each(|field| self.store_outermost_value(field, term));
            self.unknown = unknown;
        } else if let (Some(Field::Success), Some(index)) = (field, leaf.index)
            && (!is_log_id || is_variant(leaf.name))
        {
            self.store_outermost_value(Field::MatchIndex, index);
        }
    }

    /// Returns the value of `field`, or `None` if the message lacks that field.
    fn field_value(&self, field: Field) -> Option<FieldValue> {
        self.values[field as usize].map(|(_, value)| value)
    }

    /// Returns the value of `field` if it is a number that is not negative, such as a term.
    fn unsigned_field(&self, field: Field) -> Option<u64> {
        match self.field_value(field)? {
            FieldValue::Number(number) => number.try_into().ok(),
            _ => None,
        }
    }

    /// Returns the value of `field` as a log index, which may be negative.
    fn log_index_field(&self, field: Field) -> Option<i64> {
        match self.field_value(field)? {
            FieldValue::Number(number) => number.try_into().ok(),
            _ => None,
        }
    }

    /// Returns the value of `field` if it is a Boolean.
    fn bool_field(&self, field: Field) -> Option<bool> {
        match self.field_value(field)? {
            FieldValue::Flag(flag) => Some(flag),
            _ => None,
        }
    }

    /// Stores the value of `field`, unless a value was already found at this nesting depth or
    /// further out.
    fn store_outermost_value(&mut self, field: Field, value: FieldValue) {
        let kept = &mut self.values[field as usize];
        if kept.is_none_or(|(depth, _)| depth > self.depth) {
            *kept = Some((self.depth, value));
        }
    }

    /// Reads one value inside an entry.
    fn read_value_in_entry(&mut self, name: &'static str, value: Value<'_>) {
        let field = self.names.look_up(name);
        let entry = &mut self.entry;
        match value {
            Value::Number(term) if field == Some(Field::Term) && entry.inside.is_none() => {
                entry.term.get_or_insert(term);
            }
            _ if entry.inside.is_some() || field == Some(Field::Command) => {
                entry.has_command_field = true;
                entry.has_command |=
                    !matches!(value, Value::Nothing | Value::Bytes([]) | Value::Text(""));
                entry.command.add_value(value);
            }
            _ => {}
        }
    }

    /// Finishes the log entry that is being read, and adds it to `entries`.
    fn end_entry(&mut self) {
        let EntryReader { term, command, has_command, has_command_field, .. } =
            std::mem::take(&mut self.entry);
        self.count = self.count.map(|count| count + 1);
        match (&mut self.entries, term) {
            (Some(entries), Some(term)) => {
                let is_empty = has_command_field && !has_command;
                entries.push(Entry { term, command: has_command.then_some(command.0), is_empty });
            }
            // Entries without terms cannot be checked.
            _ => self.entries = None,
        }
    }
}

/// The number of leading bytes of a command that are hashed.
const HASHED_BYTES_MAX: usize = 64;

/// The hash of a command. A byte string and a list of the same bytes have the same hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CommandHash(pub(crate) u64, usize);

impl Default for CommandHash {
    fn default() -> Self {
        CommandHash(0xcbf2_9ce4_8422_2325, 0)
    }
}

impl CommandHash {
    /// Returns the hash of a command that consists of `bytes`.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Self {
        let mut command = Self::default();
        command.add_bytes(bytes);
        command
    }

    /// Adds the first `HASHED_BYTES_MAX` bytes to the hash.
    fn add_bytes(&mut self, bytes: &[u8]) {
        for byte in bytes.iter().take(HASHED_BYTES_MAX) {
            self.add_number(u64::from(*byte));
        }
    }

    /// Adds a number to the FNV-1a hash.
    fn add_number(&mut self, number: u64) {
        if self.1 < HASHED_BYTES_MAX {
            self.0 = (self.0 ^ number).wrapping_mul(0x0100_0000_01b3);
            self.1 += 1;
        }
    }

    /// Adds one value of a command to the hash.
    fn add_value(&mut self, value: Value<'_>) {
        match value {
            Value::Nothing => self.add_number(0),
            Value::Flag(flag) => self.add_number(u64::from(flag)),
            Value::Number(number) => self.add_number(number),
            Value::Negative(number) => self.add_number(number.unsigned_abs()),
            Value::Real(number) => self.add_number(number.to_bits()),
            Value::Text(text) => self.add_bytes(text.as_bytes()),
            Value::Bytes(bytes) => self.add_bytes(bytes),
        }
    }
}

impl Reader for MessageReader<'_> {
    /// Reads a field of the message that has a primitive value.
    fn value(&mut self, name: &'static str, value: Value<'_>) {
        match self.list {
            Some(list) if self.depth == list && name == OMITTED_COUNT_NAME => {
                self.left_out = if let Value::Number(more) = value { more as usize } else { 0 };
            }
            // An entry that is a plain value has no term.
            Some(list) if self.depth == list => self.end_entry(),
            Some(_) => self.read_value_in_entry(name, value),
            None if self.other_list.is_some() => {}
            None => self.read_field(name, value),
        }
    }

    /// Starts a compound field of the message, such as a struct or the list of entries.
    fn begin(&mut self, name: &'static str, is_list: bool) {
        let field = self.names.look_up(name);
        let is_outside_lists = self.list.is_none() && self.other_list.is_none();
        let is_outer_list = is_list && is_outside_lists;
        self.has_conflict |= field == Some(Field::Conflict);
        self.has_data |= is_list;
        self.leaf = (is_outside_lists && !is_list).then(|| LeafStruct {
            name,
            before: (self.values[Field::Term as usize], self.unknown),
            term: None,
            index: None,
            has_second_term: false,
            fields: 0,
        });
        if self.leaf.is_some() && (self.depth == 0 || is_variant(name)) {
            let kind_before = self.kind;
            self.read_variant(name, field);
            if kind_before.is_none() || self.kind != kind_before {
                self.method = name;
            }
        }
        if is_outer_list && field == Some(Field::Entries) {
            (self.entries, self.count) = (Some(Vec::new()), Some(0));
            self.list = Some(self.depth + 1);
        } else if is_outer_list {
            (self.other_list, self.has_other_list) = (Some(self.depth), true);
            self.unknown += 1;
        } else if self.list.is_some_and(|list| self.depth > list)
            && field == Some(Field::Command)
            && self.entry.inside.is_none()
        {
            (self.entry.inside, self.entry.has_command_field) = (Some(self.depth), true);
        }
        self.depth += 1;
    }

    /// Ends the compound field that was started last.
    fn end(&mut self) {
        if let Some(leaf) = self.leaf.take() {
            self.end_leaf(&leaf);
        }
        self.depth -= 1;
        if self.entry.inside == Some(self.depth) {
            self.entry.inside = None;
        }
        if self.other_list == Some(self.depth) {
            self.other_list = None;
        }
        match self.list {
            Some(list) if self.depth == list => self.end_entry(),
            Some(list) if self.depth < list => self.list = None,
            _ => {}
        }
    }
}
