//! Finds the key that a failure is about.

use super::{Read, Subject};
use crate::{Trace, What};

/// How many characters of a value a trace keeps. It keeps the end of a longer value.
const TAPE: usize = 40;

/// The prefix of a failure that names a write that was applied too often.
const EXACTLY_ONCE: &str = "Exactly once ";
/// The prefix of a failure that says which value a read should have returned.
const LINEARIZABILITY: &str = "Linearizability ";

/// Returns the key, shard or client that the event at this index is about. For a failure, this is
/// the key that a client has just read, or else the key for which a client has waited longest.
pub fn by(trace: &Trace, index: usize) -> Option<Subject> {
    let event = trace.events.get(index)?;
    match event.what() {
        What::Calls { key, .. } | What::IsAnswered { key, .. } => {
            Some(Subject::Key(key.to_owned()))
        }
        What::Serves { shard, .. } | What::Moves { shard, .. } => Some(Subject::Shard(shard)),
        What::Fails { why, .. } => {
            let before = &trace.events[..index];
            let read = before.iter().rev().take_while(|earlier| earlier.micros() == event.micros());
            let read =
                read.filter(|_| is_about_a_value(why)).find_map(|earlier| match earlier.what() {
                    What::IsAnswered { key, .. } => Some(key),
                    _ => None,
                });
            read.or_else(|| longest_open(trace, index)).map(|key| Subject::Key(key.to_owned()))
        }
        _ => None,
    }
}

/// Returns the key of the call that has been pending longest at this event.
fn longest_open(trace: &Trace, index: usize) -> Option<&str> {
    let mut open: Vec<(&str, &str)> = Vec::new();
    for event in &trace.events[..index] {
        match event.what() {
            What::Calls { client, key, .. } => open.push((client, key)),
            What::IsAnswered { client, .. } => open.retain(|(other, _)| *other != client),
            _ => {}
        }
    }
    open.first().map(|(_, key)| *key)
}

/// Returns the value that a client read, if the event is about a wrong read. The value comes from
/// the failure message if possible, and otherwise from the client's answer.
pub fn read(trace: &Trace, event: usize) -> Option<Read<'_>> {
    let fields = trace.events.get(event)?;
    match fields.what() {
        What::IsAnswered { client, output, .. } => {
            // The checker reports more of an answer than the trace keeps.
            let checked = trace.events.iter().find_map(|later| match later.what() {
                What::NotLinearizable { client: number, op, until, .. }
                    if until == fields.micros() && client == format!("client {number}") =>
                {
                    Some(
                        op.rsplit_once(" -> '")
                            .map_or(op, |(_, value)| value)
                            .trim_end_matches('\''),
                    )
                }
                _ => None,
            });
            let is_cut =
                checked.map_or(output.chars().count() >= TAPE, |checked| checked.starts_with('…'));
            Some(Read {
                text: checked.unwrap_or(output),
                event,
                is_cut: [is_cut, false],
                repeated: None,
                missing: None,
            })
        }
        What::Fails { why, .. } if is_about_a_value(why) => {
            let before =
                trace.events[..event].iter().rev().find_map(|earlier| match earlier.what() {
                    What::IsAnswered { output, .. } => Some(output),
                    _ => None,
                });
            let (text, is_cut) = match received(why) {
                Some(text) => (text, [text.starts_with('…'), text.ends_with('…')]),
                None => (before?, [true, false]),
            };
            let repeated = why.strip_prefix(EXACTLY_ONCE).and_then(|rest| rest.split('"').nth(1));
            let missing =
                why.strip_prefix(LINEARIZABILITY).and_then(|rest| rest.split_once(" without \""));
            let missing = missing.and_then(|(_, rest)| rest.split(['"', '…']).next());
            Some(Read { text, event, is_cut, repeated, missing })
        }
        _ => None,
    }
}

/// Returns whether a failure message of Lab 3 or Lab 4B is about a value that a client has just
/// read.
fn is_about_a_value(why: &str) -> bool {
    ["Get(", "get wrong value, ", EXACTLY_ONCE, LINEARIZABILITY]
        .iter()
        .any(|begin| why.starts_with(begin))
        || why.contains(" in Append result")
}

/// Extracts the received value from such a failure message.
fn received(why: &str) -> Option<&str> {
    let value = ["\nreceived:\n", "\n, got\n", " in Append result "]
        .iter()
        .find_map(|before| why.split_once(before));
    value?.1.lines().next()
}
