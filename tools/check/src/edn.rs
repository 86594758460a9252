//! Reads a sequence of EDN values, and converts each to JSON.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, anyhow, bail};
use clojure_reader::{
    edn::{self, Edn},
    error::{Code, Error},
};

use super::{
    clojure,
    json::{DEPTH_MAX, Json},
};

/// The size limit of one event. The parser needs many times the size of its input in memory.
const EVENT_BYTES_MAX: usize = 4_000_000;

/// Returns `text` without leading white space, commas and comments.
pub(crate) fn skip_blanks(mut text: &str) -> &str {
    loop {
        text = text
            .trim_start_matches(|character: char| character.is_whitespace() || character == ',');
        if !text.starts_with(';') {
            return text;
        }
        text = text.trim_start_matches(|character| character != '\n');
    }
}

/// Calls `each` with the line number and the value of every event in `text`.
///
/// The events may be enclosed in one vector or list. They are parsed one at a time, so that the
/// syntax tree of the whole file is never in memory.
pub(crate) fn for_each_value(
    text: &str,
    mut each: impl FnMut(usize, Json) -> Result<()>,
) -> Result<()> {
    let text = &*clojure::to_strict_edn(text);
    let mut rest = skip_blanks(text);
    let closer = [('[', ']'), ('(', ')')].into_iter().find(|(opener, _)| rest.starts_with(*opener));
    let closer = closer.map(|(_, closer)| closer);
    rest = &rest[usize::from(closer.is_some())..];
    let (mut line, mut counted) = (1, 0);
    loop {
        rest = skip_blanks(rest);
        let offset = text.len() - rest.len();
        line += text[counted..offset].matches('\n').count();
        counted = offset;
        match closer {
            None if rest.is_empty() => return Ok(()),
            Some(closer) if rest.is_empty() => {
                bail!("line {line}: the file ends before the closing `{closer}`");
            }
            Some(closer) if rest.starts_with(closer) => {
                return match skip_blanks(&rest[1..]) {
                    "" => Ok(()),
                    _ => {
                        Err(anyhow!("line {line}: the file continues after the closing `{closer}`"))
                    }
                };
            }
            _ => {}
        }
        let window = &rest[..rest.floor_char_boundary(EVENT_BYTES_MAX)];
        let (value, unread) = edn::read(window).map_err(|error| {
            anyhow!(describe_syntax_error(&error, line, window.len() < rest.len()))
        })?;
        let (event, later) = rest.split_at(window.len() - unread.len());
        let value = if event.contains("#:") { expand_namespaces(&value, 0) } else { Ok(value) };
        let json = value.and_then(|value| to_json(&value, 0));
        each(line, json.with_context(|| format!("line {line}"))?)?;
        rest = later;
    }
}

/// Describes a syntax error in the event that starts in `line`.
fn describe_syntax_error(error: &Error, line: usize, is_window_full: bool) -> String {
    let problem = match error.code {
        Code::UnexpectedEOF => {
            let limit = format!(", or larger than the limit of {} MB", EVENT_BYTES_MAX / 1_000_000);
            let limit = if is_window_full { &limit } else { "" };
            return format!("line {line}: the EDN event that starts here is incomplete{limit}");
        }
        Code::UnmatchedDelimiter(delimiter) => &format!("unmatched `{delimiter}`"),
        Code::HashMapDuplicateKey | Code::SetDuplicateKey => "duplicate key",
        Code::InvalidEscape => "unsupported escape sequence",
        Code::InvalidNumber | Code::InvalidRadix(_) => "invalid number",
        Code::InvalidTag => "invalid tag after `#`",
        _ => "invalid token",
    };
    format!("line {}: {problem} in EDN", line + error.line.unwrap_or(1) - 1)
}

fn check_depth(depth: usize) -> Result<()> {
    if depth > DEPTH_MAX {
        bail!("a value is nested more than {DEPTH_MAX} levels deep");
    }
    Ok(())
}

