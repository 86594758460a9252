//! Reads our own format: one JSON object per operation and line.

use std::{io, path::Path};

use anyhow::{Context, Result, anyhow, bail};
use serde_json::value::RawValue;

use super::json::{Fields, Json};

/// The size limit of a history file, in bytes. It allows more than two million operations.
pub(crate) const BYTES_MAX: u64 = 256_000_000;

/// One operation as it appears in the file.
#[derive(Debug)]
pub(crate) struct HistoryLine {
    /// The line number, from 1. In a Jepsen history, this is the line of the operation's last
    /// event.
    pub(crate) number: usize,
    pub(crate) client: usize,
    /// The operation's name in lower case.
    pub(crate) op: String,
    pub(crate) key: String,
    /// The field `value`, or `None` if the line has no such field.
    pub(crate) value: Option<Json>,
    pub(crate) outcome: Outcome,
    pub(crate) call: u64,
    /// The return time, if the client received an answer with a definite outcome.
    pub(crate) ret: Option<u64>,
    /// The unknown fields, with their unparsed values.
    pub(crate) extra_fields: Vec<(String, String)>,
}

/// What the client knows about its operation's outcome. Jepsen's names are in parentheses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    /// The operation took effect (`ok`).
    Done,
    /// The operation certainly did not take effect (`fail`). `by_ok_field` is true if the field
    /// `ok` states this, which for a compare-and-set means that the register held another value.
    NotDone { by_ok_field: bool },
    /// The outcome is unknown (`info`).
    Unknown,
}

/// Reads the whole text of a file, or of standard input.
pub(crate) fn read_file_or_stdin(path: &Path) -> io::Result<String> {
    if path == Path::new("-") {
        plain_text::read_from(io::stdin().lock(), BYTES_MAX)
    } else {
        plain_text::read(path, BYTES_MAX)
    }
}

/// Parses all operations in a text, skipping blank lines.
pub(crate) fn read(text: &str) -> impl Iterator<Item = Result<HistoryLine>> {
    let lines = (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty());
    lines.map(|(number, line)| read_line(number, line).with_context(|| format!("line {number}")))
}

fn read_line(number: usize, text: &str) -> Result<HistoryLine> {
    if !text.trim_start().starts_with('{') {
        bail!("each line must be a JSON object: {{\"client\":1, …}}");
    }
    let mut fields = serde_json::from_str::<Fields<'_>>(text).map_err(|error| {
        // The parser sees only one line, so its line number is meaningless.
        anyhow!(error.to_string().replace(" at line 1 column ", ", at column "))
    })?;
    let client = fields
        .take_integer("client")?
        .context("missing field `client`; `lab check --help` describes the formats")?;
    let op = fields.take_string("op")?.context("missing field `op`")?.trim().to_lowercase();
    let key = fields.take_string("key")?.unwrap_or_default();
    let value = fields.take("value")?.map(Json::read).transpose()?;
    let call = fields.take_integer("call")?.context("missing field `call`")?;
    // A call without an answer needs an explicit `null`, so that a forgotten `return` field is not
    // mistaken for a missing answer.
    let returned = fields.take("return")?.context("missing field `return`")?;
    let ret = if returned.get() == "null" {
        None
    } else {
        Some(parse_integer_field("return", returned)?)
    };
    match ret {
        Some(u64::MAX) => bail!("`return` must be at most {}", u64::MAX - 1),
        Some(ret) if ret < call => {
            bail!("the operation returned at {ret}, before its call at {call}");
        }
        _ => {}
    }
    let outcome = take_outcome(&mut fields, ret.is_some())?;
    let ret = ret.filter(|_| outcome != Outcome::Unknown);
    let extra_fields =
        fields.0.into_iter().map(|(name, value)| (name, value.get().to_owned())).collect();
    Ok(HistoryLine { number, client, op, key, value, outcome, call, ret, extra_fields })
}

/// Determines the outcome from the fields `ok` and `type`. Without an answer, it is unknown.
fn take_outcome(fields: &mut Fields<'_>, has_answer: bool) -> Result<Outcome> {
    let done = match fields.take("ok")?.map(RawValue::get) {
        None | Some("null") => None,
        Some("true") => Some(true),
        Some("false") => Some(false),
        Some(other) => bail!("`ok` must be true or false, not {other}"),
    };
    let named = fields.outcome_from_jepsen_type()?;
    let from_ok =
        done.map(|done| if done { Outcome::Done } else { Outcome::NotDone { by_ok_field: true } });
    match (from_ok, named) {
        _ if !has_answer => Ok(Outcome::Unknown),
        (Some(Outcome::Done), Some(Outcome::NotDone { .. }))
        | (Some(Outcome::NotDone { .. }), Some(Outcome::Done)) => {
            Err(anyhow!("`ok` and `type` contradict each other"))
        }
        (_, Some(Outcome::Unknown)) => Ok(Outcome::Unknown),
        (from_ok, named) => Ok(from_ok.or(named).unwrap_or(Outcome::Done)),
    }
}

