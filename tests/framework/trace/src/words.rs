//! One event in words.

use serde_json::Value;

use crate::{Event, Name, Vote, What};

/// Fields that are shown elsewhere, or on every event of Raft.
const ELSEWHERE: [&str; 10] =
    ["t", "target", "topic", "event", "server", "life", "role", "log", "commit", "voted_for"];

/// Topic, event, and what belongs to it.
pub fn text(event: &Event) -> String {
    let (topic, name, term) = (event.topic(), event.name(), event.number(Name::Term));
    match (event.what(), term) {
        (What::Votes(vote), Some(term)) => voted(term, &vote),
        (What::Calls { client, op, key, value }, _) => {
            format!("CLIENT {client} calls {}", operation(op, key, value))
        }
        (What::IsAnswered { client, op, key, output }, _) => {
            format!("CLIENT {client} is answered: {}", result(op, key, output))
        }
        _ => {
            let head =
                term.map_or_else(|| format!("{topic} {name}"), |term| format!("{topic} T{term} {name}"));
            let is_shown = |field: &str| !ELSEWHERE.contains(&field) && field != "term";
            let fields = event.fields.iter().filter(|(field, _)| is_shown(field));
            fields.fold(head, |text, (field, value)| format!("{text} {field}={}", plain(value)))
        }
    }
}

/// A vote is what one looks at most: who, and why not, or whose log ends where.
fn voted(term: u64, vote: &Vote<'_>) -> String {
    let answer = if vote.is_granted { "grants" } else { "refuses" };
    let head = format!("VOTE T{term} {answer} {} (T{})", vote.candidate, vote.candidate_term);
    if let Some(why) = vote.why {
        return format!("{head}: {why}");
    }
    let last = |(index, term)| if index == 0 { "none".into() } else { format!("{index} of term {term}") };
    format!("{head}: its last entry {}, mine {}", last(vote.theirs), last(vote.ours))
}

/// What a client asks for, in the words of the checker: `get('k')`. Where the machine is no map, its command stands for all of it.
pub fn operation(op: &str, key: &str, value: &str) -> String {
    match op.to_lowercase().as_str() {
        "get" => format!("get('{key}')"),
        op @ ("put" | "append") => format!("{op}('{key}', '{value}')"),
        _ => op.to_owned(),
    }
}

/// The same with its answer: `get('k') -> 'v'`.
pub fn result(op: &str, key: &str, output: &str) -> String {
    match op.to_lowercase().as_str() {
        "get" => format!("get('{key}') -> '{output}'"),
        op @ ("put" | "append") => format!("{op}('{key}')"),
        _ => format!("{op} -> {output}"),
    }
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}
