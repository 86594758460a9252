//! What only repeats is shown once, with a count: heartbeats, failed elections, calls that nobody answers, and the start of all servers.
//!
//! | file | its question |
//! | --- | --- |
//! | `kind` | which events say the same, and which ones change the course of things? |
//! | `tally` | what is said of the events that are left out? |
//!
//! An event is left out if one of the same kind has been shown since the last step forward. So nothing is hidden that cannot be read a
//! few lines above, but for its time, its term and its index.

mod kind;
mod tally;

use std::collections::HashSet;

use self::kind::Kinds;
use crate::{Event, row::Effect};

/// Fewer events of the start than this are shown.
const BOOT_MIN: usize = 3;

/// What is shown in one place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Row {
    /// An event, by its index.
    Event(usize),
    /// Events that are left out.
    Folded(Folded),
}

impl Row {
    /// The index of its first event.
    pub fn first(&self) -> usize {
        match self {
            Row::Event(index) => *index,
            Row::Folded(folded) => folded.events.first().copied().unwrap_or(0),
        }
    }
}

/// Events of the same kinds as others that are shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Folded {
    /// Their indices.
    pub events: Vec<usize>,
    /// How many, of what kinds, and for how long.
    pub text: String,
}

/// All events for which `shows` holds, those that only repeat others folded, but never those with the indices `keys`. `events` are in the
/// order of time.
pub fn rows(events: &[&Event], keys: &[usize], shows: impl Fn(&Event) -> bool) -> Vec<Row> {
    let (mut folding, mut kinds) = (Folding::default(), Kinds::default());
    for (index, event) in events.iter().enumerate() {
        let (effect, kind) = kinds.of(event);
        let effect = if keys.contains(&index) { Effect::Step } else { effect };
        folding.take(events, (index, shows(event)), effect, kind);
    }
    folding.close(events);
    folding.close_boot(events);
    folding.rows
}

#[derive(Default)]
struct Folding {
    rows: Vec<Row>,
    /// Kinds that have been shown since the last step.
    seen: HashSet<u64>,
    /// Repetitions since the last row.
    repeated: Vec<usize>,
    /// Events before anything has happened.
    boot: Vec<usize>,
    has_begun: bool,
}

impl Folding {
    fn take(&mut self, events: &[&Event], (index, is_shown): (usize, bool), effect: Effect, kind: u64) {
        if !self.has_begun && effect == Effect::Start {
            return self.boot.extend(is_shown.then_some(index));
        }
        if !self.has_begun && effect != Effect::Title {
            self.has_begun = true;
            self.close_boot(events);
        }
        if matches!(effect, Effect::Step | Effect::Start) {
            self.close(events);
            self.seen.clear();
        }
        if is_shown && effect == Effect::Routine && !self.seen.insert(kind) {
            self.repeated.push(index);
        } else if is_shown {
            self.close(events);
            self.rows.push(Row::Event(index));
        }
    }

    /// What has been held back is shown, or counted.
    fn close(&mut self, events: &[&Event]) {
        if self.repeated.is_empty() {
            return;
        }
        let repeated = std::mem::take(&mut self.repeated);
        if let Some(text) = tally::repeated(&repeated.iter().map(|&index| events[index]).collect::<Vec<_>>())
        {
            self.rows.push(Row::Folded(Folded { text, events: repeated }));
        } else {
            self.rows.extend(repeated.into_iter().map(Row::Event));
        }
    }

    fn close_boot(&mut self, events: &[&Event]) {
        let boot = std::mem::take(&mut self.boot);
        if boot.len() < BOOT_MIN {
            return self.rows.extend(boot.into_iter().map(Row::Event));
        }
        let text = tally::boot(boot.iter().map(|&index| events[index]));
        // Before the title of the test, which may have come while servers were started.
        self.rows.insert(0, Row::Folded(Folded { text, events: boot }));
    }
}

#[cfg(test)]
mod tests;