/// Rewrites each `#:a{:k 1}` in `value` as `{:a/k 1}`. The parser takes the namespace for a tag.
fn expand_namespaces<'a>(value: &Edn<'a>, depth: usize) -> Result<Edn<'a>> {
    check_depth(depth)?;
    let expand = |value: &Edn<'a>| expand_namespaces(value, depth + 1);
    let expand_map = |entries: &BTreeMap<Edn<'a>, Edn<'a>>, namespace: Option<&str>| {
        let mut expanded = BTreeMap::new();
        for (key, value) in entries {
            let key = match (key, namespace) {
                (Edn::Key(name), Some(namespace)) => Edn::Key(qualify(name, namespace).into()),
                (Edn::Symbol(name), Some(namespace)) => {
                    Edn::Symbol(qualify(name, namespace).into())
                }
                _ => expand(key)?,
            };
            if expanded.insert(key, expand(value)?).is_some() {
                bail!("duplicate key in EDN");
            }
        }
        Ok(Edn::Map(expanded))
    };
    Ok(match value {
        Edn::Vector(items) => Edn::Vector(items.iter().map(expand).collect::<Result<_>>()?),
        Edn::List(items) => Edn::List(items.iter().map(expand).collect::<Result<_>>()?),
        Edn::Set(items) => Edn::Set(items.iter().map(expand).collect::<Result<_>>()?),
        Edn::Map(entries) => expand_map(entries, None)?,
        Edn::Tagged(tag, value) => match (tag.strip_prefix(':'), &**value) {
            (namespace @ Some(_), Edn::Map(entries)) => expand_map(entries, namespace)?,
            _ => Edn::Tagged(tag.clone(), Box::new(expand(value)?)),
        },
        scalar => scalar.clone(),
    })
}

/// Returns the full name of a key in a map with a namespace. A key keeps its own namespace, except
/// that `_` stands for none.
fn qualify(name: &str, namespace: &str) -> String {
    match name.split_once('/') {
        Some(("_", name)) => name.to_owned(),
        Some(_) if name != "/" => name.to_owned(),
        _ => format!("{namespace}/{name}"),
    }
}

/// Converts a value as JSON exports of Jepsen histories do: keywords and symbols become strings,
/// lists and sets become arrays, and tags are dropped.
fn to_json(value: &Edn<'_>, depth: usize) -> Result<Json> {
    check_depth(depth)?;
    let convert = |value| to_json(value, depth + 1);
    let number = |text: String| Json::parse_number(&text);
    Ok(match value {
        Edn::Nil => Json::Null,
        Edn::Bool(flag) => Json::Bool(*flag),
        Edn::Key(text) | Edn::Symbol(text) | Edn::Str(text) => Json::Text(text.to_string()),
        Edn::Int(integer) => number(integer.to_string())?,
        Edn::BigInt(integer) => number(integer.to_string())?,
        Edn::BigDec(decimal) => number(decimal.to_scientific_notation())?,
        Edn::Double(float) if float.is_finite() => number(format!("{:e}", float.0))?,
        Edn::Vector(items) | Edn::List(items) => {
            Json::List(items.iter().map(convert).collect::<Result<_, _>>()?)
        }
        Edn::Set(items) => Json::List(items.iter().map(convert).collect::<Result<_, _>>()?),
        Edn::Tagged(_, value) => convert(value)?,
        Edn::Map(entries) => {
            let names = entries.keys().map(|key| Ok(convert(key)?.into_unquoted_string()));
            let mut names = names.collect::<Result<Vec<_>>>()?;
            // If keys such as `:a` and `"a"` would get the same name, all keep their EDN spelling.
            if names.iter().collect::<BTreeSet<_>>().len() < names.len() {
                names = entries.keys().map(Edn::to_string).collect();
            }
            let fields = names.into_iter().zip(entries.values());
            Json::Object(
                fields.map(|(name, value)| Ok((name, convert(value)?))).collect::<Result<_>>()?,
            )
        }
        other => Json::Text(other.to_string()),
    })
}
