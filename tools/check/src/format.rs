//! Detects the format of a history file from its first characters.

use std::{io, path::Path};

use anyhow::{Result, anyhow, bail};
use serde_json::value::RawValue;

use super::{edn, json::Fields};

/// A format that `lab check` reads.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    /// Our own format: one JSON object per operation and line.
    Operations,
    /// Jepsen events as JSON objects, optionally inside one array.
    JepsenJson,
    /// Jepsen events as EDN maps, optionally inside one vector or list.
    JepsenEdn,
}

/// The end of every message about an unsupported format.
const SUPPORTED_FORMATS_HINT: &str = "`lab check` reads Jepsen and Maelstrom histories in EDN or JSON, and \
    its own format, in which each line is a JSON object for one operation; \
    `lab check --help` describes these formats";

/// Returns the format of `text`, or a message that names the unsupported format.
pub(crate) fn detect(text: &str) -> Result<Format> {
    let start = edn::skip_blanks(text);
    let element = start.strip_prefix(['[', '(']).map(edn::skip_blanks);
    let first = element.unwrap_or(start);
    if start.is_empty() || first.starts_with([']', ')']) {
        bail!("the history contains no operations");
    }
    if is_edn_map(first) {
        return Ok(Format::JepsenEdn);
    }
    if !first.starts_with('{') {
        bail!("{}. {SUPPORTED_FORMATS_HINT}", describe_unsupported_format(text));
    }
    match (is_json_event(first), element) {
        (Some(true), _) | (None, Some(_)) => Ok(Format::JepsenJson),
        // If the first line is malformed, assume our own format, whose parser reports the position
        // of the error.
        (_, None) => Ok(Format::Operations),
        (Some(false), Some(_)) => Err(anyhow!(
            "this is a JSON array, but its elements are not Jepsen events; if they are operations, \
             use `jq -c '.[]'` to put each one on its own line. \
             {SUPPORTED_FORMATS_HINT}"
        )),
    }
}

/// Returns whether `text` starts like `{:type …` or `#jepsen.history.Op{:type …`.
fn is_edn_map(text: &str) -> bool {
    let is_tag_character =
        |character: char| character.is_alphanumeric() || "./-_".contains(character);
    let untagged =
        text.strip_prefix('#').map_or(text, |tag| tag.trim_start_matches(is_tag_character));
    untagged
        .trim_start()
        .strip_prefix('{')
        .is_some_and(|map| edn::skip_blanks(map).starts_with(':'))
}

/// Returns whether the JSON object at the start of `text` is a Jepsen event, or `None` if it is
/// malformed.
fn is_json_event(text: &str) -> Option<bool> {
    let object = serde_json::Deserializer::from_str(text).into_iter::<&RawValue>().next()?.ok()?;
    let Fields(fields) = serde_json::from_str(object.get()).ok()?;
    let has = |name: &str| fields.iter().any(|(field, _)| field.eq_ignore_ascii_case(name));
    Some(!has("call") && (has("process") || has("f")))
}

/// Describes why the file at `path` cannot be read as text.
pub(crate) fn describe_unreadable(path: &Path, error: &io::Error) -> String {
    let is_jepsen =
        path.extension().is_some_and(|extension| extension == "jepsen" || extension == "fressian");
    if is_jepsen && error.kind() == io::ErrorKind::InvalidData {
        return format!(
            "this looks like Jepsen's binary format; use the history.edn of the same run. {SUPPORTED_FORMATS_HINT}"
        );
    }
    error.to_string()
}

/// Returns an error message that says which unsupported format `text` seems to have.
fn describe_unsupported_format(text: &str) -> String {
    let mut lines = (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty());
    if lines
        .clone()
        .take(1000)
        .any(|(_, line)| line.split_whitespace().any(|word| word == ":invoke"))
    {
        return "this looks like Jepsen's log or history.txt; use the history.edn of the same run"
            .to_owned();
    }
    let (number, line) = lines.next().unwrap_or_default();
    let line = line.trim();
    if line.starts_with('<') {
        "this looks like HTML or XML".to_owned()
    } else if !line.starts_with(['[', '(']) && line.matches([',', ';', '\t']).count() >= 2 {
        "this looks like a table (CSV or TSV)".to_owned()
    } else {
        let start: String = line.chars().take(40).collect();
        format!("line {number}: unknown format, starting with {start:?}")
    }
}
