//! One event of the run, while it is looked at and written down.

use std::{
    cell::RefCell,
    fmt::{self, Write as _},
};

use rustc_hash::FxHashMap;
use serde::Serialize;
use trace::{Fields, Name, VALUE_CHARACTERS};
use tracing::{
    Event,
    callsite::Identifier,
    field::{Field, Visit},
};

use crate::filter::Filter;

/// An event's fields; the message goes under `event`. There are hundreds of thousands in a run, so all texts share one allocation.
pub(crate) struct Row {
    cells: Vec<(&'static str, Cell)>,
    /// The position of each known field's cell, counted from 1.
    places: [u8; Name::COUNT],
    /// Which fields of the event are known, by their numbers in it.
    known: Known,
    texts: String,
    filter: Filter,
}

type Known = &'static [Option<Name>];

thread_local! {
    /// The fields of the events that a place in the code emits are always the same.
    static PLACES: RefCell<FxHashMap<Identifier, Known>> = RefCell::default();
    /// The buffers of the last row, for the next one.
    static SPARE: std::cell::Cell<Buffers> = const { std::cell::Cell::new((Vec::new(), String::new())) };
}

type Buffers = (Vec<(&'static str, Cell)>, String);

impl Drop for Row {
    fn drop(&mut self) {
        let (mut cells, mut texts) = (std::mem::take(&mut self.cells), std::mem::take(&mut self.texts));
        cells.clear();
        texts.clear();
        // A thread that ends has no use for it any more.
        SPARE.try_with(|spare| spare.set((cells, texts))).ok();
    }
}

pub(crate) enum Cell {
    Number(u64),
    Signed(i64),
    Flag(bool),
    /// A range of the texts.
    Text(usize, usize),
}

/// A cell as it is written down.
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

/// The last characters of a text.
fn last(text: &str, characters: usize) -> &str {
    let skipped = text.chars().count().saturating_sub(characters);
    text.char_indices().nth(skipped).map_or("", |(at, _)| &text[at..])
}

impl Row {
    /// Unless it `wants_all`, it takes in only what the checks look at.
    pub(crate) fn new(wants_all: bool) -> Self {
        let (cells, texts) = SPARE.try_with(std::cell::Cell::take).unwrap_or_default();
        let places = [0; Name::COUNT];
        Row { cells, places, known: &[], texts, filter: Filter::new(wants_all) }
    }

    /// Takes in the fields of this event.
    pub(crate) fn fill(&mut self, event: &Event<'_>) {
        self.known = PLACES.with_borrow_mut(|places| {
            let place = event.metadata().callsite();
            *places.entry(place).or_insert_with(|| {
                let names = event.metadata().fields().iter().map(|field| Name::of(on_tape(field.name())));
                Vec::leak(names.collect())
            })
        });
        event.record(self);
    }

    /// Whether somebody has a use for it.
    pub(crate) fn is_checked(&self) -> bool {
        self.filter.wants_event()
    }

    /// All fields, as they are written down.
    pub(crate) fn written(&self) -> impl Iterator<Item = (&'static str, Value<'_>)> {
        self.cells.iter().map(|(name, cell)| (*name, self.value(name, cell)))
    }

    /// The network's words for a storm.
    pub(crate) fn storm(&self) -> String {
        let (text, number) = (
            |field: Name| self.text(field).unwrap_or_default(),
            |field: Name| self.number(field).unwrap_or(0),
        );
        let (requests, percent) = (number(Name::Requests), number(Name::Percent));
        let (from, request) = (text(Name::From), text(Name::Request));
        format!("{requests} requests within one millisecond, {percent} % of them {request} of {from}")
    }

    fn put(&mut self, field: &Field, cell: Cell) {
        self.place(on_tape(field.name()), self.known[field.index()], cell);
    }

    /// One more field.
    pub(crate) fn add(&mut self, name: &'static str, cell: Cell) {
        let name = on_tape(name);
        self.place(name, Name::of(name), cell);
    }

    fn place(&mut self, name: &'static str, known: Option<Name>, cell: Cell) {
        self.cells.push((name, cell));
        if let Some(known) = known {
            self.places[known as usize] = u8::try_from(self.cells.len()).unwrap_or(0);
        }
    }

    /// One more field with a text.
    pub(crate) fn add_text(&mut self, name: &'static str, text: &str) {
        let cell = self.keep(text);
        self.add(name, cell);
    }

    fn keep(&mut self, text: &str) -> Cell {
        let start = self.texts.len();
        self.texts.push_str(text);
        Cell::Text(start, self.texts.len())
    }

    fn value(&self, name: &str, cell: &Cell) -> Value<'_> {
        match *cell {
            Cell::Number(number) => Value::Number(number),
            Cell::Signed(number) => Value::Signed(number),
            Cell::Flag(flag) => Value::Flag(flag),
            Cell::Text(start, end) if matches!(name, "value" | "output") => {
                Value::Text(last(&self.texts[start..end], VALUE_CHARACTERS))
            }
            Cell::Text(start, end) => Value::Text(&self.texts[start..end]),
        }
    }
}

/// What `tracing` calls the message is the event.
fn on_tape(name: &'static str) -> &'static str {
    if name == "message" { "event" } else { name }
}

impl Row {
    fn cell(&self, name: Name) -> Option<&Cell> {
        let place = usize::from(self.places[name as usize]).checked_sub(1)?;
        Some(&self.cells[place].1)
    }
}

impl Fields for Row {
    fn any_text(&self, field: Name) -> Option<&str> {
        match *self.cell(field)? {
            Cell::Text(start, end) => Some(&self.texts[start..end]),
            _ => None,
        }
    }

    fn number(&self, field: Name) -> Option<u64> {
        match *self.cell(field)? {
            Cell::Number(number) => Some(number),
            Cell::Signed(number) => number.try_into().ok(),
            _ => None,
        }
    }

    fn flag(&self, field: Name) -> Option<bool> {
        match *self.cell(field)? {
            Cell::Flag(flag) => Some(flag),
            _ => None,
        }
    }
}

impl Visit for Row {
    fn record_u64(&mut self, field: &Field, value: u64) {
        // `server = me` means the server's name.
        if field.name() == "server" {
            return self.record_str(field, &value.to_string());
        }
        self.put(field, Cell::Number(value));
    }
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.put(field, Cell::Signed(value));
    }
    fn record_bool(&mut self, field: &Field, value: bool) {
        self.put(field, Cell::Flag(value));
    }
    fn record_str(&mut self, field: &Field, value: &str) {
        self.filter.see(field.name(), value);
        if self.filter.wants_event() {
            let cell = self.keep(value);
            self.put(field, cell);
        }
    }
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        if self.filter.wants_field(field.name()) {
            let start = self.texts.len();
            write!(self.texts, "{value:?}").expect("a String takes everything");
            self.put(field, Cell::Text(start, self.texts.len()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Goal: an event may have a term as any type of number. Method: `term = 3` is a signed one.
    #[test]
    fn a_number_is_a_number() {
        for (cell, number) in [
            (Cell::Number(3), Some(3)),
            (Cell::Signed(3), Some(3)),
            (Cell::Signed(-3), None),
            (Cell::Flag(true), None),
        ] {
            let mut row = Row::new(false);
            row.add("term", cell);
            assert_eq!(row.number(Name::Term), number);
        }
    }

    #[test]
    fn of_long_values_the_end_is_written_down() {
        let mut row = Row::new(true);
        let long = "a".repeat(VALUE_CHARACTERS) + "é";
        for name in ["message", "value", "output", "why"] {
            row.add_text(name, &long);
        }
        let written: Vec<(&str, usize)> = row
            .written()
            .map(|(name, value)| match value {
                Value::Text(text) => (name, text.chars().count()),
                _ => panic!("it is text"),
            })
            .collect();
        let (all, end) = (VALUE_CHARACTERS + 1, VALUE_CHARACTERS);
        assert_eq!(written, [("event", all), ("value", end), ("output", end), ("why", all)]);
        assert_eq!(row.any_text(Name::Event), Some(&*long));
        assert_eq!(row.any_text(Name::Key), None);
    }
}
