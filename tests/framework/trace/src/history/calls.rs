//! Reconstructs the clients' calls, including which servers were asked and which one answered.

use std::collections::HashMap;

use crate::{Messages, Trace, What, gid_of, history::Line, seconds, table};

/// One call of one client, with all its attempts.
#[derive(Debug)]
pub(super) struct Call<'a> {
    pub(super) client: &'a str,
    /// The call's position among this client's calls, starting at 1.
    pub(super) number: usize,
    pub(super) op: &'a str,
    pub(super) key: &'a str,
    pub(super) value: &'a str,
    pub(super) event: usize,
    pub(super) since: u64,
    attempts: Vec<Attempt<'a>>,
    pub(super) answer: Option<Answer<'a>>,
}

/// The result of a call.
#[derive(Debug)]
pub(super) struct Answer<'a> {
    pub(super) output: &'a str,
    pub(super) event: usize,
    pub(super) micros: u64,
}

/// One request to one server.
#[derive(Debug)]
struct Attempt<'a> {
    to: &'a str,
    event: usize,
    since: u64,
    /// Whether the server's reply reached the client, or `None` if the request is still pending.
    is_replied: Option<bool>,
    /// The event index and the time at which the reply left the server.
    left: Option<(usize, u64)>,
    is_duplicated: bool,
}

/// Returns all calls in a trace, in order.
pub(super) fn of(trace: &Trace) -> Vec<Call<'_>> {
    let mut calls: Vec<Call<'_>> = Vec::new();
    let (mut open, mut numbers, messages) =
        (HashMap::new(), HashMap::new(), Messages::new(&trace.events));
    let has_groups = trace.servers().iter().any(|server| gid_of(server).is_some());
    for (event, fields) in trace.events.iter().enumerate() {
        let since = fields.micros();
        match fields.what() {
            What::Calls { client, op, key, value } => {
                let number = *numbers.entry(client).and_modify(|number| *number += 1).or_insert(1);
                open.insert(client, calls.len());
                calls.push(Call {
                    client,
                    number,
                    op,
                    key,
                    value,
                    event,
                    since,
                    attempts: Vec::new(),
                    answer: None,
                });
            }
            What::IsAnswered { client, output, .. } => {
                if let Some(call) = open.remove(client) {
                    calls[call].answer = Some(Answer { output, event, micros: since });
                }
            }
            // If there are groups, a server outside all of them is a controller.
            What::Sends { from, to, .. } if !has_groups || gid_of(to).is_some() => {
                if let (Some(&call), Some(message)) = (open.get(from), messages.of(fields)) {
                    let is_replied =
                        message.returned.or(message.dropped).map(|_| message.returned.is_some());
                    // The reply to a duplicate may leave after the client has already received its
                    // answer.
                    let left =
                        message.replied.filter(|at| message.returned.is_none_or(|end| *at < end));
                    let left = left.map(|at| (at, trace.events[at].micros()));
                    let is_duplicated = message.is_duplicated;
                    calls[call].attempts.push(Attempt {
                        to,
                        event,
                        since,
                        is_replied,
                        left,
                        is_duplicated,
                    });
                }
            }
            _ => {}
        }
    }
    calls
}

