//! Reads Jepsen and Maelstrom histories, in which an operation is two events: an invocation, and a
//! later completion by the same process.
//!
//! As in Jepsen's own checkers, the order of the events in the file is their order in time. The
//! position of an event, counted from 0, is its time stamp.

use std::collections::{BTreeMap, HashMap};

use anyhow::{Context, Result, anyhow, bail};
use runner::output::print_note;
use serde_json::value::RawValue;

use super::{
    edn,
    format::Format,
    json::Json,
    lines::{HistoryLine, Outcome},
};

/// The names of the operations that at least one model supports.
const SUPPORTED_OPERATIONS: [&str; 7] =
    ["read", "write", "cas", "get", "put", "append", "transfer"];

/// How to read the events.
#[derive(Clone, Copy)]
pub(crate) struct Options {
    /// Whether each value is a pair `[key value]`. `None` detects this from the invocations.
    pub(crate) independent: Option<bool>,
    /// Whether to keep unknown fields, which only the HTML page shows.
    pub(crate) keep_extra_fields: bool,
}

/// Returns the client operations of a history, in the order of their invocations.
pub(crate) fn read(text: &str, format: Format, options: Options) -> Result<Vec<HistoryLine>> {
    let mut history = HistoryBuilder::new(options);
    let add = |line, event| history.add_event(line, event).with_context(|| format!("line {line}"));
    if format == Format::JepsenEdn {
        edn::for_each_value(text, add)?;
    } else {
        for_each_json_value(text, add)?;
    }
    history.into_history_lines()
}

/// Calls `each` with the line number and the value of every event in `text`, which is a sequence
/// of JSON values or one array.
fn for_each_json_value(text: &str, mut each: impl FnMut(usize, Json) -> Result<()>) -> Result<()> {
    let values: serde_json::Result<Vec<&RawValue>> = if text.trim_start().starts_with('[') {
        serde_json::from_str(text)
    } else {
        serde_json::Deserializer::from_str(text).into_iter().collect()
    };
    let (mut line, mut counted) = (1, 0);
    for value in values.context("invalid JSON")? {
        // A raw value is a slice of `text`, so its address gives its offset in the file.
        let offset = value.get().as_ptr().addr() - text.as_ptr().addr();
        line += text[counted..offset].matches('\n').count();
        counted = offset;
        each(line, Json::read(value).with_context(|| format!("line {line}"))?)?;
    }
    Ok(())
}

/// The fields of an event, by their names in lower case.
struct Event(BTreeMap<String, Json>);

impl Event {
    fn new(value: Json) -> Result<Self> {
        let Json::Object(fields) = value else {
            bail!("each event must be a map with the fields `type`, `f`, `process` and `value`");
        };
        Ok(Self(
            fields.into_iter().map(|(name, value)| (normalize_keyword(&name), value)).collect(),
        ))
    }

    fn take(&mut self, name: &str) -> Option<Json> {
        self.0.remove(name)
    }

    /// Removes and returns the field `name`, or fails if it is missing.
    fn take_required_field(&mut self, name: &str) -> Result<Json> {
        self.take(name).ok_or_else(|| anyhow!("missing field `{name}`"))
    }

    /// Removes the required field `name`, and returns its value as a lower-case keyword.
    fn take_keyword(&mut self, name: &str) -> Result<String> {
        Ok(normalize_keyword(&self.take_required_field(name)?.into_unquoted_string()))
    }
}

/// Converts a keyword to lower case and removes its leading colon, which some JSON exports keep.
fn normalize_keyword(keyword: &str) -> String {
    keyword.trim().trim_start_matches(':').to_lowercase()
}

/// An operation as Jepsen recorded it. Its values may still be pairs `[key value]`.
struct RecordedOperation {
    /// The operation, with the value of its invocation.
    line: HistoryLine,
    /// The value of the completion event, if that event has the type `ok`.
    result: Option<Json>,
}

/// Pairs invocations with their completions.
struct HistoryBuilder {
    options: Options,
    calls: Vec<RecordedOperation>,
    /// For each process that awaits a completion, the index of its call.
    running: HashMap<usize, usize>,
    events: u64,
    last_index: Option<u64>,
    has_key_field: bool,
}

impl HistoryBuilder {
    fn new(options: Options) -> Self {
        let (calls, running) = Default::default();
        Self { options, calls, running, events: 0, last_index: None, has_key_field: false }
    }

