//! Describes an event by filling its fields into the templates of its row in the table.

use serde_json::Value;

use crate::{
    Event, EventKind, Importance, Message, Name,
    row::{Lane, Wording},
    table::with_ellipsis_if_truncated,
};

/// The fields that an event's details omit, because they are already shown as its position, lane or
/// colour, or as the server's state.
const FIELDS_SHOWN_ELSEWHERE: [&str; 11] = [
    "t",
    "target",
    "topic",
    "event",
    "server",
    "life",
    "term",
    "role",
    "voted_for",
    "commit",
    "log",
];

/// The maximum number of characters in a label.
const LABEL_CHARACTERS_MAX: usize = 120;
/// The maximum number of characters in a value on a page, which should not hold whole databases.
pub(crate) const DISPLAYED_VALUE_CHARACTERS_MAX: usize = 300;

/// The sentence that describes an event in a summary.
pub struct SummarySentence {
    /// The whole sentence.
    pub text: String,
    /// The plural form of the sentence, without its subject. It follows the names of several
    /// servers that have this event at the same time.
    pub plural: Option<String>,
    /// How important the event is in a summary.
    pub weight: Importance,
    /// Whether a server has this event for one log entry after another, so that a summary needs
    /// only the last event of the series.
    pub is_series: bool,
}

impl Event {
    /// Returns the event's log line, with the topic, the term and what happened.
    pub fn log_line(&self) -> String {
        let row = self.presentation();
        let has_line =
            self.kind() != EventKind::Other && !matches!(row.lane, Lane::Sender | Lane::Receiver);
        let line = has_line
            .then(|| self.fill_template(row.line, &|field| self.field_as_text(field)))
            .flatten();
        let line = line.unwrap_or_else(|| {
            let fields =
                self.event_specific_fields().map(|(field, value)| format!(" {field}={value}"));
            self.name().to_owned() + &fields.collect::<String>()
        });
        let term = self.number(Name::Term).map_or_else(String::new, |term| format!(" T{term}"));
        format!("{}{term} {line}", self.topic())
    }

    /// For an event that belongs to `message`, returns the name of the sender or receiver at which
    /// the event happens, and the event's log line.
    pub fn message_line<'a>(&self, message: &Message<'a>) -> Option<(&'a str, String)> {
        let (row, Message { from, to, .. }) = (self.presentation(), *message);
        let line = self.fill_template(row.line, &|field| match field {
            "from" => Some(from.to_owned()),
            "to" => Some(to.to_owned()),
            "unawaited" => message.given_up.map(|_| "but nobody awaits this reply".to_owned()),
            _ => self.field_as_text(field),
        });
        Some((if row.lane == Lane::Sender { from } else { to }, line.filter(|_| !from.is_empty())?))
    }

    /// Returns the event's short label in a diagram.
    pub(crate) fn label(&self) -> String {
        let label = self
            .fill_template(self.presentation().label, &|field| self.field_as_text(field))
            .unwrap_or_else(|| self.name().to_owned());
        truncate_with_ellipsis(label.lines().next().unwrap_or_default(), LABEL_CHARACTERS_MAX)
    }

    /// Returns the details that a click in a diagram shows: every field that is not shown
    /// elsewhere, one per line.
    pub(crate) fn format_details(&self) -> String {
        self.event_specific_fields()
            .map(|(field, value)| {
                let is_clients_value = matches!(field, "value" | "output");
                let value =
                    if is_clients_value { with_ellipsis_if_truncated(&value) } else { value };
                format!(
                    "{field}: {}\n",
                    truncate_with_ellipsis(&value, DISPLAYED_VALUE_CHARACTERS_MAX)
                )
            })
            .collect()
    }

    /// Returns the sentence that describes the event in a summary. Most events have none.
    pub fn summary_sentence(&self) -> Option<SummarySentence> {
        let row = self.presentation();
        let value = |field: &str| match field {
            "server" | "candidate" => {
                self.field_as_text(field).map(|name| paper_style_server_name(&name))
            }
            _ => self.field_as_text(field),
        };
        let (text, plural) =
            (self.fill_template(row.sentence, &value)?, self.fill_template(row.plural, &value));
        Some(SummarySentence { text, plural, weight: row.weight, is_series: row.is_series })
    }

    /// Fills in a template. Returns `None` if the template is empty or needs a field that this
    /// event lacks.
    fn fill_template(
        &self,
        text: Wording,
        value: &dyn Fn(&str) -> Option<String>,
    ) -> Option<String> {
        let mut rest = match text {
            Wording::By(function) => return function(self),
            Wording::Template("") => return None,
            Wording::Template(template) => template,
        };
        let mut filled = String::new();
        while let Some(at) = rest.find(['{', '[']) {
            let is_field = rest[at..].starts_with('{');
            let (inner, after) = rest[at + 1..].split_once(if is_field { '}' } else { ']' })?;
            filled += &rest[..at];
            filled += &if is_field {
                value(inner)?
            } else {
                self.fill_template(inner.into(), value).unwrap_or_default()
            };
            rest = after;
        }
        Some(filled + rest)
    }

    fn field_as_text(&self, field: &str) -> Option<String> {
        self.fields.get(field).map(json_value_as_text).filter(|value| !value.is_empty())
    }

    /// Returns the names and values of the event's fields, except those in
    /// `FIELDS_SHOWN_ELSEWHERE`.
    fn event_specific_fields(&self) -> impl Iterator<Item = (&str, String)> {
        self.fields
            .fields_except(&FIELDS_SHOWN_ELSEWHERE)
            .into_iter()
            .map(|(field, value)| (field, json_value_as_text(value)))
    }
}

