//! Finds the key that a failure is about.

use trace::{EventKind, Trace};

use crate::{HistorySubject, versioned::parse_operation};

/// The prefix of a failure that names a write that was applied too often.
const EXACTLY_ONCE_FAILURE_PREFIX: &str = "Exactly once ";
/// The prefix of a failure that says which value a read should have returned.
const LINEARIZABILITY_FAILURE_PREFIX: &str = "Linearizability ";

/// Returns the key, shard or client that the event at this index is about. For a failure, this is
/// the key that a client has just read, or else the key for which a client has waited longest.
pub fn subject_of_event(trace: &Trace, index: usize) -> Option<HistorySubject> {
    let event = trace.events.get(index)?;
    match event.kind() {
        EventKind::Calls { op, key, .. } | EventKind::IsAnswered { op, key, .. } => {
            Some(HistorySubject::Key(key_of(op, key)?.to_owned()))
        }
        EventKind::Serves { shard, .. } | EventKind::Moves { shard, .. } => {
            Some(HistorySubject::Shard(shard))
        }
        EventKind::Fails { why, .. } => {
            let before = &trace.events[..index];
            let read = before.iter().rev().take_while(|earlier| earlier.micros() == event.micros());
            let read =
                read.filter(|_| is_about_a_value(why)).find_map(|earlier| match earlier.kind() {
                    EventKind::IsAnswered { op, key, .. } => key_of(op, key),
                    _ => None,
                });
            read.or_else(|| longest_pending_key(trace, index))
                .map(|key| HistorySubject::Key(key.to_owned()))
        }
        _ => None,
    }
}

/// Returns the key of the call that has been pending longest at this event.
fn longest_pending_key(trace: &Trace, index: usize) -> Option<&str> {
    let mut open: Vec<(&str, &str)> = Vec::new();
    for event in &trace.events[..index] {
        match event.kind() {
            EventKind::Calls { client, op, key, .. } => {
                open.extend(key_of(op, key).map(|key| (client, key)));
            }
            EventKind::IsAnswered { client, .. } => open.retain(|(other, _)| *other != client),
            _ => {}
        }
    }
    open.first().map(|(_, key)| *key)
}

/// Returns whether a failure message of Lab 3 or Lab 4B is about a value that a client has just
/// read.
fn is_about_a_value(why: &str) -> bool {
    ["Get(", "get wrong value, ", EXACTLY_ONCE_FAILURE_PREFIX, LINEARIZABILITY_FAILURE_PREFIX]
        .iter()
        .any(|begin| why.starts_with(begin))
        || why.contains(" in Append result")
}

/// Returns the key of a call, if it has one. In Spring 2026, the key is part of the operation.
fn key_of<'a>(op: &'a str, key: &'a str) -> Option<&'a str> {
    Some(parse_operation(op).map_or(key, |(_, key, ..)| key)).filter(|key| !key.is_empty())
}