impl Call<'_> {
    /// Returns the server whose reply completed the call.
    pub(super) fn answered_by(&self) -> Option<&str> {
        self.answer.as_ref()?;
        Some(self.replied()?.to)
    }

    /// Returns the event index and the time of the request that completed the call, or else of the
    /// start of the call.
    pub(super) fn asked_at(&self) -> (usize, u64) {
        self.replied().map_or((self.event, self.since), |attempt| (attempt.event, attempt.since))
    }

    /// Returns the event index and the time at which the answer left the server, which is before
    /// the client receives it.
    pub(super) fn answered_at(&self) -> Option<(usize, u64)> {
        let answer = self.answer.as_ref()?;
        Some(
            self.replied()
                .and_then(|attempt| attempt.left)
                .unwrap_or((answer.event, answer.micros)),
        )
    }

    /// Returns the attempt that completed the call, which is the last one that got a reply.
    fn replied(&self) -> Option<&Attempt<'_>> {
        self.attempts.iter().rfind(|attempt| attempt.is_replied == Some(true))
    }

    /// Returns the server whose reply is pending, with the event index and the time of the request.
    pub(super) fn still_asks(&self) -> Option<(&str, usize, u64)> {
        let last = self.attempts.last().filter(|attempt| attempt.is_replied.is_none())?;
        Some((last.to, last.event, last.since))
    }

    /// Returns the event index of the first request to this group.
    pub(super) fn first_asked(&self, gid: u64) -> Option<usize> {
        self.attempts
            .iter()
            .find(|attempt| gid_of(attempt.to) == Some(gid))
            .map(|attempt| attempt.event)
    }

    /// Returns the number of attempts that got no reply, whose outcome is therefore unknown.
    pub(super) fn unanswered(&self) -> usize {
        self.attempts.iter().filter(|attempt| attempt.is_replied != Some(true)).count()
    }

    /// Returns whether the call returned before this event.
    pub(super) fn has_ended(&self, before: usize) -> bool {
        self.answer.as_ref().is_some_and(|answer| answer.event < before)
    }

    /// Returns the number of requests sent.
    pub(super) fn attempts(&self) -> usize {
        self.attempts.len()
    }

    /// Returns the number of requests that were sent to a reachable server.
    pub(super) fn may_have_arrived(&self) -> usize {
        self.attempts.iter().filter(|attempt| attempt.to != "nobody").count()
    }

    /// Returns whether the network delivered one of the call's requests twice.
    pub(super) fn is_duplicated(&self) -> bool {
        self.attempts.iter().any(|attempt| attempt.is_duplicated)
    }

    /// Returns the groups that were asked, in order, without consecutive duplicates.
    pub(super) fn groups(&self) -> Vec<u64> {
        let mut groups: Vec<u64> =
            self.attempts.iter().filter_map(|attempt| gid_of(attempt.to)).collect();
        groups.dedup();
        groups
    }

    /// Returns the lines for the call, its unsuccessful attempts and its answer.
    pub(super) fn lines(&self) -> Vec<Line> {
        let operation = table::operation(self.op, self.key, self.value);
        let text = format!("{} calls {operation}, its call {}", self.client, self.number);
        let mut lines = vec![Line { micros: self.since, event: self.event, text, is_step: false }];
        let answering = self
            .answer
            .is_some()
            .then(|| self.attempts.iter().rposition(|one| one.is_replied == Some(true)));
        let in_vain = self
            .attempts
            .iter()
            .enumerate()
            .filter(|(place, _)| answering.flatten() != Some(*place));
        let in_vain: Vec<&Attempt<'_>> = in_vain.map(|(_, attempt)| attempt).collect();
        let of_one_group = in_vain.chunk_by(|one, other| gid_of(one.to) == gid_of(other.to));
        lines.extend(of_one_group.map(|attempts| self.asked(attempts)));
        lines.extend(self.answer.as_ref().map(|answer| self.answered(answer)));
        lines
    }

    /// Returns a line that summarizes unsuccessful attempts at one group.
    fn asked(&self, attempts: &[&Attempt<'_>]) -> Line {
        let (first, last) = (attempts[0], attempts[attempts.len() - 1]);
        let whom = gid_of(first.to).map_or("the servers".to_owned(), |gid| format!("group {gid}"));
        let count = |ended| attempts.iter().filter(|attempt| attempt.is_replied == ended).count();
        let (refused, lost, open) = (count(Some(true)), count(Some(false)), count(None));
        let parts = [(refused, "refused"), (lost, "without a reply"), (open, "still open")];
        let parts = parts.into_iter().filter(|(count, _)| *count > 0);
        let parts: Vec<String> = parts.map(|(count, what)| format!("{count} {what}")).collect();
        let until = match attempts.len() {
            1 => String::new(),
            _ => format!(" until {}", seconds(last.since)),
        };
        let text = format!("{} asks {whom}{until}: {}", self.client, parts.join(", "));
        Line { micros: first.since, event: first.event, text, is_step: false }
    }

    pub(super) fn answered(&self, answer: &Answer<'_>) -> Line {
        let by = self.answered_by().map_or(String::new(), |server| format!(" by {server}"));
        let text = format!(
            "{} is answered{by}: {}",
            self.client,
            table::result(self.op, self.key, answer.output)
        );
        Line { micros: answer.micros, event: answer.event, text, is_step: false }
    }
}
