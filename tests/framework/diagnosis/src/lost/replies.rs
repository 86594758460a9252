//! Checks whether a call returned without a committed entry, or after a reply that did not mean
//! success.

use std::ops::Range;

use crate::{
    Diagnosis, Line, Moment,
    calls::{Attempt, Call, format_fields},
    causes::{self, Cause},
    contents::{Entry, contains_string, group_prefix_of},
    evidence::{Evidence, Findings, server_name, shorten_and_quote},
};

/// How many writes are examined when a diagnosis compares them with each other.
const COMPARED_WRITES_MAX: usize = 20;

/// Returns a reply without its numbers, such as terms and indexes, which differ from call to call.
fn without_digits(reply: &str) -> String {
    reply.replace(|c: char| c.is_ascii_digit(), "")
}

impl<'e> Evidence<'e> {
    /// Returns a line about an earlier write whose request has the same numbers as this one. A
    /// server may have taken this write for a retry.
    pub(super) fn similar_request_line(&self, write: &Call<'_>) -> Option<Line> {
        let fields = write.numeric_fields(write.last_reply()?);
        let is_similar = |other: &&Call<'_>| {
            other.is_write()
                && other.at < write.at
                && other.attempts.first().is_some_and(|first| other.numeric_fields(first) == fields)
        };
        let earlier = self.calls.iter().rfind(is_similar).filter(|_| !fields.is_empty())?;
        let (client, operation, fields) =
            (earlier.client, earlier.format_operation(), format_fields(&fields));
        let text = format!("{client} sends {operation} with {fields}, as in the lost write");
        Some(Line::at(earlier.at, text))
    }

    /// Returns a cause if the clerk returned from the call without a successful reply.
    fn diagnose_return_without_success(
        &self,
        call: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let Some(attempt) = call.last_reply() else { return Some(causes::clerk_gives_up()) };
        // After a commit, an unusual reply may mean success too, for example that of a duplicate.
        let is_uncommitted = self.entries_of(call).iter().all(|entry| entry.committed.is_none());
        if let Some(success) = self.success_reply().filter(|_| call.is_write() && is_uncommitted)
            && without_digits(success) != without_digits(attempt.reply)
        {
            let text = format!("committed writes are answered with {}", shorten_and_quote(success));
            findings.add_line(attempt.ended?, text);
            return Some(causes::clerk_accepts_refusal(shorten_and_quote(attempt.reply)));
        }
        self.diagnose_accepted_refusal(attempt, findings)
    }

    /// Returns a cause if a call ended with this attempt's reply, after which clerks usually retry.
    pub(crate) fn diagnose_accepted_refusal(
        &self,
        attempt: &Attempt<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let others =
            self.calls.iter().flat_map(|call| call.attempts.iter().map(move |one| (call, one)));
        let alike = others.filter(|(_, other)| {
            other.reply_received_at().is_some() && other.reply == attempt.reply
        });
        // A clerk with a timeout also retries after some successful replies. A reply therefore
        // counts as a failure only if clerks retried after most replies with the same text.
        let (retried, accepted): (Vec<_>, Vec<_>) =
            alike.partition(|(call, other)| call.is_retried(other));
        let (call, other) = retried
            .last()
            .filter(|_| !attempt.reply.is_empty() && retried.len() > accepted.len())?;
        let reply = shorten_and_quote(attempt.reply);
        findings.add_line(other.ended?, format!("{} retries after the reply {reply}", call.client));
        Some(causes::clerk_accepts_refusal(reply))
    }

    /// Returns the reply with which the first committed writes of the run ended, if they all got
    /// the same reply, apart from numbers.
    fn success_reply(&self) -> Option<&'e str> {
        let is_committed = |call: &&Call<'_>| {
            self.entries_of(call).last().is_some_and(|entry| {
                entry.committed.is_some() && call.answering_server() == Some(entry.server)
            })
        };
        let writes = self.calls.iter().filter(|call| call.is_write()).take(COMPARED_WRITES_MAX);
        let mut replies =
            writes.filter(is_committed).filter_map(|call| Some(call.last_reply()?.reply));
        let first = replies.next()?;
        replies.all(|reply| without_digits(reply) == without_digits(first)).then_some(first)
    }

    /// Diagnoses a read that the test rejects although some order of the calls explains it. That
    /// happens if the test knows when a write must take effect, and the write never did.
    pub(crate) fn diagnose_read_after_uncommitted_write(
        &self,
        read: &Call<'_>,
    ) -> Option<Diagnosis> {
        let is_replaced = |write: &&Call<'_>| {
            let entries = self.entries_of(write);
            let log = |entry: &Entry<'_>| self.contents.log(entry.server);
            !entries.is_empty()
                && entries
                    .iter()
                    .all(|entry| log(entry).and_then(|log| log.replacing_entry(entry)).is_some())
        };
        let writes = self.calls.iter().rev().filter(|call| {
            call.is_write() && call.key == read.key && call.has_returned_before(read.at.event)
        });
        let write = writes.take(COMPARED_WRITES_MAX).find(is_replaced)?;
        let mut findings = Findings::default();
        self.describe_call(write, &mut findings);
        let cause = self.diagnose_uncommitted_write(write, &mut findings);
        self.describe_read(read, "that the test did not expect", &mut findings);
        let summary = format!("{} returned, but was never committed", write.format_operation());
        Some(Diagnosis::new(summary, findings, cause))
    }

    /// Checks whether a write was acknowledged without being committed.
    pub(crate) fn diagnose_uncommitted_write(
        &self,
        write: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let entries = self.entries_of(write);
        let is_committed = entries.iter().any(|entry| entry.committed.is_some());
        if (!is_committed || write.last_reply().is_some())
            && let Some(cause) = self.diagnose_return_without_success(write, findings)
        {
            return Some(cause);
        }
        let attempt = write.last_reply().filter(|_| self.can_recognize_writes_in_entries())?;
        let (server, replied) = (server_name(attempt.to), attempt.replied?);
        // A server may have logged the write without sending it, for example while it was cut off.
        let entry = entries.last()?;
        let is_early = entries.len() == 1
            && !self.has_round_trip(attempt.to, attempt.delivered?.event..replied.event);
        if is_early && !is_committed {
            return Some(causes::reply_before_commit(
                write.format_operation(),
                server,
                entry.index,
            ));
        }
        if is_committed {
            None
        } else {
            self.diagnose_answer_without_commit(write, entry, attempt.to, replied)
        }
    }

    /// Returns the cause for a call that ended with a reply although `entry` was not committed.
    /// Returns `None` if the entry may have been committed after all.
    fn diagnose_answer_without_commit(
        &self,
        call: &Call<'_>,
        entry: &Entry<'_>,
        server: &str,
        replied: Moment,
    ) -> Option<Cause> {
        let (call, name, index) = (call.format_operation(), server_name(server), entry.index);
        if self.contents.log(server)?.replacing_entry(entry).is_some() {
            return Some(causes::reply_for_replaced_entry(call, name, index));
        }
        // A leader announces a commit only with its next AppendEntries request, so the entry is
        // certainly uncommitted only if such a request followed the reply.
        let is_announced = self
            .messages_sent_since(replied.event)
            .iter()
            .any(|message| message.from == server && self.is_request_named(message, "append"));
        is_announced.then(|| causes::reply_before_commit(call, name, index))
    }

    /// Returns a cause if a read was answered without a committed log entry, and without the server
    /// confirming with a peer that it is still the leader.
    pub(crate) fn diagnose_unconfirmed_read(
        &self,
        read: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        if let Some(cause) = self.diagnose_return_without_success(read, findings) {
            return Some(cause);
        }
        let attempt = read.last_reply().filter(|_| self.can_recognize_writes_in_entries())?;
        let (delivered, replied) = (attempt.delivered?, attempt.replied?);
        let entries = self.entries_of(read);
        let own = entries.iter().rfind(|entry| entry.server == attempt.to && entry.at >= delivered);
        if let Some(entry) = own.filter(|entry| entry.committed.is_none()) {
            let cause = self.diagnose_answer_without_commit(read, entry, attempt.to, replied)?;
            findings.add_line(entry.at, self.describe_entry(entry, &read.format_operation()));
            return Some(cause);
        }
        if entries.iter().any(|entry| entry.committed.is_some()) {
            return None;
        }
        let server = server_name(attempt.to);
        // A lease allows a leader to read locally, so a local read is at fault only on a server
        // that may not have applied the newest committed entry.
        let log = self.contents.log(attempt.to)?;
        let newest = log.committed_entries().rfind(|entry| entry.at < delivered);
        let leader =
            log.entries.iter().rfind(|entry| entry.at < delivered).map(|entry| entry.server);
        let is_current = leader == Some(attempt.to)
            && newest.is_some_and(|entry| {
                entry.server == attempt.to
                    && !self.has_started_during(attempt.to, entry.at..delivered)
            })
            && log.committed_entries().next_back().is_some_and(|entry| entry.server == attempt.to)
            && self.has_round_trip(attempt.to, newest?.at.event..delivered.event);
        // A server that took any time may have waited for an entry that it never sent.
        if delivered.micros < replied.micros
            || self.has_round_trip(attempt.to, delivered.event..replied.event)
        {
            return None;
        }
        let text =
            format!("{server} answers {} as soon as the request arrives", read.format_operation());
        findings.add_line(replied, text);
        (!is_current).then(|| causes::answer_from_local_state(server, read.op))
    }

    /// Returns whether the server has started during this time.
    fn has_started_during(&self, server: &str, during: Range<Moment>) -> bool {
        let mut events = self.trace.events[during.start.event..during.end.event].iter();
        events.any(|event| event.topic() == "CRASH" && event.server() == server)
    }

    /// Returns a cause if the retry of a Get that was already committed returned an empty value.
    pub(super) fn diagnose_empty_retried_read(
        &self,
        read: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        read.answer.as_ref().filter(|answer| answer.output.is_empty())?;
        let attempt = read.last_reply()?;
        let mut entries =
            self.entries_of(read).into_iter().filter(|entry| entry.committed.is_some());
        let first = entries.rfind(|entry| Some(entry.at) < attempt.delivered)?;
        let is_source =
            |source: &&Attempt<'_>| source.to == first.server && source.delivered <= Some(first.at);
        let source = read.attempts.iter().rfind(is_source)?;
        // Blame the handling of the retry only if the server still had the key's value, and the
        // Get's first entry cannot have been rejected.
        let is_intact = self.snapshot_restores(attempt.to).is_empty()
            || self
                .snapshots_of(attempt.to)
                .next_back()
                .is_some_and(|last| contains_string(&last.bytes, read.key));
        if !is_intact
            || (self.has_shards() && source.reply_received_at().is_some())
            || group_prefix_of(first.server) != group_prefix_of(attempt.to)
        {
            return None;
        }
        findings.add_line(first.at, self.describe_entry(first, &read.format_operation()));
        findings.add_line(
            attempt.delivered?,
            format!("a retry of that Get reaches {}", server_name(attempt.to)),
        );
        Some(causes::duplicate_get_empty())
    }
}