impl<'a> Fields<'a> {
    /// Removes and returns the field with this name. If there is no exact match, case is ignored,
    /// because Go writes `Client`.
    fn take(&mut self, name: &str) -> Result<Option<&'a RawValue>> {
        let places = |is_it: &dyn Fn(&str) -> bool| -> Vec<usize> {
            (0..self.0.len()).filter(|&place| is_it(&self.0[place].0)).collect()
        };
        let mut found = places(&|known| known == name);
        if found.is_empty() {
            found = places(&|known| known.eq_ignore_ascii_case(name));
        }
        match found[..] {
            [] => Ok(None),
            [place] => Ok(Some(self.0.remove(place).1)),
            _ => Err(anyhow!("`{name}` appears twice")),
        }
    }

    /// Removes the field `name` and parses it as an integer. Returns `None` if it is missing.
    fn take_integer<T: TryFrom<i128>>(&mut self, name: &str) -> Result<Option<T>> {
        self.take(name)?.map(|value| parse_integer_field(name, value)).transpose()
    }

    /// Removes the field `name` and parses it as a string. Returns `None` if it is missing.
    fn take_string(&mut self, name: &str) -> Result<Option<String>> {
        let text = |value: &RawValue| {
            serde_json::from_str(value.get())
                .map_err(|_| anyhow!("`{name}` must be a string, not {value}"))
        };
        self.take(name)?.map(text).transpose()
    }

    /// Returns the outcome that the field `type` states in Jepsen's terms. With any other value,
    /// `type` is treated as an ordinary extra field.
    fn outcome_from_jepsen_type(&self) -> Result<Option<Outcome>> {
        let Some((_, value)) = self.0.iter().find(|(name, _)| name.eq_ignore_ascii_case("type"))
        else {
            return Ok(None);
        };
        let word = value.get().trim_matches(['"', ':', ' ']).to_lowercase();
        Ok(match word.as_str() {
            "ok" => Some(Outcome::Done),
            "fail" => Some(Outcome::NotDone { by_ok_field: false }),
            "info" => Some(Outcome::Unknown),
            "invoke" => {
                bail!(
                    "`type` cannot be `invoke`, because in this format an operation and its answer \
                     share one line, with `call` and `return`"
                );
            }
            _ => None,
        })
    }
}

/// Parses `value` as an integer. `name` is the field's name, for the error message.
fn parse_integer_field<T: TryFrom<i128>>(name: &str, value: &RawValue) -> Result<T> {
    let number = Json::read(value)?.as_integer();
    number.ok_or_else(|| {
        anyhow!("`{name}` must be a whole number from 0 to {}, not {value}", u64::MAX - 1)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_example_line(text: &str) -> Result<HistoryLine> {
        read_line(7, text)
    }

    /// Goal: the error message explains what is wrong with a line. Method: use lines with one error
    /// each.
    #[test]
    fn errors_explain_what_is_wrong_with_a_line() {
        for (text, expected) in [
            (r#"{"client":1"#, "EOF while parsing an object, at column 11"),
            (r#"{"client":1,"op":"get","return":3}"#, "missing field `call`"),
            (r#"{"client":1,"op":"get","call":3}"#, "missing field `return`"),
            (
                r#"{"client":-1,"op":"get","call":3,"return":4}"#,
                "`client` must be a whole number from 0",
            ),
            (
                r#"{"client":1,"op":"get","call":3.5,"return":4}"#,
                "`call` must be a whole number from 0",
            ),
            (
                r#"{"client":1,"op":"get","call":3,"return":2}"#,
                "returned at 2, before its call at 3",
            ),
            (r#"{"client":1,"op":"get","call":3,"call":4,"return":5}"#, "`call` appears twice"),
            (
                r#"{"client":1,"op":"get","call":3,"return":5,"ok":"no"}"#,
                "`ok` must be true or false, not \"no\"",
            ),
            (
                r#"{"client":1,"op":"get","call":3,"return":5,"ok":true,"type":"fail"}"#,
                "contradict",
            ),
            (r#"{"type":"invoke","client":1,"op":"get","call":3,"return":5}"#, "share one line"),
            ("[]", "must be a JSON object"),
        ] {
            let error = parse_example_line(text).expect_err(text).to_string();
            assert!(error.contains(expected), "{text}: {error}");
        }
        let fine =
            parse_example_line(r#"{"client":1,"op":"get","call":3,"return":null,"node":"n1"}"#)
                .expect("a fine line");
        let node = ("node".to_owned(), "\"n1\"".to_owned());
        assert_eq!((fine.number, fine.ret, &fine.extra_fields[..]), (7, None, &[node][..]));
    }

    /// Goal: outcomes are read correctly, both in our notation and in Jepsen's.
    #[test]
    fn outcomes_are_parsed_from_the_ok_and_type_fields() {
        for (fields, outcome) in [
            (r#""return":5"#, Outcome::Done),
            (r#""return":5,"ok":true"#, Outcome::Done),
            (r#""return":5,"ok":false"#, Outcome::NotDone { by_ok_field: true }),
            (r#""return":5,"type":"fail""#, Outcome::NotDone { by_ok_field: false }),
            (r#""return":5,"type":" Fail ""#, Outcome::NotDone { by_ok_field: false }),
            (r#""return":5,"type":":ok""#, Outcome::Done),
            (r#""return":5,"type":"info""#, Outcome::Unknown),
            (r#""return":5,"type":"urgent""#, Outcome::Done),
            (r#""return":null,"ok":false"#, Outcome::Unknown),
        ] {
            let line =
                parse_example_line(&format!(r#"{{"Client":1,"op":"Put","call":3,{fields}}}"#))
                    .expect(fields);
            assert_eq!((line.outcome, line.op.as_str()), (outcome, "put"), "{fields}");
            assert_eq!(line.ret.is_none(), outcome == Outcome::Unknown, "{fields}");
        }
    }
}
