//! Recovers symptoms and operations from the texts in traces that lack the typed fields, which are
//! those of release c17eba5b and earlier.
//!
//! This is the only place that reads wording. It is frozen: it describes what those releases wrote,
//! and does not follow later changes of a message.

use run_protocol::Symptom;
use trace::{Operation, Outcome};

/// Parts of a failure's first line, with the symptom that they show. The first match counts.
const SYMPTOM_PHRASES: [(Symptom, &[&str]); 11] = [
    (Symptom::Other, &["should not be used"]),
    (Symptom::LogTooLarge, &["logs were not trimmed", "but maxraftstate"]),
    (Symptom::SnapshotTooLarge, &["snapshot too large"]),
    (Symptom::ShardsNotDeleted, &["are too big", "use too much space"]),
    (Symptom::TooSlow, &["too slowly"]),
    (Symptom::WrongPutCount, &["Reliable: Wrong number of puts"]),
    (Symptom::EarlyReturn, &["Dec's in minority", "Join finished", "Leave finished"]),
    (Symptom::ReadInMinority, &["Get in minority"]),
    (Symptom::WriteInMinority, &["in minority completed"]),
    (
        Symptom::Waiting,
        &[
            "has not returned",
            "didn't finish",
            "didn't return",
            "didn't complete",
            "did not complete",
            "is still waiting",
            "is not done within",
            "no answer",
            "timed out after",
        ],
    ),
    (
        Symptom::WrongResult,
        &["Get(", "get wrong value", " in Append result", "ErrNoKey", "ErrVersion", "ErrMaybe"],
    ),
];

/// Returns the symptom of a failure with the message `why`, located in `file`.
pub(crate) fn symptom(why: &str, file: &str) -> Symptom {
    let headline = why.lines().next().unwrap_or_default();
    let says = |phrases: &[&str]| phrases.iter().any(|phrase| headline.contains(phrase));
    if why.contains("\ncause: ") {
        Symptom::Explained
    } else if says(&["test took longer than", "no event is left"]) {
        Symptom::Waiting
    } else if !file.is_empty() && !file.starts_with("tests/") {
        Symptom::Panic
    } else {
        let row = SYMPTOM_PHRASES.iter().find(|(_, phrases)| says(phrases));
        row.map_or(Symptom::Other, |(symptom, _)| *symptom)
    }
}

/// Returns whether a failure's message reports an earlier warning.
pub(crate) fn is_after_warning(why: &str) -> bool {
    why.contains("\nearlier in this run: ")
}

/// Parses the description of a call by `client`, such as `put('k', 'v', '3')`.
pub(crate) fn operation<'a>(client: &'a str, op: &'a str) -> Option<Operation<'a>> {
    if let Some((command, server)) =
        op.strip_prefix("submit(").and_then(|it| it.split_once(") on "))
    {
        return Some(Operation::Submit { server, in_minority: command == "Dec" });
    }
    let (name, arguments) = op.strip_suffix(')')?.split_once('(')?;
    let quoted = arguments.strip_prefix('\'').and_then(|text| text.strip_suffix('\''));
    let user = client.strip_prefix("lock of ");
    Some(match name {
        "get" => Operation::Get { key: quoted? },
        "put" => {
            let (key, rest) = quoted?.split_once("', '")?;
            let (value, version) = rest.rsplit_once("', '")?;
            Operation::Put { key, value, version: version.parse().ok()? }
        }
        "acquire" => Operation::Acquire { lock: quoted?, user: user? },
        "release" => Operation::Release { lock: quoted?, user: user? },
        "query" => Operation::Query,
        "init_controller" => Operation::InitController,
        "change_config_to" => {
            let (num, shards) = arguments.split_once(", ")?;
            let (num, shards) = (num.parse().ok()?, serde_json::from_str(shards).ok()?);
            Operation::ChangeConfig { num, shards }
        }
        _ => return None,
    })
}

/// Parses the end of a call's result, such as `('v', '3', 'OK')`.
pub(crate) fn outcome(output: &str) -> Option<Outcome<'_>> {
    if let Some(found) = output.strip_suffix("', 'OK')") {
        let (value, version) = found.rsplit_once("', '")?;
        let value = value.strip_prefix("('").or(value.strip_prefix('\'')).unwrap_or(value);
        return Some(Outcome::Found(value, version.parse().ok()?));
    }
    Some(match output {
        "('OK')" | "done" | "no value" => Outcome::Done,
        "('ErrNoKey')" => Outcome::NoKey,
        "('ErrVersion')" => Outcome::WrongVersion,
        "('ErrMaybe')" => Outcome::Maybe,
        "an error" => Outcome::Failed,
        _ => Outcome::Number(output.trim_start_matches("configuration ").parse().ok()?),
    })
}

/// Parses the text of a scene that cuts a client off or connects it again. Returns the client, and
/// whether it is connected.
pub(crate) fn connection(scene: &str) -> Option<(&str, bool)> {
    let cut = scene.strip_suffix(" is cut off").map(|client| (client, false));
    cut.or(scene.strip_suffix(" is connected again").map(|client| (client, true)))
}
