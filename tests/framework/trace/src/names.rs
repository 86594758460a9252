//! The fields that [`EventKind`](super::EventKind) and the invariants read from an event. They are
//! numbered, because a run looks them up a million times.

macro_rules! names {
    ($($name:ident = $text:literal,)*) => {
        /// The name of a field that a trace event may have.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[expect(missing_docs, reason = "each variant is named after its field in the trace")]
        pub enum Name {
            $($name,)*
        }

        impl Name {
            /// The number of names.
            pub const COUNT: usize = [$($text),*].len();

            /// A compile-time [`Name::from_text`], so that a table row with an unlisted field does
            /// not compile.
            pub(crate) const fn from_text_at_compile_time(text: &str) -> Name {
                $(if text.as_bytes().eq_ignore_ascii_case($text.as_bytes()) {
                    return Name::$name;
                })*
                panic!("a row in table.rs uses an unknown event field; add the field to names.rs")
            }

            /// Returns the field's name in a trace.
            pub fn text(self) -> &'static str {
                [$($text),*][self as usize]
            }

            /// Returns the field that has this name in a trace.
            pub fn from_text(text: &str) -> Option<Name> {
                match text {
                    $($text => Some(Name::$name),)*
                    _ => None,
                }
            }
        }
    };
}

impl AsRef<str> for Name {
    fn as_ref(&self) -> &str {
        self.text()
    }
}

names! {
    Topic = "topic",
    Event = "event",
    Server = "server",
    Servers = "servers",
    Incarnation = "life",
    Term = "term",
    Role = "role",
    VotedFor = "voted_for",
    Commit = "commit",
    Log = "log",
    LastLogIndex = "last_log_index",
    Index = "index",
    From = "from",
    To = "to",
    Entries = "entries",
    EntryTerm = "entry_term",
    Prev = "prev",
    At = "at",
    Candidate = "candidate",
    CandidateTerm = "candidate_term",
    CandidateLastIndex = "candidate_last_index",
    CandidateLastTerm = "candidate_last_term",
    LastIndex = "last_index",
    LastTerm = "last_term",
    VoteGranted = "vote_granted",
    Why = "why",
    Call = "call",
    Method = "method",
    Bytes = "bytes",
    Says = "says",
    Request = "request",
    Requests = "requests",
    Percent = "percent",
    One = "one",
    Other = "other",
    Client = "client",
    Op = "op",
    Key = "key",
    Value = "value",
    Output = "output",
    Num = "num",
    Gid = "gid",
    Shards = "shards",
    Keys = "keys",
    Shard = "shard",
    Owner = "owner",
    Title = "title",
    Text = "text",
    Since = "since",
    Until = "until",
    File = "file",
    Line = "line",
    OnDisk = "on_disk",
    OnThreads = "on_threads",
}

#[cfg(test)]
mod tests {
    use super::{super::read::Event, Name};

    /// A field can be looked up both by its `Name` and by its name in the trace, which existing
    /// programs rely on.
    #[test]
    fn a_field_can_be_looked_up_by_variant_or_by_string() {
        let fields =
            serde_json::from_str(r#"{"server": "a", "term": 3, "key": ""}"#).expect("an event");
        let event = Event { line: 1, fields };
        assert_eq!([event.text(Name::Server), event.text("server")], [Some("a"); 2]);
        assert_eq!(event.text(Name::Key), None, "empty text counts as missing");
        assert_eq!([event.number(Name::Term), event.number("term")], [Some(3); 2]);
    }
}
