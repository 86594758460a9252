//! Follows a configuration through the controllers that propose, complete and publish it.

use trace::gid_of;

use crate::{
    Diagnosis,
    calls::{Attempt, Call},
    contents::contains_bytes,
    evidence::{Evidence, Findings, shorten_and_quote},
};

impl Call<'_> {
    /// Returns the number and the shards' groups in a call such as `change_config_to(2, [1, 2])`.
    pub(super) fn proposal(&self) -> Option<(u64, Vec<u64>)> {
        let (num, shards) =
            self.op.strip_prefix("change_config_to(")?.strip_suffix(')')?.split_once(", ")?;
        Some((num.parse().ok()?, serde_json::from_str(shards).ok()?))
    }

    /// Returns the number of the configuration that a query has returned.
    pub(super) fn queried_number(&self) -> Option<u64> {
        self.answer.as_ref()?.output.strip_prefix("configuration ")?.parse().ok()
    }

    /// Returns whether this call of a controller may move shards.
    pub(super) fn is_change(&self) -> bool {
        self.op == "init_controller()" || self.proposal().is_some()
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
            None => "no reply arrives".to_owned(),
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
            _ if older.attempts.is_empty() => Some("query returned without asking the server that stores the configuration, which other controllers change.".to_owned()),
            Some(writer) => {
                self.describe_change(writer, &mut findings);
                Some(format!(
                    "{} published configuration {num} over a newer one. A controller may replace the \
                     current configuration only with the version at which it has seen an older one.",
                    writer.client
                ))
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
    pub(super) fn diagnose_unfinished_change(&self, failure: &str) -> Option<Diagnosis> {
        let is_early =
            failure.starts_with("Join finished") || failure.starts_with("Leave finished");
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
            Some(gid) => Some(format!(
                "the controller returned although group {gid} had answered none of its requests. It \
                 must retry each step until it succeeds, unless another controller has completed the change."
            )),
            None if !is_idle || !self.can_recognize_configurations() => None,
            None if change.at == proposer.at && self.read_after_last_write(change).is_some() => None,
            None if change.at == proposer.at => writes.iter().any(|write| write.reply_received_at().is_none()).then(|| {
                "the reply to the controller's Put was lost, and it returned without moving a shard. \
                 After ErrMaybe, it must read the key to find out whether its proposal was stored.".to_owned()
            }),
            None if proposer.group_requests().next().is_none() => None,
            None if writes.is_empty() => Some(format!(
                "{} called a group without having stored configuration {num}, so its successor cannot complete the change.",
                proposer.client
            )),
            None => Some(format!(
                "{} had sent a Put with a configuration and begun to move shards, but \
                 init_controller called no group. Either that Put did not store the change, or \
                 init_controller does not complete a stored change.",
                proposer.client
            )),
        };
        let summary = format!(
            "{} returned before the change to configuration {num} was complete",
            change.client
        );
        Some(Diagnosis::new(summary, findings, cause))
    }
}
