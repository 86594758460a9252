//! Reconstructs the clients' calls, including which servers were asked and which one answered.

use std::borrow::Cow;

use rustc_hash::FxHashMap;
use trace::{
    Event, EventKind, Message, Messages, Name, Operation, Outcome, RECORDED_VALUE_CHARACTERS_MAX,
    Trace, format_micros_as_seconds, format_operation, format_operation_with_result, gid_of,
    truncate_with_ellipsis,
};

use crate::{Line, Moment, contents, old_traces};

/// One call of one client, with all its attempts.
#[derive(Debug)]
pub(super) struct Call<'a> {
    pub(super) client: &'a str,
    /// The call's position among this client's calls, starting at 1.
    number: usize,
    pub(super) op: &'a str,
    pub(super) key: &'a str,
    pub(super) value: Cow<'a, str>,
    /// The version of a Put of Spring 2026. It is 0 for a Get of that edition, and `None` for any
    /// other call.
    pub(super) version: Option<u64>,
    /// The typed form of the call, in an edition with versioned puts.
    pub(super) operation: Option<Operation<'a>>,
    /// Whether the trace has the call's complete value and output, and not only their last
    /// characters.
    pub(super) is_whole: bool,
    pub(super) at: Moment,
    pub(super) attempts: Vec<Attempt<'a>>,
    pub(super) answer: Option<Answer<'a>>,
}

/// The result of a call.
#[derive(Debug)]
pub(super) struct Answer<'a> {
    pub(super) output: Cow<'a, str>,
    /// The typed form of the output, if the call has an operation.
    pub(super) outcome: Option<Outcome<'a>>,
    pub(super) at: Moment,
}

/// One request to one server.
#[derive(Debug)]
pub(super) struct Attempt<'a> {
    pub(super) to: &'a str,
    pub(super) at: Moment,
    /// The request's fields as text, and its encoded size.
    pub(super) request: &'a str,
    pub(super) bytes: usize,
    /// The reply's fields as text. It is empty if there is no reply.
    pub(super) reply: &'a str,
    /// When the request first reached its handler.
    pub(super) delivered: Option<Moment>,
    /// When the reply left the server.
    pub(super) replied: Option<Moment>,
    /// When the client got the reply, learned that there is none, or gave up.
    pub(super) ended: Option<Moment>,
    is_returned: bool,
    is_given_up: bool,
    is_duplicated: bool,
}

impl<'a> Attempt<'a> {
    /// Describes a request of `bytes` bytes. The caller fills in its first delivery.
    fn new(trace: &'a Trace, message: &Message<'a>, bytes: u64) -> Self {
        let moment = |event: usize| Moment { event, micros: trace.events[event].micros() };
        let says = |event: usize| trace.events[event].text(Name::Says).unwrap_or_default();
        // The reply to a duplicate may leave after the client has got the first reply.
        let replied = message.replied.filter(|at| message.returned.is_none_or(|end| *at < end));
        // A test that fails may drop the call itself, at the very end.
        let end = trace.events.last().map_or(0, trace::Event::micros);
        let given_up = message.given_up.filter(|&at| moment(at).micros < end);
        Attempt {
            to: message.to,
            at: moment(message.sent),
            request: says(message.sent),
            bytes: usize::try_from(bytes).unwrap_or(0),
            reply: replied.map_or("", says),
            delivered: None,
            replied: replied.map(moment),
            ended: given_up.or(message.returned).or(message.dropped).map(moment),
            is_returned: message.returned.is_some() && given_up.is_none(),
            is_given_up: given_up.is_some(),
            is_duplicated: message.is_duplicated,
        }
    }

    /// Returns when the reply reached the client.
    pub(super) fn reply_received_at(&self) -> Option<Moment> {
        self.ended.filter(|_| self.is_returned)
    }

