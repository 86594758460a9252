//! What one process has printed and done, in order.
//!
//! Its events come from `src/given/apps/timeline.rs` of the lab, as lines among its prints.

use std::{collections::VecDeque, time::UNIX_EPOCH};

use serde_json::{Value, json};

/// The start of an event in a process's output. The control character separates JSON texts.
const EVENT_PREFIX: &[u8] = b"\x1e[";
/// No event is longer than this, because the given code shortens the texts in it.
const EVENT_BYTES_MAX: usize = 4096;
/// This many entries are kept from the beginning of a history, and as many from its end. A worker
/// that polls without a pause has thousands in each second.
const ENTRIES_PER_END_MAX: usize = 2000;
/// The maximum number of bytes that are kept of a printed line.
const PRINT_BYTES_MAX: usize = 400;

/// Returns the time on the clock that all processes share.
pub(crate) fn micros_since_1970() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_micros() as u64
}

/// Removes the event with which `line` ends, and returns it. What remains is an unfinished print.
pub(crate) fn split_off_event(line: &mut Vec<u8>) -> Option<Vec<u8>> {
    // Searching costs more than anything else that happens to a print, so first look at the end.
    let candidate = line.ends_with(b"}]\n").then_some(&*line)?;
    let start = candidate.windows(EVENT_PREFIX.len()).rposition(|bytes| bytes == EVENT_PREFIX)?;
    Some(line.split_off(start).split_off(1))
}

/// Removes and returns the end of an unfinished `line`, if an event may begin there.
pub(crate) fn split_off_unfinished_event(line: &mut Vec<u8>) -> Vec<u8> {
    let distance = line.iter().rev().take(EVENT_BYTES_MAX).position(|it| *it == EVENT_PREFIX[0]);
    distance.map_or_else(Vec::new, |distance| line.split_off(line.len() - 1 - distance))
}

/// An event of a process, with its time in microseconds since 1970.
pub(crate) struct ProcessEvent {
    pub(crate) at: u64,
    pub(crate) name: String,
    pub(crate) fields: Value,
}

impl ProcessEvent {
    pub(crate) fn new(at: u64, name: &str, fields: Value) -> Self {
        Self { at, name: name.to_owned(), fields }
    }
}

/// An entry is decoded only when it is needed, which it is not in most runs.
enum Entry {
    /// A printed line, and when the test read it.
    Print(u64, Vec<u8>),
    /// The JSON array `[time, name, fields]`.
    Event(Vec<u8>),
}

/// A process's prints and events. Only the beginning and the end of a long history are kept.
#[derive(Default)]
pub(crate) struct History {
    first: Vec<Entry>,
    omitted: u64,
    last: VecDeque<Entry>,
    print_count: u64,
    last_print_at: u64,
    last_event_at: u64,
}

impl History {
    pub(crate) fn add_print(&mut self, line: &[u8]) {
        let line = line.trim_ascii_end();
        if !line.is_empty() {
            let beginning = line[..line.len().min(PRINT_BYTES_MAX)].to_vec();
            self.print_count += 1;
            self.last_print_at = micros_since_1970();
            self.add(Entry::Print(self.last_print_at, beginning));
        }
    }

    /// Adds an event that `split_off_event` has returned.
    pub(crate) fn add_reported_event(&mut self, event: Vec<u8>) {
        self.last_event_at = micros_since_1970();
        self.add(Entry::Event(event));
    }

    /// Adds something that the test does to the process now.
    pub(crate) fn add_action(&mut self, name: &str) {
        self.add_reported_event(json!([micros_since_1970(), name, {}]).to_string().into_bytes());
    }

    /// Returns how many lines the process has printed, including those that are not kept.
    pub(crate) fn print_count(&self) -> u64 {
        self.print_count
    }

    /// Returns when the last print was added, or 0 if there is none.
    pub(crate) fn last_print_at(&self) -> u64 {
        self.last_print_at
    }

    /// Returns when the last event other than a print was added, or 0 if there is none.
    pub(crate) fn last_event_at(&self) -> u64 {
        self.last_event_at
    }

    fn add(&mut self, entry: Entry) {
        if self.first.len() < ENTRIES_PER_END_MAX {
            return self.first.push(entry);
        }
        if self.last.len() == ENTRIES_PER_END_MAX {
            self.last.pop_front();
            self.omitted += 1;
        }
        self.last.push_back(entry);
    }

    /// Returns the events in order, with the event `omitted` in the place of any that are not kept.
    pub(crate) fn events(&self) -> Vec<ProcessEvent> {
        let decode = |entry: &Entry| match entry {
            Entry::Print(at, line) => {
                let text = String::from_utf8_lossy(line);
                Some(ProcessEvent::new(*at, "print", json!({ "text": text })))
            }
            Entry::Event(bytes) => {
                let (at, name, fields) = serde_json::from_slice(bytes).ok()?;
                Some(ProcessEvent { at, name, fields }).filter(|event| event.fields.is_object())
            }
        };
        let mut events: Vec<_> = self.first.iter().filter_map(decode).collect();
        if let Some(before) = events.last().filter(|_| self.omitted > 0) {
            events.push(ProcessEvent::new(before.at, "omitted", json!({ "count": self.omitted })));
        }
        events.extend(self.last.iter().filter_map(decode));
        // The test may have read a print late, but it was printed before the next event.
        let mut next = u64::MAX;
        for event in events.iter_mut().rev() {
            if event.name == "print" {
                event.at = event.at.min(next);
            }
            next = event.at;
        }
        events
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_event_is_separated_from_the_print_that_it_interrupts() {
        let mut line = b"half a\x1e[7,\"map\",{}]\n".to_vec();
        assert_eq!(split_off_event(&mut line).as_deref(), Some(&b"[7,\"map\",{}]\n"[..]));
        assert_eq!(line, b"half a");
        assert_eq!(split_off_event(&mut b"[{}]\n".to_vec()), None);
        line.extend(b"\x1e[7,");
        assert_eq!(split_off_unfinished_event(&mut line), b"\x1e[7,");
        assert_eq!(split_off_unfinished_event(&mut line), b"");
    }

    #[test]
    fn a_long_history_keeps_both_ends_and_prints_precede_the_next_event() {
        let mut history = History::default();
        (0..2 * ENTRIES_PER_END_MAX + 4).for_each(|_| history.add_print(b"polling\n"));
        history.add_reported_event(b"[7,\"map\",{}]".to_vec());
        let events = history.events();
        assert_eq!(events.len(), 2 * ENTRIES_PER_END_MAX + 1);
        assert_eq!(events[ENTRIES_PER_END_MAX].fields, json!({ "count": 5 }));
        assert_eq!(events[events.len() - 2].at, 7);
    }
}
