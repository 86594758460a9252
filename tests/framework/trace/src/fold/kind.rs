//! Decides which events repeat each other.

use std::{
    cmp::Ordering,
    collections::HashMap,
    hash::{DefaultHasher, Hash, Hasher},
};

use crate::{Event, EventKind, Name, row::FoldingEffect};

/// The fields that are ignored when deciding whether one event repeats another: the time, counters
/// that grow with each repetition, and the server's state, whose changes have their own events. The
/// reason (`why`) is compared separately, [without its numbers](without_digits).
const IGNORED_FIELDS: [&str; 14] = [
    "t",
    "target",
    "life",
    "term",
    "candidate_term",
    "role",
    "commit",
    "log",
    "voted_for",
    "call",
    "bytes",
    "says",
    "waited",
    "why",
];
/// The fields that hold indexes of a growing log. They are ignored only if their value is a number,
/// because `from` can also name a message's sender.
const IGNORED_NUMERIC_FIELDS: [&str; 6] =
    ["index", "from", "entries", "last_log_index", "candidate_last_index", "last_index"];

/// Classifies events.
#[derive(Default)]
pub(super) struct EventClassifier {
    /// The hash of each call's `send` event, which is the only one that names the sender and the
    /// receiver.
    calls: HashMap<u64, u64>,
    /// The last index of each server's log.
    last_indices: HashMap<String, u64>,
}

impl EventClassifier {
    /// Returns how an event affects folding, and a hash that is the same for all events that repeat
    /// each other.
    pub(super) fn classify(&mut self, event: &Event) -> (FoldingEffect, u64) {
        let mut hasher = DefaultHasher::new();
        if event.topic() == "PRINT" {
            // A loop often prints a counter.
            (event.server(), event.text("text").map(without_digits)).hash(&mut hasher);
            return (FoldingEffect::Routine, hasher.finish());
        }
        event.fields.hash(&IGNORED_FIELDS, &IGNORED_NUMERIC_FIELDS, &mut hasher);
        if let Some(reason) = event.text(Name::Why) {
            without_digits(reason).hash(&mut hasher);
        }
        if let Some(call) = event.number(Name::Call) {
            if event.name() == "send" {
                self.calls.insert(call, hasher.finish());
            } else {
                self.calls.get(&call).hash(&mut hasher);
            }
            return (FoldingEffect::Routine, hasher.finish());
        }
        if event.topic() == "VOTE" {
            // If the vote was refused, `voted_for` is the candidate that got the vote instead.
            event.number(Name::VotedFor).hash(&mut hasher);
            // Hash only how the terms and logs of candidate and voter compare, not their values,
            // because that comparison is the reason for a refusal.
            compare_fields(event, [Name::CandidateTerm, Name::Term]).hash(&mut hasher);
            compare_fields(event, [Name::CandidateLastTerm, Name::LastTerm]).hash(&mut hasher);
            compare_fields(event, [Name::CandidateLastIndex, Name::LastIndex]).hash(&mut hasher);
        }
        (self.effect_on_folding(event), hasher.finish())
    }

    fn effect_on_folding(&mut self, event: &Event) -> FoldingEffect {
        let is_routine =
            matches!(event.kind(), EventKind::Stores { .. }) && self.log_has_only_grown(event);
        if is_routine { FoldingEffect::Routine } else { event.presentation().effect }
    }

    /// Returns whether a follower's log has only grown. Growth is routine until something is
    /// committed, but the removal of entries is significant.
    fn log_has_only_grown(&mut self, event: &Event) -> bool {
        let (Some(server), Some(last)) =
            (event.text(Name::Server), event.number(Name::LastLogIndex))
        else {
            return false;
        };
        self.last_indices.insert(server.to_owned(), last).is_none_or(|before| before < last)
    }
}

/// Removes the digits from a reason or a print, which may mention terms, indexes and counters.
fn without_digits(text: &str) -> String {
    text.chars().filter(|character| !character.is_ascii_digit()).collect()
}

/// Compares two numeric fields of an event. Returns `None` if the event lacks either field.
fn compare_fields(event: &Event, [one, other]: [Name; 2]) -> Option<Ordering> {
    Some(event.number(one)?.cmp(&event.number(other)?))
}