    /// Says why the client has no reply.
    pub(super) fn describe_missing_reply(&self) -> &'static str {
        if self.is_given_up {
            "the caller gives up waiting for a reply"
        } else {
            "no reply arrives"
        }
    }

    /// Returns an upper bound on how often the request reached a handler.
    pub(super) fn delivery_count_upper_bound(&self) -> usize {
        usize::from(self.delivered.is_some()) + 2 * usize::from(self.is_duplicated)
    }
}

/// Returns the complete text of each long value, by the index of its call or return event. The
/// event itself contains only the value's last characters.
fn full_values_by_event(trace: &Trace) -> FxHashMap<usize, String> {
    let mut values = FxHashMap::default();
    let take =
        |at: Moment, _, bytes| values.extend(String::from_utf8(bytes).map(|text| (at.event, text)));
    contents::decode_each_payload(trace, |name| name == "value", take);
    values
}

/// Returns the name, key, value and version of a versioned Get or Put, as a [`Call`] stores them.
fn key_value_arguments<'a>(
    operation: Option<&Operation<'a>>,
) -> Option<(&'a str, &'a str, &'a str, Option<u64>)> {
    match *operation? {
        Operation::Get { key } => Some(("Get", key, "", Some(0))),
        Operation::Put { key, value, version } => Some(("Put", key, value, Some(version))),
        _ => None,
    }
}

/// Returns all calls in a trace, in order.
pub(super) fn calls_in_trace(trace: &Trace) -> Vec<Call<'_>> {
    let mut whole = full_values_by_event(trace);
    let mut text = |event: usize, end| match whole.remove(&event) {
        Some(text) => (Cow::Owned(text), true),
        None => (Cow::Borrowed(end), str::chars(end).count() < RECORDED_VALUE_CHARACTERS_MAX),
    };
    let (mut calls, messages) = (Vec::<Call<'_>>::new(), Messages::new(&trace.events));
    let (mut open, mut numbers) = (FxHashMap::default(), FxHashMap::default());
    // Maps a message's number to the index of the client call that sent it, and the index of the
    // attempt within that call.
    let mut attempts = FxHashMap::default();
    let has_groups = trace.servers().iter().any(|server| gid_of(server).is_some());
    let is_versioned = crate::has_versioned_puts(trace);
    // With versioned puts, group 0 stores the configurations if there are other groups.
    let has_configuration_server =
        is_versioned && trace.servers().iter().any(|server| gid_of(server) > Some(0));
    for (event, fields) in trace.events.iter().enumerate() {
        let at = Moment { event, micros: fields.micros() };
        match fields.kind() {
            EventKind::Calls { client, op, key, value } => {
                let number = *numbers.entry(client).and_modify(|number| *number += 1).or_insert(1);
                open.insert(client, calls.len());
                let parsed = || old_traces::operation(client, op).filter(|_| is_versioned);
                let operation = fields.operation().or_else(parsed);
                let (op, key, value, version) =
                    key_value_arguments(operation.as_ref()).unwrap_or((op, key, value, None));
                let ((value, is_whole), attempts) = (text(event, value), Vec::new());
                calls.push(Call {
                    client,
                    number,
                    op,
                    key,
                    value,
                    version,
                    operation,
                    is_whole,
                    at,
                    attempts,
                    answer: None,
                });
            }
            EventKind::IsAnswered { client, output, .. } => {
                if let Some(call) = open.remove(client) {
                    calls[call].record_answer(fields, at, text(event, output));
                }
            }
            // If there are groups, a server outside all of them is a controller.
            EventKind::Sends { call: id, from, to, bytes, .. }
                if !has_groups || gid_of(to).is_some() =>
            {
                let (Some(&call), Some(message)) =
                    (open.get(from), messages.message_of_event(fields))
                else {
                    continue;
                };
                // A clerk's queries for the configuration are not attempts of its call.
                if has_configuration_server
                    && calls[call].version.is_some()
                    && gid_of(to) == Some(0)
                {
                    continue;
                }
                attempts.insert(id, (call, calls[call].attempts.len()));
                calls[call].attempts.push(Attempt::new(trace, message, bytes));
            }
            EventKind::Delivers { call: id } => {
                if let Some(&(call, attempt)) = attempts.get(&id) {
                    calls[call].attempts[attempt].delivered.get_or_insert(at);
                }
            }
            _ => {}
        }
    }
    calls
}

