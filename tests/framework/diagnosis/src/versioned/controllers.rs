//! Follows a configuration through the controllers that propose, complete and publish it.

use run_protocol::Symptom;
use trace::{Operation, Outcome, gid_of};

use crate::{
    Diagnosis, Moment,
    calls::{Attempt, Call},
    causes::{self, Cause},
    contents::contains_bytes,
    evidence::{Evidence, Findings, shorten_and_quote},
};

impl Call<'_> {
    /// Returns the number of the configuration that this call proposes, and each shard's group.
    pub(super) fn proposal(&self) -> Option<(u64, &[u64])> {
        match &self.operation {
            Some(Operation::ChangeConfig { num, shards }) => Some((*num, shards)),
            _ => None,
        }
    }

    /// Returns the number of the configuration that a query has returned.
    pub(super) fn queried_number(&self) -> Option<u64> {
        match (&self.operation, self.outcome()?) {
            (Some(Operation::Query), Outcome::Number(num)) => Some(num),
            _ => None,
        }
    }

    /// Returns whether this call of a controller may move shards.
    pub(super) fn is_change(&self) -> bool {
        matches!(self.operation, Some(Operation::InitController | Operation::ChangeConfig { .. }))
    }

    /// Returns the requests to groups, as opposed to the server that stores the configurations.
    pub(super) fn group_requests(&self) -> impl DoubleEndedIterator<Item = &Attempt<'_>> {
        self.attempts.iter().filter(|attempt| gid_of(attempt.to) != Some(0))
    }
}

