//! Which key a failure is about.

use super::{Read, Subject};
use crate::{Trace, What};

/// Characters of a value in a trace: of a longer one, the end.
const TAPE: usize = 40;

/// How the failure begins that names a change which was carried out too often.
const EXACTLY_ONCE: &str = "Exactly once ";
/// How the failure begins that says which value a read should have returned.
const LINEARIZABILITY: &str = "Linearizability ";

/// The key, shard or client that the event of this index is about. Of a failure: the key that a client has just read, or else the one that a client has
/// waited for longest.
pub fn by(trace: &Trace, index: usize) -> Option<Subject> {
    let event = trace.events.get(index)?;
    match event.what() {
        What::Calls { key, .. } | What::IsAnswered { key, .. } => Some(Subject::Key(key.to_owned())),
        What::Serves { shard, .. } | What::Moves { shard, .. } => Some(Subject::Shard(shard)),
        What::Fails { why, .. } => {
            let before = &trace.events[..index];
            let read = before.iter().rev().take_while(|earlier| earlier.micros() == event.micros());
            let read = read.filter(|_| is_about_a_value(why)).find_map(|earlier| match earlier.what() {
                What::IsAnswered { key, .. } => Some(key),
                _ => None,
            });
            read.or_else(|| longest_open(trace, index)).map(|key| Subject::Key(key.to_owned()))
        }
        _ => None,
    }
}

/// The key of the call that is open longest at that event.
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

/// What a client has read, if that is what is wrong: what the failure says of it, or else its answer.
pub fn read(trace: &Trace, event: usize) -> Option<Read<'_>> {
    let fields = trace.events.get(event)?;
    match fields.what() {
        What::IsAnswered { client, output, .. } => {
            // The checker says more of an answer than the trace does.
            let checked = trace.events.iter().find_map(|later| match later.what() {
                What::NotLinearizable { client: number, op, until, .. }
                    if until == fields.micros() && client == format!("client {number}") =>
                {
                    Some(op.rsplit_once(" -> '").map_or(op, |(_, value)| value).trim_end_matches('\''))
                }
                _ => None,
            });
            let is_cut = checked.map_or(output.chars().count() >= TAPE, |checked| checked.starts_with('…'));
            Some(Read {
                text: checked.unwrap_or(output),
                event,
                is_cut: [is_cut, false],
                repeated: None,
                missing: None,
            })
        }
        What::Fails { why, .. } if is_about_a_value(why) => {
            let before = trace.events[..event].iter().rev().find_map(|earlier| match earlier.what() {
                What::IsAnswered { output, .. } => Some(output),
                _ => None,
            });
            let (text, is_cut) = match received(why) {
                Some(text) => (text, [text.starts_with('…'), text.ends_with('…')]),
                None => (before?, [true, false]),
            };
            let repeated = why.strip_prefix(EXACTLY_ONCE).and_then(|rest| rest.split('"').nth(1));
            let missing = why.strip_prefix(LINEARIZABILITY).and_then(|rest| rest.split_once(" without \""));
            let missing = missing.and_then(|(_, rest)| rest.split(['"', '…']).next());
            Some(Read { text, event, is_cut, repeated, missing })
        }
        _ => None,
    }
}

/// Whether a failure is about what a client has just read, in the words of Lab 4B or of Lab 3.
fn is_about_a_value(why: &str) -> bool {
    ["Get(", "get wrong value, ", EXACTLY_ONCE, LINEARIZABILITY].iter().any(|begin| why.starts_with(begin))
        || why.contains(" in Append result")
}

/// The value in such a failure.
fn received(why: &str) -> Option<&str> {
    let value =
        ["\nreceived:\n", "\n, got\n", " in Append result "].iter().find_map(|before| why.split_once(before));
    value?.1.lines().next()
}
