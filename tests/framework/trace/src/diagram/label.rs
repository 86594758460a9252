//! Events in words: short ones for the diagram, all there is for whoever clicks.

use std::fmt::Write as _;

use crate::{Event, Name};

/// Values are cut here; a page is no place for whole databases.
const VALUE_MAX: usize = 300;

/// Fields that are shown elsewhere: as position, lane, colour or state.
const ELSEWHERE: [&str; 12] =
    ["t", "target", "topic", "event", "server", "life", "term", "role", "voted_for", "commit", "log", "call"];

/// A few words for the diagram.
pub(super) fn short(event: &Event) -> String {
    let text = |field| event.text(field).unwrap_or("?");
    let number = |field| event.number(field).map_or("?".to_owned(), |number| number.to_string());
    match (event.topic(), event.name()) {
        ("VOTE", "candidate") => format!("candidate of term {}", number(Name::Term)),
        ("VOTE", "asked for a vote") => vote(event),
        ("LEADER", "elected") => format!("leads term {}", number(Name::Term)),
        ("TERM", _) => format!("term {}", number(Name::Term)),
        ("COMMIT", _) => format!("commits {}", number(Name::Index)),
        ("LOG", "appended as leader") => format!("appends {}", number(Name::Index)),
        ("LOG", "stored") => format!("stores {}", range(event, Name::From, Name::LastLogIndex)),
        ("LOG", "append refused") => format!("lacks entry {}", number(Name::Prev)),
        ("APPLY", "commands") => format!("applies {}", range(event, Name::From, Name::To)),
        ("APPLY", "snapshot") => format!("takes over snapshot {}", number(Name::Index)),
        ("PERSIST", _) => "saves".to_owned(),
        ("SNAP", "taken by the service") => format!("snapshot up to {}", number(Name::Index)),
        ("SNAP", _) => format!("installs snapshot {}", number(Name::Index)),
        ("SHARD", "configuration") => format!("configuration {}", number(Name::Num)),
        ("SHARD", "hears") => format!("hears of configuration {}", number(Name::Num)),
        ("SHARD", step) => format!("shard {} {step}", number(Name::Shard)),
        ("CLIENT", _) => format!("{} {}", text(Name::Op), event.text(Name::Key).unwrap_or("")),
        ("TEST", "scene") => cut(text(Name::Text), 120),
        ("TEST", "begin") => text(Name::Title).to_owned(),
        ("TEST", "not linearizable") => {
            cut(&format!("not linearizable: client {}, {}", number(Name::Client), text(Name::Op)), 120)
        }
        ("TEST", "failure") => {
            cut(&format!("FAILURE: {}", text(Name::Why).lines().next().unwrap_or("")), 120)
        }
        ("NET", name @ ("link cut" | "link restored")) => {
            format!("{name}: {} → {}", text(Name::From), text(Name::To))
        }
        ("NET", "partition") => format!("partition {} | {}", text(Name::One), text(Name::Other)),
        (_, name) => name.to_owned(),
    }
}

fn vote(event: &Event) -> String {
    let granted = event.fields.get("vote_granted").and_then(serde_json::Value::as_bool) == Some(true);
    let candidate = event.number(Name::Candidate).map_or("?".to_owned(), |number| number.to_string());
    match event.text(Name::Why) {
        Some(why) => format!("no vote for {candidate}: {why}"),
        None => format!("{} {candidate}", if granted { "votes for" } else { "no vote for" }),
    }
}

/// `7`, or `7–9`.
fn range(event: &Event, from: Name, to: Name) -> String {
    match (event.number(from), event.number(to)) {
        (Some(from), Some(to)) if from < to => format!("{from}–{to}"),
        (_, Some(to)) => to.to_string(),
        _ => "?".to_owned(),
    }
}

/// Every field that has no place of its own, one per line.
pub(super) fn detail(event: &Event) -> String {
    event.fields.without(&ELSEWHERE).into_iter().fold(String::new(), |mut text, (field, value)| {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        writeln!(text, "{field}: {}", cut(&value, VALUE_MAX)).expect("a String takes everything");
        text
    })
}

/// The first characters, and a sign that there were more.
pub(super) fn cut(text: &str, characters_max: usize) -> String {
    // Bytes are counted already.
    let is_long = text.len() > characters_max;
    match is_long.then(|| text.char_indices().nth(characters_max)).flatten() {
        Some((at, _)) => format!("{}…", &text[..at]),
        None => text.to_owned(),
    }
}
