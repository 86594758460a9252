//! Reads a trace from a file.

use std::{
    fmt,
    io::{self, BufRead},
    path::Path,
};

use serde_json::Value;

use super::{
    EventKind, Fields, Header, Name, VERSION,
    field_values::{FieldPool, NamedValues},
    payload::{self, Payload},
};

/// The size limit for a trace, in bytes. A Lab 4B run whose groups retry a transfer until the
/// test's time limit can write 400 MB. Reading a recorded trace takes about twice its size in
/// memory.
const TRACE_BYTES_MAX: u64 = 1_000_000_000;

/// A trace in memory.
#[derive(Debug)]
pub struct Trace {
    /// The trace's first line, which identifies the run.
    pub header: Header,
    /// All events, in their order.
    pub events: Vec<Event>,
    /// The events that hold the bytes of log entries, snapshots and messages, in their order.
    pub payloads: Vec<Payload>,
    /// The servers that the test has created, even those that never started. Empty if the trace
    /// does not record them.
    pub created_servers: Vec<String>,
    /// The number of each unreadable line, with the reason. All other lines are intact.
    pub broken: Vec<(usize, String)>,
}

/// One event.
#[derive(Clone, Debug, PartialEq)]
pub struct Event {
    /// The event's line number in the file, starting at 1.
    pub line: usize,
    /// All fields of the event.
    pub fields: NamedValues,
}

/// Why a file cannot be read as a trace.
#[derive(Debug)]
pub enum TraceReadError {
    /// The file cannot be opened or read.
    Io(io::Error),
    /// The file does not begin with a trace's header.
    NoTrace,
    /// The file was written in another version of the format, whose number is given.
    OtherVersion(u64),
}

impl fmt::Display for TraceReadError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TraceReadError::Io(error) => write!(f, "{error}"),
            TraceReadError::NoTrace => f.write_str(
                "not a trace: the first line is not a header; `lab test --trace FILE` writes a trace",
            ),
            TraceReadError::OtherVersion(version) => write!(
                f,
                "this is a trace of version {version}, but this lab command reads version {VERSION}; run the test again with the same seed to record a new trace"
            ),
        }
    }
}

impl std::error::Error for TraceReadError {}

impl From<io::Error> for TraceReadError {
    fn from(error: io::Error) -> Self {
        TraceReadError::Io(error)
    }
}

impl Trace {
    /// Reads a whole trace.
    ///
    /// # Errors
    /// Fails if the file cannot be read or does not begin with a header of this version. An
    /// unreadable line is not an error, and is recorded in [`Trace::broken`].
    pub fn read(path: &Path) -> Result<Trace, TraceReadError> {
        Trace::from_reader(&*plain_text::read_damaged(path, TRACE_BYTES_MAX)?)
    }

    /// Reads a trace line by line, possibly while it is still being written.
    ///
    /// # Errors
    /// Fails in the same cases as [`Trace::read`].
    pub fn from_reader(mut text: impl BufRead) -> Result<Trace, TraceReadError> {
        let (mut first, mut events, mut broken) = (None, Vec::new(), Vec::new());
        let (mut bytes, mut payloads, mut created_servers) = (Vec::new(), Vec::new(), Vec::new());
        let mut pool = FieldPool::default();
        for number in 1.. {
            bytes.clear();
            if text.read_until(b'\n', &mut bytes)? == 0 {
                break;
            }
            let line = bytes.trim_ascii();
            if line.is_empty() {
                continue;
            }
            if first.is_none() {
                first = Some(parse_header(line)?);
                continue;
            }
            let fields = serde_json::from_slice(line).map(|fields| pool.intern(fields));
            match fields.map(|fields| Event { line: number, fields }) {
                Ok(event) if event.topic() == payload::TOPIC => {
                    payloads.push(Payload { position: events.len(), event });
                }
                Ok(event) if event.topic() == "TEST" && event.name() == "group" => {
                    let names = event.text(Name::Servers).unwrap_or_default().split_terminator(',');
                    created_servers.extend(names.map(str::to_owned));
                }
                Ok(event) => events.push(event),
                Err(error) => broken.push((number, error.to_string())),
            }
        }
        let header = first.ok_or(TraceReadError::NoTrace)?;
        Ok(Trace { header, events, payloads, created_servers, broken })
    }

    /// Returns whether the trace is the timeline of real processes, as in a MapReduce job.
    pub fn has_processes(&self) -> bool {
        self.events.iter().any(|event| event.topic() == "PROC")
    }

    /// Returns the servers that any event names, in natural order.
    pub fn servers(&self) -> Vec<String> {
        self.servers_and(&[])
    }

    /// Like [`Trace::servers`], but includes the `others` too.
    pub(crate) fn servers_and(&self, others: &[String]) -> Vec<String> {
        let mut servers: Vec<String> = Vec::new();
        let named = self.events.iter().filter_map(|event| event.text(Name::Server));
        for name in named.chain(others.iter().map(String::as_str)) {
            if !servers.iter().any(|known| known == name) {
                servers.push(name.to_owned());
            }
        }
        servers.sort_by_key(|name| natural_sort_key(name));
        servers
    }
}