    /// Processes the next event of the file, which starts in line `number`.
    fn add_event(&mut self, number: usize, event: Json) -> Result<()> {
        let position = self.events;
        self.events += 1;
        let mut event = Event::new(event)?;
        let (kind, process) = (event.take_keyword("type")?, event.take_required_field("process")?);
        let Some(process) = process.as_integer::<usize>() else {
            if kind == "info"
                || normalize_keyword(&process.clone().into_unquoted_string()) == "nemesis"
            {
                return Ok(());
            }
            bail!("`process` must be a whole number or `nemesis`, not {process}");
        };
        self.check_order(event.take("index").and_then(|index| index.as_integer()))?;
        let outcome = match kind.as_str() {
            "invoke" => return self.record_invocation(number, position, process, event),
            "ok" => Outcome::Done,
            "fail" => Outcome::NotDone { by_ok_field: false },
            "info" => Outcome::Unknown,
            _ => bail!("`type` must be invoke, ok, fail or info, not `{kind}`"),
        };
        let Some(index) = self.running.remove(&process) else {
            return match outcome {
                // Clients may log `info` events at any time, without an invocation.
                Outcome::Unknown => Ok(()),
                _ => {
                    Err(anyhow!("process {process} completes an operation that it has not invoked"))
                }
            };
        };
        let RecordedOperation { line, result } = &mut self.calls[index];
        let op = event.take_keyword("f")?;
        if op != line.op {
            bail!(
                "process {process} completes `{op}`, but invoked `{}` in line {}",
                line.op,
                line.number
            );
        }
        if let Some(key) = event.take("key").filter(|key| *key != Json::Null)
            && key.clone().into_unquoted_string() != line.key
        {
            bail!(
                "the completion has the key {key}, but its invocation in line {} does not",
                line.number
            );
        }
        let value = event.take("value").unwrap_or(Json::Null);
        *result = (outcome == Outcome::Done).then_some(value);
        line.number = number;
        line.outcome = outcome;
        line.ret = (outcome != Outcome::Unknown).then_some(position);
        if self.options.keep_extra_fields {
            line.extra_fields =
                event.0.into_iter().map(|(name, value)| (name, value.to_string())).collect();
        }
        Ok(())
    }

    /// Fails if `index` is lower than the previous event's index. The events of such a file were
    /// reordered, so a verdict on it would be meaningless.
    fn check_order(&mut self, index: Option<u64>) -> Result<()> {
        match (std::mem::replace(&mut self.last_index, index), index) {
            (Some(last), Some(index)) if index < last => Err(anyhow!(
                "index {index} follows index {last}; the events must be in the order in which they happened"
            )),
            _ => Ok(()),
        }
    }

    /// Records the invocation of an operation. `number` is its line, and `call` is its time stamp.
    fn record_invocation(
        &mut self,
        number: usize,
        call: u64,
        process: usize,
        mut event: Event,
    ) -> Result<()> {
        if let Some(earlier) = self.running.insert(process, self.calls.len()) {
            bail!(
                "process {process} invokes an operation before it has completed the one in line {}",
                self.calls[earlier].line.number
            );
        }
        let op = event.take_keyword("f")?;
        if op == "txn" {
            bail!("no model supports transactions (`txn`); use Jepsen's checker Elle instead");
        }
        if !SUPPORTED_OPERATIONS.contains(&op.as_str()) {
            bail!(
                "no model supports the operation `{op}`, only {}",
                SUPPORTED_OPERATIONS.join(", ")
            );
        }
        let key = event.take("key").map(Json::into_unquoted_string);
        self.has_key_field |= key.is_some();
        let line = HistoryLine {
            number,
            client: process,
            op,
            key: key.unwrap_or_default(),
            value: event.take("value"),
            outcome: Outcome::Unknown,
            call,
            ret: None,
            extra_fields: Vec::new(),
        };
        self.calls.push(RecordedOperation { line, result: None });
        Ok(())
    }

    /// Converts all operations to lines of our own format. If the options do not say whether the
    /// values are pairs `[key value]`, this is detected first.
    fn into_history_lines(self) -> Result<Vec<HistoryLine>> {
        if self.calls.is_empty() {
            print_note("note: the history contains no client operations");
        }
        let independent = self.options.independent.map_or_else(|| self.detect_keys(), Ok)?;
        let finish = |call: RecordedOperation| {
            let number = call.line.number;
            call.into_line(independent).with_context(|| format!("line {number}"))
        };
        self.calls.into_iter().map(finish).collect()
    }

