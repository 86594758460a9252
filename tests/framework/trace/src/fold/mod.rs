//! Replaces repeated events with a count. This applies to heartbeats, failed elections, unanswered
//! calls, and the start of all servers.
//!
//! | file | purpose |
//! | --- | --- |
//! | `kind` | decides which events repeat each other, and which are progress |
//! | `tally` | summarizes the folded events |
//!
//! An event is omitted if one of the same kind has been shown since the run last made progress.
//! Everything that is hidden can therefore be read a few lines above, except for its time, term and
//! index.

mod kind;
mod tally;

use std::collections::HashSet;

use self::kind::EventClassifier;
use crate::{Event, row::FoldingEffect};

/// The servers' start is folded only if it has at least this many events.
const STARTUP_EVENTS_MIN: usize = 3;

/// One row of the output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Row {
    /// An event, by its index.
    Event(usize),
    /// Events that are omitted.
    Folded(FoldedEvents),
}

impl Row {
    /// Returns the index of the row's first event.
    pub fn first_event_index(&self) -> usize {
        match self {
            Row::Event(index) => *index,
            Row::Folded(folded) => folded.events.first().copied().unwrap_or(0),
        }
    }
}

/// A sequence of events that is omitted, because each repeats an event that is shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoldedEvents {
    /// The indexes of the omitted events.
    pub events: Vec<usize>,
    /// A summary of how many events were omitted, of which kinds, and over how much time.
    pub text: String,
}

/// Returns rows for all events that `shows` accepts, with repeated events folded. Events whose
/// indexes are in `keys` are never folded. `events` must be in time order.
pub fn fold_events(events: &[&Event], keys: &[usize], shows: impl Fn(&Event) -> bool) -> Vec<Row> {
    let (mut folding, mut kinds) = (FoldingState::default(), EventClassifier::default());
    for (index, event) in events.iter().enumerate() {
        let (effect, kind) = kinds.classify(event);
        let effect = if keys.contains(&index) { FoldingEffect::Step } else { effect };
        folding.add_event(events, (index, shows(event)), effect, kind);
    }
    folding.flush_repeated_events(events);
    folding.flush_startup_events(events);
    folding.rows
}

/// The state of [`fold_events`] while it goes through the events.
#[derive(Default)]
struct FoldingState {
    rows: Vec<Row>,
    /// The kinds of event that have been shown since the run last made progress.
    seen: HashSet<u64>,
    /// The indexes of the repeated events since the last row, which are not yet in `rows`.
    repeated: Vec<usize>,
    /// The start-up events, before anything else has happened.
    boot: Vec<usize>,
    has_begun: bool,
}

impl FoldingState {
    /// Processes the event at `index`. It becomes a row, or is kept for folding, unless `is_shown`
    /// is false. `kind` is the hash that the event shares with its repetitions.
    fn add_event(
        &mut self,
        events: &[&Event],
        (index, is_shown): (usize, bool),
        effect: FoldingEffect,
        kind: u64,
    ) {
        if !self.has_begun && effect == FoldingEffect::Start {
            return self.boot.extend(is_shown.then_some(index));
        }
        if !self.has_begun && effect != FoldingEffect::Title {
            self.has_begun = true;
            self.flush_startup_events(events);
        }
        if matches!(effect, FoldingEffect::Step | FoldingEffect::Start) {
            self.flush_repeated_events(events);
            self.seen.clear();
        }
        if is_shown && effect == FoldingEffect::Routine && !self.seen.insert(kind) {
            self.repeated.push(index);
        } else if is_shown {
            self.flush_repeated_events(events);
            self.rows.push(Row::Event(index));
        }
    }

    /// Outputs the pending repetitions, either individually or as a count.
    fn flush_repeated_events(&mut self, events: &[&Event]) {
        if self.repeated.is_empty() {
            return;
        }
        let repeated = std::mem::take(&mut self.repeated);
        if let Some(text) = tally::summarize_repeated_events(
            &repeated.iter().map(|&index| events[index]).collect::<Vec<_>>(),
        ) {
            self.rows.push(Row::Folded(FoldedEvents { text, events: repeated }));
        } else {
            self.rows.extend(repeated.into_iter().map(Row::Event));
        }
    }

    /// Outputs the start-up events as one folded row, or individually if there are only a few.
    fn flush_startup_events(&mut self, events: &[&Event]) {
        let boot = std::mem::take(&mut self.boot);
        if boot.len() < STARTUP_EVENTS_MIN {
            return self.rows.extend(boot.into_iter().map(Row::Event));
        }
        let text = tally::summarize_startup_events(boot.iter().map(|&index| events[index]));
        // Insert the folded row before the test's title, which may have been emitted while the
        // servers were starting.
        self.rows.insert(0, Row::Folded(FoldedEvents { text, events: boot }));
    }
}

#[cfg(test)]
mod tests;