/// Returns a sort key that orders the numbers in a name numerically.
fn natural_sort_key(name: &str) -> (String, Vec<u64>) {
    let letters = name.chars().filter(|c| !c.is_ascii_digit()).collect();
    let numbers =
        name.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse().ok());
    (letters, numbers.collect())
}

fn parse_header(line: &[u8]) -> Result<Header, TraceReadError> {
    let value: Value = serde_json::from_slice(line).map_err(|_| TraceReadError::NoTrace)?;
    let version = value.get("trace").and_then(Value::as_u64).ok_or(TraceReadError::NoTrace)?;
    if version != u64::from(VERSION) {
        return Err(TraceReadError::OtherVersion(version));
    }
    serde_json::from_value(value).map_err(|_| TraceReadError::NoTrace)
}

impl Event {
    /// Returns a text field, given its [`Name`] or its name in the trace. Empty text counts as
    /// missing.
    pub fn text(&self, field: impl AsRef<str>) -> Option<&str> {
        self.fields.get(field.as_ref())?.as_str().filter(|text| !text.is_empty())
    }

    /// Returns a numeric field, given its `Name` or its name in the trace.
    pub fn number(&self, field: impl AsRef<str>) -> Option<u64> {
        self.fields.get(field.as_ref())?.as_u64()
    }

    /// Microseconds since the start of the run.
    pub fn micros(&self) -> u64 {
        self.number("t").unwrap_or(0)
    }

    /// Returns the event's topic.
    pub fn topic(&self) -> &str {
        self.text(Name::Topic).unwrap_or("")
    }

    /// Returns the event's name, which says what happened.
    pub fn name(&self) -> &str {
        self.text(Name::Event).unwrap_or("")
    }

    /// Returns the event's variant in the table, with the values of its fields.
    pub fn kind(&self) -> EventKind<'_> {
        EventKind::from_event(self)
    }

    /// Returns the server on which the event happened, or an empty string if there is none.
    pub fn server(&self) -> &str {
        self.text(Name::Server).unwrap_or("")
    }

    /// Returns whether the event is a step in the life of a message, such as its sending, its
    /// delivery or its reply.
    pub fn is_message_step(&self) -> bool {
        self.topic() == "NET" && self.number(Name::Call).is_some()
    }

    /// Returns whether the event says that a request cannot reach its receiver.
    pub(crate) fn is_undeliverable_notice(&self) -> bool {
        self.name() == "undeliverable" && self.is_message_step()
    }

    /// Returns a request's method, without the name of its service.
    pub(crate) fn method(&self) -> &str {
        self.text(Name::Method).and_then(|method| method.rsplit('.').next()).unwrap_or("")
    }
}

impl Fields for Event {
    fn possibly_empty_text(&self, field: Name) -> Option<&str> {
        self.fields.get(field.text())?.as_str()
    }

    fn number(&self, field: Name) -> Option<u64> {
        self.fields.get(field.text())?.as_u64()
    }

    fn flag(&self, field: Name) -> Option<bool> {
        self.fields.get(field.text())?.as_bool()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADER: &str =
        r#"{"trace": 1, "part": "4B", "test": "TestMine", "seed": 7, "clock": "virtual"}"#;

    /// The readable lines of a damaged trace are read, and keep their line numbers. The test has an
    /// empty line, a truncated line, and events of servers whose names end in numbers.
    #[test]
    fn the_readable_lines_of_a_damaged_trace_are_kept() {
        let text = format!(
            "{HEADER}\n\n{{\"server\": \"server-100-10\"}}\n{{\"server\n{{\"server\": \"server-100-2\"}}\n"
        );
        let trace = Trace::from_reader(text.as_bytes()).expect("it has a header");
        assert_eq!(trace.events.iter().map(|event| event.line).collect::<Vec<_>>(), [3, 5]);
        assert_eq!(trace.broken.iter().map(|(line, _)| *line).collect::<Vec<_>>(), [4]);
        assert_eq!(trace.servers(), ["server-100-2", "server-100-10"]);
    }

    /// The size limit assumes this. Without sharing, a trace takes four times as much memory.
    #[test]
    fn events_share_a_field_only_if_its_name_and_value_are_equal() {
        let events = [r#"{"to": "0", "t": 1}"#, r#"{"to": "0", "t": 2, "from": "0"}"#];
        let text = format!("{HEADER}\n{}", events.join("\n"));
        let trace = Trace::from_reader(text.as_bytes()).expect("it has a header");
        let field = |event: usize, name| trace.events[event].fields.get(name).expect("it exists");
        assert!(std::ptr::eq(field(0, "to"), field(1, "to")));
        assert_eq!([field(0, "t"), field(1, "t")], [1, 2]);
        assert_eq!(field(1, "from"), "0");
    }
}