    /// Returns whether the values are pairs `[key value]`. Fails if only some of them are, unless
    /// the reads show that the pairs are the values of a single register.
    fn detect_keys(&self) -> Result<bool> {
        let with_key = self.calls.iter().find(|call| call.has_key());
        let Some(with_key) = with_key.filter(|_| !self.has_key_field) else { return Ok(false) };
        let Some(without_key) = self.calls.iter().find(|call| !call.has_key()) else {
            print_note(
                "note: the field `value` of each event is read as a pair [key value]; \
                 `--independent=false` turns this off",
            );
            return Ok(true);
        };
        let difference = format!(
            "the operation in line {} was invoked with a value of the form [key value], but the \
             one in line {} was not",
            with_key.line.number, without_key.line.number
        );
        let mut reads = self.calls.iter().filter(|call| call.line.canonical_op_name() == "read");
        if reads.clone().next().is_none() || reads.any(RecordedOperation::has_key) {
            bail!("{difference}; correct it, or pass `--independent=false` if there are no keys");
        }
        print_note(&format!("note: the history is read without independent keys: {difference}"));
        Ok(false)
    }
}

/// Fails if a write is confirmed with another value than it was invoked with, because the history
/// then does not say which of them the store holds.
fn check_completion(op: &str, invoked: &Json, completed: &Json) -> Result<()> {
    if *completed == Json::Null || completed == invoked {
        return Ok(());
    }
    let reason = if fills_in_nil(invoked, completed) {
        "no model supports a store that fills in a part of the value, such as a version"
    } else {
        "a completion must have the same value as its invocation, or nil"
    };
    bail!("`{op}` was invoked with {invoked}, but completed with {completed}; {reason}");
}

/// Returns whether `completed` has a value in a place where `invoked` has `nil`.
fn fills_in_nil(invoked: &Json, completed: &Json) -> bool {
    match (invoked, completed) {
        (Json::Null, _) => *completed != Json::Null,
        (Json::List(before), Json::List(after)) => {
            before.iter().zip(after).any(|(before, after)| fills_in_nil(before, after))
        }
        (Json::Object(before), Json::Object(after)) => before
            .iter()
            .any(|(name, before)| after.get(name).is_some_and(|after| fills_in_nil(before, after))),
        _ => false,
    }
}

impl RecordedOperation {
    /// Returns whether the invocation has the shape `[key value]`, or `[key [old new]]` for a cas.
    fn has_key(&self) -> bool {
        let pair = self.line.value.as_ref().and_then(Json::as_pair);
        pair.is_some_and(|[_, value]| self.line.op != "cas" || value.as_pair().is_some())
    }

    /// Converts the call to a line of our own format. If `independent` is set, the values are pairs
    /// `[key value]`, and the key is split off.
    fn into_line(self, independent: bool) -> Result<HistoryLine> {
        let RecordedOperation { mut line, mut result } = self;
        let is_read = line.canonical_op_name() == "read";
        if independent {
            let (key, argument) = split_key_value_pair(line.value.take().unwrap_or(Json::Null))?;
            // A completion need not repeat the key and the value of a write.
            let completed = result.filter(|result| is_read || *result != Json::Null);
            result = match completed.map(split_key_value_pair).transpose()? {
                Some((other, _)) if other != key => {
                    bail!("the invocation has the key {key}, but its completion has {other}");
                }
                result => result.map(|(_, value)| value),
            };
            line.key = key.into_unquoted_string();
            line.value = Some(argument);
        }
        match (&line.value, result) {
            (_, result) if is_read => line.value = result,
            (None | Some(Json::Null), result @ Some(_)) => line.value = result,
            (Some(invoked), Some(completed)) => check_completion(&line.op, invoked, &completed)?,
            _ => {}
        }
        Ok(line)
    }
}

fn split_key_value_pair(value: Json) -> Result<(Json, Json)> {
    match value.as_pair() {
        Some([key, value]) => Ok((key.clone(), value.clone())),
        None => Err(anyhow!("with independent keys, `value` must be [key value], not {value}")),
    }
}
