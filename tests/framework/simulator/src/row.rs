//! Holds one event while it is checked and recorded.

use std::{
    cell::RefCell,
    fmt::{self, Write as _},
};

use rustc_hash::FxHashMap;
use serde::Serialize;
use trace::{Fields, Name, RECORDED_VALUE_CHARACTERS_MAX};
use tracing::{
    Event,
    callsite::Identifier,
    field::{Field, Visit},
};

use crate::filter::TraceEventFilter;

/// An event's fields. The message is stored under `event`. A run has hundreds of thousands of
/// events, so all strings share one allocation.
pub(crate) struct EventFields {
    cells: Vec<(&'static str, FieldValue)>,
    /// For each field name that the checks use, the one-based position of that field in `cells`,
    /// or 0 if the event lacks the field.
    places: [u8; Name::COUNT],
    /// For each of the event's fields, by field index, its [`Name`] if the checks use that field.
    known: CheckedFieldNames,
    texts: String,
    filter: TraceEventFilter,
}

/// For each field of an event, its [`Name`] if the checks use that field, or else `None`.
type CheckedFieldNames = &'static [Option<Name>];

thread_local! {
    /// Caches the [`Name`] of each field for every call site, since a call site always emits the
    /// same fields.
    static FIELDS_BY_CALL_SITE: RefCell<FxHashMap<Identifier, CheckedFieldNames>> = RefCell::default();
    /// The previous row's buffers, which the next row reuses.
    static SPARE: std::cell::Cell<EventBuffers> = const { std::cell::Cell::new((Vec::new(), String::new())) };
}

/// The `cells` and `texts` buffers of an `EventFields`, kept so that their allocations can be
/// reused.
type EventBuffers = (Vec<(&'static str, FieldValue)>, String);

impl Drop for EventFields {
    fn drop(&mut self) {
        let (mut cells, mut texts) =
            (std::mem::take(&mut self.cells), std::mem::take(&mut self.texts));
        cells.clear();
        texts.clear();
        // This fails only if the thread is exiting, and then the buffers are no longer needed.
        SPARE.try_with(|spare| spare.set((cells, texts))).ok();
    }
}

/// The value of one field of an event.
pub(crate) enum FieldValue {
    Number(u64),
    Signed(i64),
    Flag(bool),
    /// A byte range in the row's `texts`.
    Text(usize, usize),
}

/// A field's value in the form in which it is serialized.
#[derive(Serialize)]
#[serde(untagged)]
pub(crate) enum Value<'a> {
    Number(u64),
    Signed(i64),
    Flag(bool),
    Text(&'a str),
}

impl fmt::Display for Value<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Number(number) => number.fmt(f),
            Value::Signed(number) => number.fmt(f),
            Value::Flag(flag) => flag.fmt(f),
            Value::Text(text) => f.write_str(text),
        }
    }
}

/// Returns the last `characters` characters of a text.
fn last_characters(text: &str, characters: usize) -> &str {
    let skipped = text.chars().count().saturating_sub(characters);
    text.char_indices().nth(skipped).map_or("", |(at, _)| &text[at..])
}

impl EventFields {
    /// Creates an empty row. Unless `wants_all` is true, it stores only the fields that the checks
    /// need.
    pub(crate) fn new(wants_all: bool) -> Self {
        let (cells, texts) = SPARE.try_with(std::cell::Cell::take).unwrap_or_default();
        let places = [0; Name::COUNT];
        EventFields { cells, places, known: &[], texts, filter: TraceEventFilter::new(wants_all) }
    }

    /// Stores the fields of this event.
    pub(crate) fn fill_from_event(&mut self, event: &Event<'_>) {
        self.known = FIELDS_BY_CALL_SITE.with_borrow_mut(|places| {
            let place = event.metadata().callsite();
            *places.entry(place).or_insert_with(|| {
                let names = event
                    .metadata()
                    .fields()
                    .iter()
                    .map(|field| Name::from_text(name_in_trace(field.name())));
                Vec::leak(names.collect())
            })
        });
        event.record(self);
    }

    /// Returns whether the filter accepted the event.
    pub(crate) fn is_accepted_by_filter(&self) -> bool {
        self.filter.wants_event()
    }

    /// Returns all fields in the form in which they are serialized.
    pub(crate) fn fields_for_trace(&self) -> impl Iterator<Item = (&'static str, Value<'_>)> {
        self.cells.iter().map(|(name, cell)| (*name, self.value_for_trace(name, cell)))
    }

    /// Describes the message storm that this network event reports.
    pub(crate) fn describe_storm(&self) -> String {
        let (text, number) = (
            |field: Name| self.text(field).unwrap_or_default(),
            |field: Name| self.number(field).unwrap_or(0),
        );
        let (requests, percent) = (number(Name::Requests), number(Name::Percent));
        let (from, request) = (text(Name::From), text(Name::Request));
        format!(
            "{requests} requests within one millisecond, {percent} % of them `{request}` requests from {from}"
        )
    }

    /// Stores the value of a field that `tracing` is visiting.
    fn add_visited_field(&mut self, field: &Field, cell: FieldValue) {
        self.push_field(name_in_trace(field.name()), self.known[field.index()], cell);
    }