impl<'a> Call<'a> {
    /// Records the call's `return` event, with its output and whether that output is complete.
    fn record_answer(
        &mut self,
        event: &'a Event,
        at: Moment,
        (output, is_whole): (Cow<'a, str>, bool),
    ) {
        let parsed = || self.operation.as_ref().and(old_traces::outcome(event.text(Name::Output)?));
        let outcome = event.outcome().or_else(parsed);
        self.is_whole = match event.outcome() {
            Some(Outcome::Found(end, _)) => end.chars().count() < RECORDED_VALUE_CHARACTERS_MAX,
            _ => self.is_whole && is_whole,
        };
        self.answer = Some(Answer { output, outcome, at });
    }

    pub(super) fn is_write(&self) -> bool {
        matches!(self.op, "Put" | "Append")
    }

    /// Formats the operation, with the beginning of a long value.
    pub(super) fn format_operation(&self) -> String {
        let value = truncate_with_ellipsis(&self.value, 24);
        match self.version.filter(|_| self.is_write()) {
            Some(version) => format!("put('{}', '{value}', version {version})", self.key),
            None => format_operation(self.op, self.key, &value),
        }
    }

    /// Returns when the call returned.
    pub(super) fn returned_at(&self) -> Option<Moment> {
        Some(self.answer.as_ref()?.at)
    }

    /// Returns the attempt whose reply completed the call. Returns `None` if the call is pending,
    /// or if the last thing that the clerk learned was that a request had failed.
    pub(super) fn last_reply(&self) -> Option<&Attempt<'a>> {
        let answer = self.answer.as_ref()?;
        let ended =
            self.attempts.iter().filter(|attempt| attempt.ended.is_some_and(|at| at < answer.at));
        // A clerk that asks several servers at once drops the other calls when it gets its answer.
        let order =
            |attempt: &&Attempt<'_>| attempt.ended.map(|at| (at.micros, !attempt.is_given_up, at));
        ended.max_by_key(order).filter(|attempt| attempt.is_returned)
    }

