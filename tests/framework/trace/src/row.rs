//! The columns of the table of events, and the macro that generates code from its rows.

use crate::{Event, Name};

/// The fields of an event from a live or a recorded run.
pub trait Fields {
    /// Returns a text field, which may be empty.
    fn possibly_empty_text(&self, field: Name) -> Option<&str>;
    /// Returns a numeric field.
    fn number(&self, field: Name) -> Option<u64>;
    /// Returns a Boolean field.
    fn flag(&self, field: Name) -> Option<bool>;

    /// Returns a text field. Empty text counts as missing.
    fn text(&self, field: Name) -> Option<&str> {
        self.possibly_empty_text(field).filter(|text| !text.is_empty())
    }
}

/// How an event is shown.
pub(crate) struct EventPresentation {
    pub(crate) lane: Lane,
    pub(crate) effect: FoldingEffect,
    /// The wording in `lab logs` and failure reports. If it is empty, the name and all fields are
    /// shown.
    pub(crate) line: Wording,
    /// The wording in the diagram of `lab view` and `lab play`.
    pub(crate) label: Wording,
    /// The wording in the event summary of `lab shrink` and `lab explore`. If it is empty, the
    /// summary omits the event.
    pub(crate) sentence: Wording,
    /// The plural form of `sentence`, without its subject. A summary puts it after the names of
    /// several servers that have this event at the same time.
    pub(crate) plural: Wording,
    pub(crate) weight: Importance,
    /// Whether a server has this event for one log entry after another, so that a summary needs
    /// only the last event of the series.
    pub(crate) is_series: bool,
    pub(crate) tally: FoldSummarizer,
}

impl EventPresentation {
    /// The presentation that applies wherever a row of the table of events does not set a value.
    pub(crate) const DEFAULT: EventPresentation = EventPresentation {
        lane: Lane::Server,
        effect: FoldingEffect::Routine,
        line: Wording::Template(""),
        label: Wording::Template("{event}"),
        sentence: Wording::Template(""),
        plural: Wording::Template(""),
        weight: Importance::Detail,
        is_series: false,
        tally: FoldSummarizer(|_| Vec::new()),
    };
}

/// The server's or clients' timeline on which an event is drawn or printed. An event that names a
/// server is on that server's timeline, unless the diagram has a lane for its group's shards.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lane {
    Server,
    /// The server or client that has sent the request.
    Sender,
    /// The server to which the request goes.
    Receiver,
    Clients,
    /// The shards of group `gid`.
    Shards,
}

/// How an event affects the folding of repeated events, which replaces them with one summary.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum FoldingEffect {
    /// The event is part of the servers' start if nothing else has happened yet, and counts as
    /// progress otherwise.
    Start,
    /// The title of the test.
    Title,
    /// The run has made progress, so later events are not treated as repetitions of events before
    /// this one.
    Step,
    /// The event is not progress, so repetitions of it can be folded.
    Routine,
}

/// How important an event is in a summary of a run. The variants are ordered from least to most
/// important.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Importance {
    /// A consequence of other events.
    Detail,
    /// A request, or a refusal.
    Minor,
    /// A vote, a commit, an answer.
    Major,
    /// A change of the leader.
    Leadership,
    /// A fault that the test or a schedule injects into servers or messages.
    Fault,
    /// The failure of the run.
    Failure,
}

/// How to describe an event in text: with a template, or with a function.
#[derive(Clone, Copy)]
pub(crate) enum Wording {
    Template(&'static str),
    /// A function, for wording that a template cannot express.
    By(fn(&Event) -> Option<String>),
}

impl From<&'static str> for Wording {
    fn from(template: &'static str) -> Self {
        Wording::Template(template)
    }
}

/// A function that summarizes folded events that belong to the same row of the table.
pub(crate) struct FoldSummarizer(pub(crate) fn(&[&Event]) -> Vec<String>);

/// A Rust type that a field in the table of events can have, and that can be read from an event.
pub(crate) trait EventFieldType<'a>: Sized {
    fn read(event: &'a dyn Fields, name: Name) -> Option<Self>;
}

impl EventFieldType<'_> for u64 {
    fn read(event: &dyn Fields, name: Name) -> Option<Self> {
        event.number(name)
    }
}

impl EventFieldType<'_> for bool {
    fn read(event: &dyn Fields, name: Name) -> Option<Self> {
        event.flag(name)
    }
}

impl<'a> EventFieldType<'a> for &'a str {
    fn read(event: &'a dyn Fields, name: Name) -> Option<Self> {
        event.possibly_empty_text(name)
    }
}

impl EventFieldType<'_> for Vec<u64> {
    fn read(event: &dyn Fields, name: Name) -> Option<Self> {
        serde_json::from_str(event.possibly_empty_text(name)?).ok()
    }
}

impl<'a, T: EventFieldType<'a>> EventFieldType<'a> for Option<T> {
    fn read(event: &'a dyn Fields, name: Name) -> Option<Self> {
        Some(T::read(event, name))
    }
}

/// Generates `TOPICS`, `EventKind` and `Event::presentation` from the table.
macro_rules! events {
    ($($topic:literal $(, $topic_column:ident: $topic_value:expr)* => {$(
        $(#[$doc:meta])*
        $variant:ident $({ $($field:ident: $type:ty $(= $default:expr)?),* })? = $($name:literal)|+
        $(, $column:ident: $value:expr)* $(=> if $condition:ident $(, $case_column:ident: $case_value:expr)*)?;
    )*})*) => {
        /// The topics of events, in the order of the course's own log topics.
        pub const TOPICS: [&str; [$($topic),*].len()] = [$($topic),*];

        /// The kind of an event, with the values of its fields.
        #[derive(Clone, Debug, PartialEq)]
        #[expect(missing_docs, reason = "the fields have the same names as in the trace")]
        pub enum EventKind<'a> {
            $($($(#[$doc])* $variant $({ $($field: $type),* })?,)*)*
            /// An event that is not in the table, such as a solution's own, or an event that lacks
            /// a field that its row requires.
            Other,
        }

        impl<'a> EventKind<'a> {
            /// Returns an event's variant, with the values of its fields.
            pub fn from_event(event: &'a dyn Fields) -> EventKind<'a> {
                let known = || Some(match (event.text(Name::Topic)?, event.text(Name::Event)?) {
                    $($(($topic, $($name)|+) => EventKind::$variant $({$(
                        $field: EventFieldType::read(event, const { Name::from_text_at_compile_time(stringify!($field)) })$(.or(Some($default)))??
                    ),*})?,)*)*
                    _ => return None,
                });
                known().unwrap_or(EventKind::Other)
            }
        }

        impl Event {
            /// Returns the row of the table that describes how this event is shown.
            #[allow(clippy::needless_update, clippy::match_single_binding, reason = "rows may be empty")]
            pub(crate) fn presentation(&self) -> EventPresentation {
                match self.topic() {
                    $($topic => {
                        let row = EventPresentation { $($topic_column: $topic_value.into(),)* ..EventPresentation::DEFAULT };
                        match self.name() {
                            $($($name)|+ => {
                                let row = EventPresentation { $($column: $value.into(),)* ..row };
                                $(if $condition(self) {
                                    return EventPresentation { $($case_column: $case_value.into(),)* ..row };
                                })?
                                row
                            })*
                            _ => row,
                        }
                    })*
                    _ => EventPresentation::DEFAULT,
                }
            }
        }
    };
}

pub(crate) use events;