    /// Adds a field.
    pub(crate) fn add(&mut self, name: &'static str, cell: FieldValue) {
        let name = name_in_trace(name);
        self.push_field(name, Name::from_text(name), cell);
    }

    /// Appends a field, and remembers its position if the checks look it up by name.
    fn push_field(&mut self, name: &'static str, known: Option<Name>, cell: FieldValue) {
        self.cells.push((name, cell));
        if let Some(known) = known {
            self.places[known as usize] = u8::try_from(self.cells.len()).unwrap_or(0);
        }
    }

    /// Adds a text field.
    pub(crate) fn add_text(&mut self, name: &'static str, text: &str) {
        let cell = self.store_text(text);
        self.add(name, cell);
    }

    /// Copies the text into the row's shared buffer, and returns a cell that refers to it.
    fn store_text(&mut self, text: &str) -> FieldValue {
        let start = self.texts.len();
        self.texts.push_str(text);
        FieldValue::Text(start, self.texts.len())
    }

    /// Returns a cell's value for the trace. Only the end of a long `value` or `output` field is
    /// kept.
    fn value_for_trace(&self, name: &str, cell: &FieldValue) -> Value<'_> {
        match *cell {
            FieldValue::Number(number) => Value::Number(number),
            FieldValue::Signed(number) => Value::Signed(number),
            FieldValue::Flag(flag) => Value::Flag(flag),
            FieldValue::Text(start, end) if matches!(name, "value" | "output") => {
                Value::Text(last_characters(&self.texts[start..end], RECORDED_VALUE_CHARACTERS_MAX))
            }
            FieldValue::Text(start, end) => Value::Text(&self.texts[start..end]),
        }
    }
}

/// Returns a field's name in the trace, where `tracing`'s `message` is called `event`.
fn name_in_trace(name: &'static str) -> &'static str {
    if name == "message" { "event" } else { name }
}

impl EventFields {
    fn field_value(&self, name: Name) -> Option<&FieldValue> {
        let place = usize::from(self.places[name as usize]).checked_sub(1)?;
        Some(&self.cells[place].1)
    }
}

impl Fields for EventFields {
    fn possibly_empty_text(&self, field: Name) -> Option<&str> {
        match *self.field_value(field)? {
            FieldValue::Text(start, end) => Some(&self.texts[start..end]),
            _ => None,
        }
    }

    fn number(&self, field: Name) -> Option<u64> {
        match *self.field_value(field)? {
            FieldValue::Number(number) => Some(number),
            FieldValue::Signed(number) => number.try_into().ok(),
            _ => None,
        }
    }

    fn flag(&self, field: Name) -> Option<bool> {
        match *self.field_value(field)? {
            FieldValue::Flag(flag) => Some(flag),
            _ => None,
        }
    }
}

impl Visit for EventFields {
    fn record_u64(&mut self, field: &Field, value: u64) {
        // An event may give the server as a number, as in `server = me`. That number is the
        // server's name, so store it as text.
        if field.name() == "server" {
            return self.record_str(field, &value.to_string());
        }
        self.add_visited_field(field, FieldValue::Number(value));
    }
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.add_visited_field(field, FieldValue::Signed(value));
    }
    fn record_bool(&mut self, field: &Field, value: bool) {
        self.add_visited_field(field, FieldValue::Flag(value));
    }
    fn record_str(&mut self, field: &Field, value: &str) {
        self.filter.inspect_text_field(field.name(), value);
        if self.filter.wants_event() {
            let cell = self.store_text(value);
            self.add_visited_field(field, cell);
        }
    }
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        if self.filter.wants_field(field.name()) {
            let start = self.texts.len();
            write!(self.texts, "{value:?}").expect("a String takes everything");
            self.add_visited_field(field, FieldValue::Text(start, self.texts.len()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An event's term may have any integer type. For example, `term = 3` is signed.
    #[test]
    fn numbers_are_recorded_as_numbers() {
        for (cell, number) in [
            (FieldValue::Number(3), Some(3)),
            (FieldValue::Signed(3), Some(3)),
            (FieldValue::Signed(-3), None),
            (FieldValue::Flag(true), None),
        ] {
            let mut row = EventFields::new(false);
            row.add("term", cell);
            assert_eq!(row.number(Name::Term), number);
        }
    }

    #[test]
    fn only_the_end_of_a_long_value_is_recorded() {
        let mut row = EventFields::new(true);
        let long = "a".repeat(RECORDED_VALUE_CHARACTERS_MAX) + "é";
        for name in ["message", "value", "output", "why"] {
            row.add_text(name, &long);
        }
        let written: Vec<(&str, usize)> = row
            .fields_for_trace()
            .map(|(name, value)| match value {
                Value::Text(text) => (name, text.chars().count()),
                _ => panic!("it is text"),
            })
            .collect();
        let (all, end) = (RECORDED_VALUE_CHARACTERS_MAX + 1, RECORDED_VALUE_CHARACTERS_MAX);
        assert_eq!(written, [("event", all), ("value", end), ("output", end), ("why", all)]);
        assert_eq!(row.possibly_empty_text(Name::Event), Some(&*long));
        assert_eq!(row.possibly_empty_text(Name::Key), None);
    }
}