    /// Returns the server whose reply completed the call.
    pub(super) fn answering_server(&self) -> Option<&'a str> {
        Some(self.last_reply()?.to)
    }

    /// Returns when the answer left the server, which is before the client receives it.
    pub(super) fn answer_sent_at(&self) -> Option<Moment> {
        let answer = self.answer.as_ref()?;
        Some(self.last_reply().and_then(|attempt| attempt.replied).unwrap_or(answer.at))
    }

    /// Returns whether the clerk sent another request after this attempt had ended or timed out.
    pub(super) fn is_retried(&self, attempt: &Attempt<'_>) -> bool {
        let is_final = self.last_reply().is_some_and(|last| last.at == attempt.at);
        !is_final
            && self
                .attempts
                .last()
                .is_some_and(|last| last.at > attempt.reply_received_at().unwrap_or(attempt.at))
    }

    /// Returns whether the call returned before this event.
    pub(super) fn has_returned_before(&self, before: usize) -> bool {
        self.answer.as_ref().is_some_and(|answer| answer.at.event < before)
    }

    /// Returns the names and values of the request's numbers, and of its long strings with a digit,
    /// except for the key and the value.
    pub(super) fn numeric_fields(&self, attempt: &Attempt<'a>) -> Vec<(&'a str, &'a str)> {
        let mut fields = Vec::new();
        let mut name = "";
        for (position, part) in attempt.request.split('"').enumerate() {
            if position % 2 == 1 {
                let is_text = self.key.starts_with(part) || self.value.starts_with(part);
                let has_number = part.len() >= 8 && part.bytes().any(|byte| byte.is_ascii_digit());
                fields.extend((has_number && !is_text).then_some((name, part)));
                continue;
            }
            for word in part.split([' ', '(', ')', '[', ']']) {
                let value;
                (name, value) = word.split_once('=').unwrap_or(("", word));
                fields.extend(value.parse::<i128>().is_ok().then_some((name, value)));
            }
        }
        fields
    }

    /// Returns the lines for the call, its unsuccessful attempts and its answer.
    pub(super) fn lines(&self) -> Vec<Line> {
        let operation = match self.version {
            Some(_) => self.format_operation(),
            None => format_operation(self.op, self.key, last_characters(&self.value)),
        };
        let mut lines = vec![Line::at(
            self.at,
            format!("{} calls {operation}, its call {}", self.client, self.number),
        )];
        let last = self.last_reply().map(|attempt| attempt.at);
        let failed: Vec<&Attempt<'_>> =
            self.attempts.iter().filter(|attempt| Some(attempt.at) != last).collect();
        let by_group = failed.chunk_by(|one, other| gid_of(one.to) == gid_of(other.to));
        lines.extend(by_group.map(|attempts| self.failed_attempts_line(attempts)));
        lines.extend(self.answer.as_ref().map(|answer| self.answer_line(answer)));
        lines
    }

    /// Returns a line that summarizes unsuccessful attempts at one group.
    fn failed_attempts_line(&self, attempts: &[&Attempt<'_>]) -> Line {
        let (first, last) = (attempts[0], attempts[attempts.len() - 1]);
        let target =
            gid_of(first.to).map_or("the servers".to_owned(), |gid| format!("group {gid}"));
        let refused = attempts.iter().filter(|attempt| attempt.is_returned).count();
        let open = attempts.iter().filter(|attempt| attempt.ended.is_none()).count();
        let given_up = attempts.iter().filter(|attempt| attempt.is_given_up).count();
        let lost = attempts.len() - refused - open - given_up;
        let parts = [
            (refused, "refused"),
            (lost, "without a reply"),
            (given_up, "given up"),
            (open, "still open"),
        ];
        let parts = parts.into_iter().filter(|(count, _)| *count > 0);
        let parts: Vec<String> = parts.map(|(count, what)| format!("{count} {what}")).collect();
        let until = match attempts.len() {
            1 => String::new(),
            _ => format!(" until {}", format_micros_as_seconds(last.at.micros)),
        };
        Line::at(first.at, format!("{} asks {target}{until}: {}", self.client, parts.join(", ")))
    }

    /// Returns the history line that shows the call's result and which server sent it.
    pub(super) fn answer_line(&self, answer: &Answer<'_>) -> Line {
        let by = self.answering_server().map_or(String::new(), |server| format!(" by {server}"));
        let result = match self.version {
            Some(_) => format!("{} -> {}", self.format_operation(), self.describe_outcome()),
            None => {
                format_operation_with_result(self.op, self.key, last_characters(&answer.output))
            }
        };
        Line::at(answer.at, format!("{} is answered{by}: {result}", self.client))
    }
}

/// Returns the last `RECORDED_VALUE_CHARACTERS_MAX` characters of a value, which is as much as an
/// event records.
fn last_characters(text: &str) -> &str {
    text.char_indices()
        .nth_back(RECORDED_VALUE_CHARACTERS_MAX - 1)
        .map_or(text, |(at, _)| &text[at..])
}

/// Formats fields as the trace does, such as `` `client=7 seq=2` ``.
pub(super) fn format_fields(fields: &[(&str, &str)]) -> String {
    let field = |(name, value): &(&str, &str)| {
        if name.is_empty() { (*value).to_owned() } else { format!("{name}={value}") }
    };
    format!("`{}`", fields.iter().map(field).collect::<Vec<_>>().join(" "))
}
