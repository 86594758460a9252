//! What is said of events that are left out.

use std::collections::BTreeMap;

use crate::{Event, Name, TOPICS, seconds};

/// Fewer repetitions than this are shown.
const REPEATED_MIN: usize = 3;

/// So are those that take less than this, in microseconds.
const MICROS_MIN: u64 = 200_000;

/// One line for events that repeat earlier ones. `None`: they are too few or too brief for a reader to have to scroll through them.
pub(super) fn repeated(mut events: Vec<&Event>) -> Option<String> {
    let micros = events.last()?.micros().saturating_sub(events[0].micros());
    let mut counts: BTreeMap<_, usize> = BTreeMap::new();
    for event in &events {
        *counts.entry([event.topic(), event.name(), event.server(), event.method()]).or_default() += 1;
    }
    if micros < MICROS_MIN || counts.values().all(|&count| count < REPEATED_MIN) {
        return None;
    }
    let row =
        |event: &Event| (TOPICS.iter().position(|topic| *topic == event.topic()), event.name().to_owned());
    events.sort_by_cached_key(|event| row(event));
    let of_rows = events.chunk_by(|one, other| (one.topic(), one.name()) == (other.topic(), other.name()));
    let parts: Vec<String> = of_rows.flat_map(|events| events[0].row().tally.0(events)).collect();
    let colon = if parts.is_empty() { "" } else { ": " };
    Some(format!(
        "{}, {} events that repeat earlier ones{colon}{}",
        seconds(micros),
        events.len(),
        parts.join("; ")
    ))
}

/// The start of all servers, in one line.
pub(super) fn boot<'a>(events: impl Iterator<Item = &'a Event>) -> String {
    let (mut started, mut connected, mut count) = (Vec::new(), BTreeMap::new(), 0);
    for event in events {
        count += 1;
        let server = event.text(Name::Server).unwrap_or("?");
        if !started.contains(&server) {
            started.push(server);
        }
        if let "connect" | "disconnect" = event.name() {
            connected.insert(server, event.name() == "connect");
        }
    }
    let cut_off: Vec<&str> = connected.iter().filter(|(_, is)| !**is).map(|(server, _)| *server).collect();
    let cut_off =
        if cut_off.is_empty() { String::new() } else { format!(", {} not connected", cut_off.join(", ")) };
    format!(
        "{count} events: {} {}{cut_off}",
        started.join(", "),
        if started.len() == 1 { "starts" } else { "start" }
    )
}
