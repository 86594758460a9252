//! Detects the format of a history file from its first characters.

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
const SUPPORTED_FORMATS_HINT: &str = "`lab check` reads Jepsen and Maelstrom histories in EDN \
    (history.edn) or JSON, and its own format, in which each line is a JSON object for one \
    operation; `lab check --help` describes these formats";

/// Returns the format of `text`, or a message that lists the supported formats.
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
        let excerpt: String = start.lines().next().unwrap_or_default().chars().take(40).collect();
        bail!("unknown format, starting with {excerpt:?}. {SUPPORTED_FORMATS_HINT}");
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