impl Evidence<'_> {
    /// Returns the requests of a call that have brought a configuration to the server that stores
    /// them. A configuration is recognised by the names of its servers.
    fn configuration_writes<'c>(&self, call: &'c Call<'_>) -> Vec<&'c Attempt<'c>> {
        let is_write = |attempt: &&Attempt<'_>| {
            let mut messages = self.contents.transfers.iter();
            gid_of(attempt.to) == Some(0)
                && messages.any(|message| {
                    Some(message.at) == attempt.delivered
                        && contains_bytes(&message.bytes, b"server-")
                })
        };
        call.attempts.iter().filter(is_write).collect()
    }

    /// Returns the first request to the configuration server that was answered after the call's
    /// last write.
    fn read_after_last_write<'c>(&self, call: &'c Call<'_>) -> Option<&'c Attempt<'c>> {
        let write = self.configuration_writes(call).pop()?;
        call.attempts.iter().find(|attempt| {
            attempt.at > write.at
                && gid_of(attempt.to) == Some(0)
                && attempt.reply_received_at().is_some()
        })
    }

    /// Returns whether the reply to `read` has the configuration that `write` has sent. The
    /// configuration is taken to extend from the write's first brace to its last.
    fn has_read_back(&self, write: &Attempt<'_>, read: &Attempt<'_>) -> Option<bool> {
        let payload = |at: Moment| self.contents.transfers.iter().find(|message| message.at == at);
        let written = &payload(write.delivered?)?.bytes;
        let server = written.windows(7).position(|window| window == b"server-")?;
        let first = written[..server].iter().position(|byte| *byte == b'{')?;
        let last = written.iter().rposition(|byte| *byte == b'}').filter(|last| *last > server)?;
        let arrival = read.reply_received_at()?;
        let mut replies = self.contents.transfers.iter().filter(|message| {
            message.from == read.to && (read.delivered..=Some(arrival)).contains(&Some(message.at))
        });
        Some(replies.any(|reply| contains_bytes(&reply.bytes, &written[first..=last])))
    }

    /// Returns a cause for a proposal that ended without a request to a group.
    fn diagnose_idle_proposal(&self, change: &Call<'_>) -> Option<Cause> {
        let writes = self.configuration_writes(change);
        if let Some(read) = self.read_after_last_write(change) {
            return self.has_read_back(writes.last()?, read)?.then(causes::own_proposal_abandoned);
        }
        writes
            .iter()
            .any(|write| write.reply_received_at().is_none())
            .then(causes::proposal_not_read)
    }

    /// Returns whether any message has a recognisable configuration. Only then does it prove
    /// anything that a call has written none.
    fn can_recognize_configurations(&self) -> bool {
        self.contents.transfers.iter().any(|message| contains_bytes(&message.bytes, b"server-"))
    }

    /// Adds lines for a change, its last writes, its next read, its last request to a group, and
    /// its return.
    fn describe_change(&self, call: &Call<'_>, findings: &mut Findings) {
        let name = call.client;
        findings.add_line(call.at, format!("{name} calls {}", call.op));
        let reply = |attempt: &Attempt<'_>| match attempt.reply_received_at() {
            Some(_) => format!("the reply is {}", shorten_and_quote(attempt.reply)),
            None => attempt.describe_missing_reply().to_owned(),
        };
        for write in self.configuration_writes(call).into_iter().rev().take(2) {
            findings.add_line(
                write.at,
                format!("{name} sends a Put with a configuration; {}", reply(write)),
            );
        }
        if let Some(read) = self.read_after_last_write(call) {
            let request = shorten_and_quote(read.request);
            findings.add_line(read.at, format!("{name} then asks for {request}; {}", reply(read)));
        }
        if let Some(last) = call.group_requests().next_back() {
            findings.add_line(
                last.at,
                format!(
                    "{name} sends its last request to a group, to {}; {}",
                    last.to,
                    reply(last)
                ),
            );
        }
        if let Some(at) = call.returned_at() {
            findings.add_line(at, format!("the call of {name} returns"));
        }
    }

    /// Diagnoses a query that returns an older configuration than an earlier query.
    pub(super) fn diagnose_reverted_configuration(&self) -> Option<Diagnosis> {
        let queries: Vec<_> =
            self.calls.iter().filter(|call| call.queried_number().is_some()).collect();
        let (newer, older) = queries.iter().find_map(|older| {
            let is_newer = |newer: &&&Call<'_>| {
                newer.has_returned_before(older.at.event)
                    && newer.queried_number() > older.queried_number()
            };
            Some((queries.iter().rfind(is_newer)?, older))
        })?;
        let (num, end, mut findings) =
            (older.queried_number()?, older.returned_at()?, Findings::default());
        findings.add_line(newer.returned_at()?, newer.describe());
        findings.add_line(end, older.describe());
        let writer = self.calls.iter().find(|call| {
            call.proposal().is_some_and(|(own, _)| own == num)
                && self
                    .configuration_writes(call)
                    .iter()
                    .any(|write| (Some(newer.at)..Some(end)).contains(&write.delivered))
        });
        let cause = match writer {
            _ if older.attempts.is_empty() => Some(causes::query_without_request()),
            Some(writer) => {
                self.describe_change(writer, &mut findings);
                Some(causes::old_configuration_published(writer.client, num))
            }
            None => None,
        };
        let summary = format!(
            "the current configuration went back from {} to {num}",
            newer.queried_number()?
        );
        Some(Diagnosis::new(summary, findings, cause))
    }

    /// Diagnoses a test that fails right after a query, because a change has ended too early.
    pub(super) fn diagnose_unfinished_change(&self, symptom: Symptom) -> Option<Diagnosis> {
        let is_early = symptom == Symptom::EarlyReturn;
        let last = if is_early { self.calls.last() } else { self.last_returned_call() };
        let (query, current) = last.and_then(|query| Some((query, query.queried_number()?)))?;
        let change = self
            .calls
            .iter()
            .rfind(|call| call.is_change() && call.has_returned_before(query.at.event))?;
        let proposer =
            self.calls.iter().rfind(|call| call.proposal().is_some() && call.at <= change.at)?;
        let (num, _) = proposer.proposal().filter(|(num, _)| is_early || *num > current)?;
        let mut findings = Findings::default();
        self.describe_change(proposer, &mut findings);
        self.describe_change(change, &mut findings);
        findings.add_line(query.returned_at()?, query.describe());
        let is_silent = |gid| {
            change
                .group_requests()
                .all(|one| gid_of(one.to) != gid || one.reply_received_at().is_none())
        };
        let silent = change
            .group_requests()
            .map(|attempt| gid_of(attempt.to))
            .find(|gid| is_silent(*gid))
            .flatten();
        let (writes, is_idle) =
            (self.configuration_writes(proposer), change.group_requests().next().is_none());
        let cause = match silent {
            Some(gid) => Some(causes::controller_gives_up(gid)),
            None if !is_idle || !self.can_recognize_configurations() => None,
            None if change.at == proposer.at => self.diagnose_idle_proposal(change),
            None if proposer.group_requests().next().is_none() => None,
            None if writes.is_empty() => Some(causes::proposal_not_stored(proposer.client, num)),
            None => Some(causes::change_not_resumed(proposer.client)),
        };
        let summary = format!(
            "{} returned before the change to configuration {num} was complete",
            change.client
        );
        Some(Diagnosis::new(summary, findings, cause))
    }
}