/// Formats a JSON value as text, without the quotes around a string.
fn json_value_as_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Returns a server's name in the paper's style, such as S1 for server 1.
pub fn paper_style_server_name(name: &str) -> String {
    let is_number = !name.is_empty() && name.bytes().all(|byte| byte.is_ascii_digit());
    format!("{}{name}", if is_number { "S" } else { "" })
}

/// Truncates a text to `characters_max` characters, and adds an ellipsis if it was longer.
pub fn truncate_with_ellipsis(text: &str, characters_max: usize) -> String {
    match text.char_indices().nth(characters_max) {
        Some((at, _)) => format!("{}…", &text[..at]),
        None => text.to_owned(),
    }
}

/// Formats a time in microseconds as seconds, such as `1.250 s`.
pub fn format_micros_as_seconds(micros: u64) -> String {
    format!("{:.3} s", micros as f64 / 1e6)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn event(fields: Value) -> Event {
        Event { line: 1, fields: serde_json::from_value(fields).expect("an object") }
    }

    #[test]
    fn a_reply_is_marked_if_its_caller_has_given_up() {
        let step = |name| {
            event(
                json!({"topic": "NET", "event": name, "call": 1, "from": "a", "to": "b", "method": "m"}),
            )
        };
        let line_of_reply = |names: &[&'static str]| {
            let events: Vec<_> = names.iter().copied().map(step).collect();
            let message = crate::Messages::new(&events).list[0];
            step("return").message_line(&message).expect("the sender has a name").1
        };
        assert_eq!(line_of_reply(&["send", "return"]), "#1 ← b");
        assert_eq!(
            line_of_reply(&["send", "give up", "return"]),
            "#1 ← b, but nobody awaits this reply"
        );
    }

    #[test]
    fn a_padded_value_is_shortened() {
        let op = format!("put('k', '{:.<250}', '1')", "v2");
        let call = json!({"topic": "CLIENT", "event": "call", "client": "c", "op": op, "key": ""});
        assert_eq!(
            event(call).log_line(),
            format!("CLIENT c calls put('k', '{:.<48}…', '1')", "v2")
        );
    }

    /// Students can emit their own events, with any topic and any fields.
    #[test]
    fn an_unknown_event_is_described_by_its_topic_or_name() {
        for (fields, line, label) in [
            (
                json!({"topic": "SHARD", "event": "frozen", "shard": 3}),
                "SHARD frozen shard=3",
                "shard 3 frozen",
            ),
            (
                json!({"topic": "SHARD", "event": "configuration", "num": "x", "gid": 1}),
                "SHARD configuration gid=1 num=x",
                "configuration x",
            ),
            (json!({"topic": "LOG", "event": "stored", "term": 2}), "LOG T2 stored", "stored"),
            (
                json!({"topic": "VOTE", "event": "asked for a vote"}),
                "VOTE asked for a vote",
                "asked for a vote",
            ),
            (
                json!({"topic": "MINE", "event": "{term} [x]", "term": 2}),
                "MINE T2 {term} [x]",
                "{term} [x]",
            ),
            (json!({"event": ["a", "b"]}), " ", "[\"a\",\"b\"]"),
        ] {
            let event = event(fields);
            assert_eq!(
                (event.kind(), &*event.log_line(), &*event.label()),
                (EventKind::Other, line, label)
            );
            assert!(event.summary_sentence().is_none(), "{line}");
        }
    }

    #[test]
    fn a_conditional_wording_overrides_the_default_wording() {
        let words = |from: u64| {
            let event = event(
                json!({"topic": "LOG", "event": "stored", "server": "2", "from": from, "last_log_index": 9}),
            );
            [event.label(), event.summary_sentence().expect("its row has one").text]
        };
        assert_eq!(words(9), ["stores 9", "S2 stores entry 9"]);
        assert_eq!(words(7), ["stores 7–9", "S2 stores entries 7 to 9"]);
    }

    #[test]
    fn the_end_of_a_long_value_is_marked() {
        let line = |output: &str| {
            let fields = json!({"topic": "CLIENT", "event": "return", "client": "c", "op": "Get", "key": "k", "output": output});
            event(fields).log_line()
        };
        let end = "é".repeat(crate::RECORDED_VALUE_CHARACTERS_MAX);
        assert_eq!(line(&end), format!("CLIENT c is answered: get('k') -> '…{end}'"));
        assert_eq!(line("é"), "CLIENT c is answered: get('k') -> 'é'");
    }

    #[test]
    fn optional_fields_may_be_missing() {
        let configuration = event(
            json!({"topic": "SHARD", "event": "configuration", "num": 2, "shards": "[100, 101]"}),
        );
        assert_eq!(
            configuration.kind(),
            EventKind::Configuration { num: 2, gid: None, shards: vec![100, 101] }
        );
        let failure = event(json!({"topic": "TEST", "event": "failure", "why": "no leader"}));
        assert_eq!(failure.kind(), EventKind::Fails { why: "no leader", file: "", line: 0 });
        assert_eq!(failure.log_line(), "TEST failure: no leader");
    }
}
