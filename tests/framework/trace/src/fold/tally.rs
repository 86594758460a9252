//! Summarizes folded events.

use std::collections::BTreeMap;

use crate::{Event, Name, TOPICS, format_micros_as_seconds, table::group_events_by};

/// Fewer repetitions than this are not folded.
const REPETITIONS_MIN: usize = 3;

/// Repetitions that span fewer microseconds than this are not folded.
const FOLDED_MICROS_MIN: u64 = 200_000;

/// This many repeated prints are folded however brief they are, because a loop prints quickly.
const BRIEF_PRINTS_MIN: usize = 12;

/// Summarizes events that repeat earlier ones in one line. Returns `None` if they are too few or
/// too brief to be worth folding.
pub(super) fn summarize_repeated_events(events: &[&Event]) -> Option<String> {
    let micros = events.last()?.micros().saturating_sub(events[0].micros());
    let prints = events.iter().filter(|event| event.topic() == "PRINT").count();
    if micros < FOLDED_MICROS_MIN && prints < BRIEF_PRINTS_MIN {
        return None;
    }
    let alike = [Event::topic, Event::name, Event::server, Event::method].into_iter().fold(
        vec![events.to_vec()],
        |groups, key| {
            groups.iter().flat_map(|events| group_events_by(events, key).into_values()).collect()
        },
    );
    alike.iter().find(|events| events.len() >= REPETITIONS_MIN)?;
    let by_topic = group_events_by(events, Event::topic);
    let of_rows = TOPICS
        .iter()
        .filter_map(|topic| by_topic.get(topic))
        .flat_map(|events| group_events_by(events, Event::name).into_values());
    let parts: Vec<String> =
        of_rows.flat_map(|events| events[0].presentation().tally.0(&events)).collect();
    let colon = if parts.is_empty() { "" } else { ": " };
    Some(format!(
        "{}, {} events that repeat earlier ones{colon}{}",
        format_micros_as_seconds(micros),
        events.len(),
        parts.join("; ")
    ))
}

/// Summarizes the start of all servers in one line.
pub(super) fn summarize_startup_events<'a>(events: impl Iterator<Item = &'a Event>) -> String {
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
    let cut_off: Vec<&str> =
        connected.iter().filter(|(_, is)| !**is).map(|(server, _)| *server).collect();
    let cut_off = if cut_off.is_empty() {
        String::new()
    } else {
        format!(", {} not connected", cut_off.join(", "))
    };
    format!(
        "{count} events: {} {}{cut_off}",
        started.join(", "),
        if started.len() == 1 { "starts" } else { "start" }
    )
}
