//! Follows an acknowledged write through logs, snapshots and transfers, to the first place where it
//! is missing.

use std::ops::Range;

use super::{
    Diagnosis, Line, Moment,
    calls::{Attempt, Call, format_fields},
    contents::{Entry, GroupLog, Snapshot, Transfer, contains, contains_string, group_prefix_of},
    evidence::{Evidence, Findings, group_name, server_name, shorten_and_quote, snapshot_name},
};
use crate::gid_of;

/// A text of this length is unlikely to appear in a payload by chance.
pub(super) const DISTINCTIVE_TEXT_LENGTH_MIN: usize = 5;

/// How many writes are examined when a diagnosis compares them with each other.
const COMPARED_WRITES_MAX: usize = 20;

/// Returns a reply without its numbers, such as terms and indexes, which differ from call to call.
fn without_digits(reply: &str) -> String {
    reply.replace(|c: char| c.is_ascii_digit(), "")
}

/// A committed write that is missing from the value that a read returned.
struct LostWrite<'e> {
    evidence: &'e Evidence<'e>,
    write: &'e Call<'e>,
    read: &'e Call<'e>,
    /// The committed entry after which the write was acknowledged.
    entry: &'e Entry<'e>,
    /// The server that answered the read, and when its reply left.
    reader: (&'e str, Moment),
    /// A text whose presence in a payload proves that the payload contains the write.
    marker: String,
    /// Texts whose presence in a payload shows that it contains the key's value, whether or not
    /// that value includes the write.
    anchors: Vec<&'e str>,
}

impl<'e> Evidence<'e> {
    /// Diagnoses a read whose value lacks `write`. `base` is the Put with which that value begins,
    /// if any.
    pub(super) fn diagnose_lost_write(
        &self,
        write: &Call<'_>,
        base: Option<&Call<'_>>,
        read: &Call<'_>,
    ) -> Diagnosis {
        if let Some(base) = base.filter(|base| self.is_committed_before_and_after(base, write)) {
            return self.diagnose_duplicate_write(base, read);
        }
        let mut findings = Findings::default();
        self.describe_call(write, &mut findings);
        let cause = self
            .diagnose_reused_request_id(write, &mut findings)
            .or_else(|| self.diagnose_uncommitted_write(write, &mut findings))
            .or_else(|| self.diagnose_unconfirmed_read(read, &mut findings))
            .or_else(|| {
                self.prepare_lost_write_search(write, read)?.find_cause_of_loss(&mut findings)
            })
            .or_else(|| self.diagnose_empty_retried_read(read, &mut findings));
        self.describe_read(read, "without the write", &mut findings);
        let summary = format!(
            "{} was acknowledged, but a later {} lacks it",
            write.format_operation(),
            read.format_operation()
        );
        Diagnosis::new(summary, findings, cause)
    }

    /// Adds a line about the wrong result of `read` to `findings`. `fault` describes what is wrong
    /// with the value, and is used unless the value is empty.
    pub(super) fn describe_read(&self, read: &Call<'_>, fault: &str, findings: &mut Findings) {
        let Some(answer) = &read.answer else { return };
        let value = if answer.output.is_empty() {
            "an empty value".to_owned()
        } else {
            format!("a value {fault}")
        };
        let server =
            read.answering_server().map(|server| format!(", from {}", server_name(server)));
        let (client, get, server) =
            (read.client, read.format_operation(), server.unwrap_or_default());
        findings.add(answer.at, format!("{client}'s {get} returns {value}{server}"));
    }

    /// Returns whether `put` was committed both before and after `write`.
    fn is_committed_before_and_after(&self, put: &Call<'_>, write: &Call<'_>) -> bool {
        let committed =
            |call| self.entries_of(call).into_iter().filter(|entry| entry.committed.is_some());
        committed(write).next().is_some_and(|entry| {
            committed(put).any(|first| first.at < entry.at)
                && committed(put).any(|last| last.at > entry.at)
        })
    }

    /// Checks whether the write's request looks like a retry of a different, earlier write.
    fn diagnose_reused_request_id(
        &self,
        write: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<String> {
        let identity = write.identifying_fields(write.last_reply()?);
        let earlier = self.calls.iter().rfind(|other| {
            other.is_write()
                && other.at < write.at
                && other
                    .attempts
                    .first()
                    .is_some_and(|attempt| other.identifying_fields(attempt) == identity)
        });
        let earlier = earlier.filter(|_| !identity.is_empty())?;
        let fields = format_fields(&identity);
        let (client, operation) = (earlier.client, earlier.format_operation());
        findings.add(earlier.at, format!("{client} sends {operation} with {fields}"));
        Some(format!(
            "two different writes were sent with the same {fields}, so a server cannot tell the second \
             from a retry. Each clerk needs its own ID, and each new call a new sequence number."
        ))
    }

    /// Returns a cause if the clerk returned from the call without a successful reply.
    fn diagnose_return_without_success(&self, call: &Call<'_>) -> Option<String> {
        let Some(attempt) = call.last_reply() else {
            return Some(
                "the clerk returned although its last request got no reply. It must retry until a server \
                 reports success."
                    .to_owned(),
            );
        };
        if let Some(success) = self.success_reply().filter(|_| call.is_write())
            && without_digits(success) != without_digits(attempt.reply)
        {
            return Some(format!(
                "the clerk returned after the reply {}, but committed writes are answered with {}. It must \
                 retry until a server reports success.",
                shorten_and_quote(attempt.reply),
                shorten_and_quote(success)
            ));
        }
        let others =
            self.calls.iter().flat_map(|call| call.attempts.iter().map(move |one| (call, one)));
        let alike = others.filter(|(_, other)| {
            other.reply_received_at().is_some() && other.reply == attempt.reply
        });
        // A clerk with a timeout also retries after some successful replies. A reply therefore
        // counts as a failure only if clerks retried after most replies with the same text.
        let (retried, accepted): (Vec<_>, Vec<_>) =
            alike.partition(|(call, other)| call.is_retried(other));
        (!attempt.reply.is_empty() && retried.len() > accepted.len()).then(|| {
            format!(
                "the clerk returned after the reply {}, although it retries after the same reply in other \
                 calls. It must retry until a server reports success.",
                shorten_and_quote(attempt.reply)
            )
        })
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
    pub(super) fn diagnose_read_after_uncommitted_write(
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
    pub(super) fn diagnose_uncommitted_write(
        &self,
        write: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<String> {
        let entries = self.entries_of(write);
        let is_committed = entries.iter().any(|entry| entry.committed.is_some());
        if let Some(cause) = self
            .diagnose_return_without_success(write)
            .filter(|_| !is_committed || write.last_reply().is_some())
        {
            return Some(cause);
        }
        let attempt = write.last_reply().filter(|_| self.can_recognize_writes_in_entries())?;
        let (server, replied) = (server_name(attempt.to), attempt.replied?);
        let Some(entry) = entries.last() else {
            return Some(format!(
                "the call returned, but {server} had sent no log entry with the write. A write may be \
                 acknowledged only after it has been committed and applied."
            ));
        };
        let is_early = entries.len() == 1
            && !self.has_round_trip(attempt.to, attempt.delivered?.event..replied.event);
        if is_early && !is_committed {
            return Some(format!(
                "the call returned before any other server had confirmed the entry of {server}. A handler \
                 must wait until the entry is committed and applied."
            ));
        }
        if is_committed {
            None
        } else {
            self.diagnose_answer_without_commit(entry, attempt.to, replied, findings)
        }
    }

    /// Returns the cause for a call that ended with a reply although `entry` was not committed.
    /// Returns `None` if the entry may have been committed after all.
    fn diagnose_answer_without_commit(
        &self,
        entry: &Entry<'_>,
        server: &str,
        replied: Moment,
        findings: &mut Findings,
    ) -> Option<String> {
        let (name, index, log) = (server_name(server), entry.index, self.contents.log(server)?);
        let Some(other) = log.replacing_entry(entry) else {
            // A leader announces a commit only with its next AppendEntries request, so the entry is
            // certainly uncommitted only if such a request followed the reply.
            let is_announced = self.messages_sent_since(replied.event).iter().any(|message| {
                message.from == server && message.method.to_lowercase().contains("append")
            });
            return is_announced.then(|| format!(
                "the call returned after a reply from {name}, although entry {index} was not committed. {}",
                self.rule_broken_by_reply(server, replied)
            ));
        };
        findings.add(other.at, self.describe_entry(other, "another command"));
        Some(format!(
            "the call returned after a reply from {name}, but its entry {index} was never committed: another \
             command took that index. {}",
            self.rule_broken_by_reply(server, replied)
        ))
    }

    /// Returns the rule that is broken if a call without a committed entry ends with this reply.
    /// The clerk may be at fault too, unless the reply is known to mean success.
    fn rule_broken_by_reply(&self, server: &str, replied: Moment) -> String {
        let mut attempts = self.calls.iter().flat_map(|call| &call.attempts);
        let attempt = attempts.find(|one| one.to == server && one.replied == Some(replied));
        let is_success = attempt.zip(self.success_reply()).is_some_and(|(attempt, success)| {
            without_digits(attempt.reply) == without_digits(success)
        });
        let clerk = if is_success { "" } else { ", and a clerk must retry after any other reply" };
        format!(
            "A handler may report success only after its own command has been applied at its index{clerk}."
        )
    }

    /// Returns a cause if a read was answered without a committed log entry, and without the server
    /// confirming with a peer that it is still the leader.
    pub(super) fn diagnose_unconfirmed_read(
        &self,
        read: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<String> {
        if let Some(cause) = self.diagnose_return_without_success(read) {
            return Some(cause);
        }
        let attempt = read.last_reply().filter(|_| self.can_recognize_writes_in_entries())?;
        let (delivered, replied) = (attempt.delivered?, attempt.replied?);
        let entries = self.entries_of(read);
        let own = entries.iter().rfind(|entry| entry.server == attempt.to && entry.at >= delivered);
        if let Some(entry) = own.filter(|entry| entry.committed.is_none()) {
            let cause =
                self.diagnose_answer_without_commit(entry, attempt.to, replied, findings)?;
            findings.add(entry.at, self.describe_entry(entry, &read.format_operation()));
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
        if self.has_round_trip(attempt.to, delivered.event..replied.event) {
            return None;
        }
        let text = format!(
            "{server} answers {} without a log entry for it, and without confirming with a peer that it is the leader",
            read.format_operation()
        );
        findings.add(replied, text);
        (!is_current).then(|| format!(
            "{server} answered a Get from its local state, which can be out of date even if it believes that \
             it is the leader. A Get must go through the log."
        ))
    }

    /// Returns whether the server has started during this time.
    fn has_started_during(&self, server: &str, during: Range<Moment>) -> bool {
        let mut events = self.trace.events[during.start.event..during.end.event].iter();
        events.any(|event| event.topic() == "CRASH" && event.server() == server)
    }

    /// Returns a cause if the retry of a Get that was already committed returned an empty value.
    fn diagnose_empty_retried_read(
        &self,
        read: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<String> {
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
        findings.add(first.at, self.describe_entry(first, &read.format_operation()));
        findings.add(
            attempt.delivered?,
            format!("a retry of that Get reaches {}", server_name(attempt.to)),
        );
        Some(
            "the retry of a Get that was already committed got an empty value. A duplicate Get must still be \
             answered with the key's value."
                .to_owned(),
        )
    }

    /// Collects what is needed to follow a committed write through the payloads. Returns `None` if
    /// the write cannot be recognized in them.
    fn prepare_lost_write_search(
        &'e self,
        write: &'e Call<'e>,
        read: &'e Call<'e>,
    ) -> Option<LostWrite<'e>> {
        let acknowledged = write.answer_sent_at()?;
        let group = group_prefix_of(write.answering_server()?);
        let entries = self.entries_of(write).into_iter().filter(|entry| entry.committed.is_some());
        let entries: Vec<_> = entries.filter(|entry| entry.at < acknowledged).collect();
        let entry = entries
            .iter()
            .rfind(|entry| group_prefix_of(entry.server) == group)
            .or(entries.last())?;
        let reader = (read.answering_server()?, read.answer_sent_at()?);
        let of_key = self.calls.iter().filter(|call| call.is_write() && call.key == write.key);
        let of_key: Vec<&Call<'_>> = of_key.filter(|call| call.at < reader.1).collect();
        // Another Put may have replaced the write, and then a payload without it proves nothing.
        let is_replaceable = of_key.iter().any(|put| {
            put.op == "Put" && put.at != write.at && !put.has_returned_before(write.at.event)
        });
        let marker = self.text_identifying_write(write).filter(|_| !is_replaceable)?;
        let last_put =
            of_key.iter().rposition(|put| put.op == "Put" && put.at < write.at).unwrap_or(0);
        let first = of_key[last_put..].iter().find(|call| !call.value.is_empty());
        let anchors = first.into_iter().map(|call| &*call.value).chain([&*write.value]);
        let anchors = anchors
            .enumerate()
            .filter(|(at, text)| *at == 0 || text.len() >= DISTINCTIVE_TEXT_LENGTH_MIN);
        let anchors = anchors.map(|(_, text)| text).collect();
        Some(LostWrite { evidence: self, write, read, entry, reader, marker, anchors })
    }

    /// Returns a text whose presence in a payload proves that the payload contains this write, or
    /// `None` if there is no such text. If the written value is short or is also written to another
    /// key, the text begins with the values of the directly preceding writes.
    pub(super) fn text_identifying_write(&self, write: &Call<'_>) -> Option<String> {
        let writes = || self.calls.iter().filter(|call| call.is_write());
        let is_shared = writes().any(|other| other.key != write.key && other.value == write.value);
        if write.value.len() >= DISTINCTIVE_TEXT_LENGTH_MIN && !is_shared {
            return Some(write.value.to_string());
        }
        let of_key: Vec<&Call<'_>> = writes().filter(|call| call.key == write.key).collect();
        let (mut marker, mut first) = (write.value.to_string(), write);
        while first.op == "Append" && marker.len() < write.value.len() + DISTINCTIVE_TEXT_LENGTH_MIN
        {
            let overlaps = |other: &&Call<'_>| {
                other.at != first.at
                    && !other.has_returned_before(first.at.event)
                    && !first.has_returned_before(other.at.event)
            };
            if of_key.iter().any(overlaps) {
                return None;
            }
            let Some(previous) = of_key.iter().rfind(|call| call.at < first.at) else { break };
            marker.insert_str(0, &previous.value);
            first = previous;
        }
        match marker.len() {
            0 => None,
            // The key's whole value is a single byte. To make the text more distinctive, include
            // the length (1) that precedes the value in a payload.
            1 => Some(format!("\u{1}{marker}")),
            _ => (!is_shared || marker.len() > write.value.len()).then_some(marker),
        }
    }
}

impl<'e> LostWrite<'e> {
    /// Returns whether a payload contains the lost write.
    fn has_write(&self, bytes: &[u8]) -> bool {
        contains(bytes, self.marker.as_bytes())
    }

    /// Returns whether a payload has the key's data, with or without the write.
    fn has_data(&self, bytes: &[u8]) -> bool {
        contains_string(bytes, self.write.key)
            && self.anchors.iter().any(|text| contains(bytes, text.as_bytes()))
    }

    /// Follows the write from group to group, and returns the cause of its loss.
    fn find_cause_of_loss(&self, findings: &mut Findings) -> Option<String> {
        let evidence = self.evidence;
        if !evidence.has_shards() {
            return self.diagnose_loss_in_snapshots(self.entry, self.reader, findings);
        }
        if let Some(cause) = self.diagnose_write_without_shard(findings) {
            return Some(cause);
        }
        let shard = evidence.shards.shard_of_key(self.write.key);
        let (mut entry, mut hops) = (self.entry, Findings::default());
        let cause = loop {
            let Some(transfer) = self.transfer_to_next_owner(entry) else {
                break self.diagnose_missing_transfer(entry, findings);
            };
            let (from, to) = (transfer.from, transfer.to);
            if !self.has_write(&transfer.bytes) {
                findings.add(
                    transfer.at,
                    format!("shard {shard} goes from {from} to {to} without the write"),
                );
                break self.diagnose_loss_at_shard_owner(entry, (from, transfer.at), findings);
            }
            hops.lines.clear();
            hops.add(transfer.at, format!("shard {shard} goes from {from} to {to} with the write"));
            let mut installs =
                self.entries_installing_key(to).filter(|install| install.at >= transfer.at);
            match installs.find(|install| self.has_write(&install.bytes)) {
                Some(install) => entry = install,
                None => break self.diagnose_uninstalled_transfer(transfer, findings),
            }
        };
        findings.lines.append(&mut hops.lines);
        cause
    }

    /// Returns the first transfer that takes the key's data from the entry's group to the shard's
    /// next owner.
    fn transfer_to_next_owner(&self, entry: &Entry<'_>) -> Option<&'e Transfer<'e>> {
        let mut transfers = self.transfers_before_read().filter(|transfer| {
            transfer.at > entry.at
                && group_prefix_of(transfer.from) == group_prefix_of(entry.server)
        });
        if self.evidence.logged_configurations(entry.server).is_empty() {
            return transfers.next();
        }
        // Other messages may contain the key too, such as a late copy of an earlier transfer or a
        // copy of a group's whole store. So require that the transfer goes to the next owner, after
        // the configuration that moves the shard.
        let ((num, left), shards) =
            (self.configuration_removing_shard(entry)?, &self.evidence.shards);
        let step = shards
            .moves(shards.shard_of_key(self.write.key))
            .into_iter()
            .find(|step| step.num >= num)?;
        transfers.find(|transfer| transfer.at > left.at && gid_of(transfer.to) == Some(step.to))
    }

    /// Returns whether the wrong value still has data from before the write.
    fn has_older_data_in_result(&self) -> bool {
        let output = self.read.answer.as_ref().map_or("", |answer| &answer.output);
        self.anchors
            .first()
            .is_some_and(|first| *first != self.write.value && output.starts_with(first))
    }

    /// Returns whether a snapshot or a read shows that the server had the write during this time.
    fn is_observed_on(&self, server: &str, during: Range<Moment>) -> bool {
        let mut reads = self.evidence.calls.iter().filter(|call| {
            call.key == self.write.key
                && call.answering_server() == Some(server)
                && call.answer_sent_at().is_some_and(|at| during.contains(&at))
        });
        reads.any(|read| {
            read.answer.as_ref().is_some_and(|answer| answer.output.contains(&self.marker))
        }) || self.evidence.snapshots_of(server).any(|snapshot| {
            during.start < snapshot.at
                && snapshot.at < during.end
                && self.has_write(&snapshot.bytes)
        })
    }

    /// Returns the transfers of the key's data before the read.
    fn transfers_before_read(&self) -> impl DoubleEndedIterator<Item = &'e Transfer<'e>> {
        let transfers = self.evidence.contents.transfers.iter();
        transfers.filter(|transfer| transfer.at < self.reader.1 && self.has_data(&transfer.bytes))
    }

    /// Returns the committed entries of a server's group that hold the key's data from another
    /// group, up to the read.
    fn entries_installing_key(&self, server: &str) -> impl Iterator<Item = &'e Entry<'e>> {
        let evidence = self.evidence;
        let arrival = self
            .transfers_before_read()
            .find(|transfer| group_prefix_of(transfer.to) == group_prefix_of(server));
        let since = arrival.map(|transfer| transfer.at);
        let read = evidence.entries_of(self.read).last().map_or(self.reader.1, |entry| entry.at);
        let writes = evidence
            .calls
            .iter()
            .filter(|call| call.key == self.write.key && self.anchors.contains(&&*call.value));
        let requests: Vec<Moment> =
            writes.flat_map(|call| evidence.entries_of(call)).map(|entry| entry.at).collect();
        let entries =
            evidence.contents.log(server).into_iter().flat_map(GroupLog::committed_entries);
        entries.filter(move |entry| {
            since.is_some_and(|since| (since..read).contains(&entry.at))
                && self.has_data(&entry.bytes)
                && !requests.contains(&entry.at)
        })
    }

    /// Finds the newest configuration among the committed entries of the server's group for which
    /// `at` returns true. Returns its number, its entry, and whether it assigns the write's shard
    /// to that group.
    fn newest_matching_configuration(
        &self,
        server: &str,
        at: impl Fn(&Entry<'_>) -> bool,
    ) -> Option<(u64, &'e Entry<'e>, bool)> {
        let (shards, logged) = (&self.evidence.shards, self.evidence.logged_configurations(server));
        let earlier = logged.into_iter().rev().filter(|(_, entry)| at(entry));
        let (num, entry) = earlier.max_by_key(|(num, _)| *num)?;
        Some((
            num,
            entry,
            Some(shards.owner(num, shards.shard_of_key(self.write.key))) == gid_of(server),
        ))
    }

    /// Returns the first configuration after `entry` that takes the shard from the entry's group.
    fn configuration_removing_shard(&self, entry: &Entry<'_>) -> Option<(u64, &'e Entry<'e>)> {
        let (shards, gid) = (&self.evidence.shards, gid_of(entry.server)?);
        let current = self
            .newest_matching_configuration(entry.server, |other| other.index < entry.index)
            .map_or(0, |found| found.0);
        let mut logged = self.evidence.logged_configurations(entry.server).into_iter();
        logged.find(|(num, other)| {
            other.index > entry.index
                && *num > current
                && shards.owner(*num, shards.shard_of_key(self.write.key)) != gid
        })
    }

    /// Checks whether the write was committed while its group did not have the shard.
    fn diagnose_write_without_shard(&self, findings: &mut Findings) -> Option<String> {
        let (evidence, entry) = (self.evidence, self.entry);
        let (group, shard) =
            (group_name(entry.server), evidence.shards.shard_of_key(self.write.key));
        // An earlier entry of the same write may be the one that was applied.
        let entries = evidence.entries_of(self.write);
        let mut committed =
            entries.iter().filter(|other| other.committed.is_some() && other.at <= entry.at);
        let configuration = |of: &Entry<'_>| {
            self.newest_matching_configuration(of.server, |other| other.index < of.index)
        };
        if committed.any(|other| configuration(other).is_none_or(|(.., is_owner)| is_owner)) {
            return None;
        }
        // A group may log a configuration without applying it yet. If a later transfer contains the
        // write, the write was not lost here.
        if self.transfers_before_read().any(|transfer| {
            transfer.at > entry.at
                && self.has_write(&transfer.bytes)
                && group_prefix_of(transfer.to) == group_prefix_of(self.reader.0)
        }) {
            return None;
        }
        let (num, configuration, _) = configuration(entry)?;
        if evidence.shards.may_have_regained_shard(gid_of(entry.server)?, shard, num, entry.at) {
            return None;
        }
        findings.add(
            configuration.at,
            evidence.describe_entry(configuration, &format!("configuration {num}")),
        );
        Some(format!(
            "{group} acknowledged a write that it committed after configuration {num}, in which it does \
             not own shard {shard}. Ownership must be checked when the entry is applied, and the client must \
             get the rejection."
        ))
    }

    /// Diagnoses a write whose group sent no copy of the shard between `entry` and the read.
    fn diagnose_missing_transfer(
        &self,
        entry: &'e Entry<'e>,
        findings: &mut Findings,
    ) -> Option<String> {
        let (evidence, (reader, at)) = (self.evidence, self.reader);
        let read = evidence.entries_of(self.read).last().map_or(at, |entry| entry.at);
        if let Some(cause) = self.diagnose_read_from_former_owner(findings) {
            return Some(cause);
        }
        let skipped = |findings: &mut Findings| {
            [reader, entry.server].into_iter().find_map(|server| {
                evidence.diagnose_skipped_configuration(gid_of(server)?, at, findings)
            })
        };
        if group_prefix_of(reader) == group_prefix_of(entry.server)
            && self.configuration_removing_shard(entry).is_none_or(|(_, left)| left.at > read)
        {
            return self
                .diagnose_loss_at_shard_owner(entry, self.reader, findings)
                .or_else(|| skipped(findings));
        }
        if let Some(cause) = skipped(findings) {
            return Some(cause);
        }
        let sent = self
            .transfers_before_read()
            .next_back()
            .filter(|transfer| group_prefix_of(transfer.from) == group_prefix_of(entry.server));
        if let Some(Transfer { at, from, to, .. }) = sent.filter(|transfer| transfer.at < entry.at)
        {
            let (source, shard) = (group_name(from), evidence.shards.shard_of_key(self.write.key));
            findings.add(*at, format!("shard {shard} goes from {from} to {to}"));
            return Some(format!(
                "{source} accepted a write after it had sent shard {shard} away. A group must stop serving a \
                 shard before it hands over a copy."
            ));
        }
        self.diagnose_read_without_shard_data(
            self.configuration_removing_shard(entry).map_or(entry.at, |(_, left)| left.at),
            findings,
        )
    }

    /// Checks whether the read was answered by a group that got no copy of the shard after `since`.
    fn diagnose_read_without_shard_data(
        &self,
        since: Moment,
        findings: &mut Findings,
    ) -> Option<String> {
        let (evidence, (reader, at)) = (self.evidence, self.reader);
        let (group, shard) = (group_name(reader), evidence.shards.shard_of_key(self.write.key));
        let is_incoming = |message: &&Transfer<'_>| {
            (since..at).contains(&message.at)
                && group_prefix_of(message.to) == group_prefix_of(reader)
        };
        if let Some(Transfer { at, from, to, bytes }) =
            self.transfers_before_read().rfind(is_incoming)
        {
            let copy = if self.has_write(bytes) { "with" } else { "without" };
            findings.add(*at, format!("shard {shard} goes from {from} to {to} {copy} the write"));
            return None;
        }
        if let Some(cause) = self.moved_on_without_shard(since, findings) {
            return Some(cause);
        }
        if let Some((num, logged, _)) =
            self.newest_matching_configuration(reader, |entry| entry.at < at)
        {
            findings
                .add(logged.at, evidence.describe_entry(logged, &format!("configuration {num}")));
        }
        if let Some(Transfer { at, from, to, bytes }) =
            evidence.contents.transfers.iter().rfind(is_incoming)
        {
            let text = format!(
                "the last message from another group goes from {from} to {to}; its {} bytes do not contain this key",
                bytes.len()
            );
            findings.add(*at, text);
        }
        Some(format!(
            "{group} served shard {shard} although no message had brought it the shard's data. The new owner \
             must wait for the data, and the old owner must keep the data until it has arrived."
        ))
    }

    /// Checks whether, after `since`, a group that was to receive the shard committed a later
    /// configuration before the shard's data had reached it.
    fn moved_on_without_shard(&self, since: Moment, findings: &mut Findings) -> Option<String> {
        let (evidence, shard) = (self.evidence, self.evidence.shards.shard_of_key(self.write.key));
        let (left, _) =
            self.configuration_removing_shard(self.entry).filter(|(_, left)| left.at == since)?;
        let step = evidence.shards.moves(shard).into_iter().find(|step| step.num >= left)?;
        let logged = evidence.logged_configurations(&format!("server-{}-0", step.to));
        let (_, given) = logged.iter().find(|(num, _)| *num == step.num)?;
        let (later, taken) =
            logged.iter().find(|(num, entry)| *num > step.num && entry.at < self.reader.1)?;
        // Any message from the old owner may have been the shard, sent after its keys were deleted.
        let has_got_a_message = evidence.contents.transfers.iter().any(|message| {
            (since.min(given.at)..taken.at).contains(&message.at)
                && [message.from, message.to].map(gid_of) == [Some(step.from), Some(step.to)]
        });
        if has_got_a_message {
            return None;
        }
        for (num, entry) in [(step.num, given), (*later, taken)] {
            findings.add(entry.at, evidence.describe_entry(entry, &format!("configuration {num}")));
        }
        Some(format!(
            "group {} committed configuration {later} before it had got shard {shard} from group {}, as \
             configuration {} requires, and the shard was then served without its data. A group must finish \
             a configuration's transfers before it takes the next one, or still wait for them afterwards.",
            step.to, step.from, step.num
        ))
    }

    /// Diagnoses a write that reached a group but is not in its log.
    fn diagnose_uninstalled_transfer(
        &self,
        transfer: &Transfer<'_>,
        findings: &mut Findings,
    ) -> Option<String> {
        let (group, shard) =
            (group_name(transfer.to), self.evidence.shards.shard_of_key(self.write.key));
        if let Some(cause) = self.evidence.diagnose_skipped_configuration(
            gid_of(self.reader.0)?,
            self.reader.1,
            findings,
        ) {
            return Some(cause);
        }
        let is_reader = group_prefix_of(transfer.to) == group_prefix_of(self.reader.0);
        let is_owner = self
            .newest_matching_configuration(transfer.to, |entry| entry.at < self.reader.1)
            .is_none_or(|found| found.2);
        if !is_reader || !is_owner {
            return self
                .diagnose_read_from_former_owner(findings)
                .or_else(|| self.diagnose_read_without_shard_data(transfer.at, findings));
        }
        Some(format!(
            "{group} served shard {shard} although the data that it had received was not committed in its \
             log. A shard must be installed through the log before it is served."
        ))
    }

    /// Checks whether the read was answered by a group that no longer owned the shard.
    fn diagnose_read_from_former_owner(&self, findings: &mut Findings) -> Option<String> {
        let (evidence, (reader, at)) = (self.evidence, self.reader);
        let (group, shard) = (group_name(reader), evidence.shards.shard_of_key(self.write.key));
        let read = evidence.entries_of(self.read).last().map_or(at, |entry| entry.at);
        let (num, logged, _) = self
            .newest_matching_configuration(reader, |entry| entry.at < read)
            .filter(|found| !found.2)?;
        if evidence.shards.may_have_regained_shard(gid_of(reader)?, shard, num, at) {
            return None;
        }
        findings.add(logged.at, evidence.describe_entry(logged, &format!("configuration {num}")));
        Some(format!(
            "{group} answered a Get after it had committed configuration {num}, in which it does not own shard \
             {shard}. Ownership must be checked when the entry is applied, also for a Get."
        ))
    }

    /// Diagnoses a write that a group committed in `entry`, but lost while it owned the shard.
    /// `observer` is the server that later lacks the write, and the moment at which that was seen.
    fn diagnose_loss_at_shard_owner(
        &self,
        entry: &'e Entry<'e>,
        observer: (&'e str, Moment),
        findings: &mut Findings,
    ) -> Option<String> {
        let evidence = self.evidence;
        let (group, shard) =
            (group_name(entry.server), evidence.shards.shard_of_key(self.write.key));
        let installs: Vec<_> = self
            .entries_installing_key(entry.server)
            .filter(|install| install.at < observer.1)
            .collect();
        let stale = installs
            .iter()
            .find(|install| install.index > entry.index && !self.has_write(&install.bytes));
        // Correct groups also log old copies of a shard, but ignore them. Such a copy is blamed
        // only if the write was not already missing before the copy was logged.
        let until = stale.map_or(observer, |stale| (observer.0, stale.at));
        if self.first_snapshot_lacking_write(entry, until.1).is_some() || stale.is_none() {
            return self
                .diagnose_loss_in_snapshots(entry, observer, findings)
                .or_else(|| self.diagnose_acknowledgement_after_rejection(findings));
        }
        let stale = stale?;
        if let Some(cause) = self.diagnose_loss_at_restore(entry, observer, findings) {
            return Some(cause);
        }
        findings.add(
            stale.at,
            evidence.describe_entry(stale, &format!("a copy of shard {shard} without the write")),
        );
        let logged = evidence.logged_configurations(entry.server);
        let foreign = logged.iter().filter(|(num, other)| {
            other.index < entry.index
                && Some(evidence.shards.owner(*num, shard)) != gid_of(entry.server)
        });
        let since = foreign.map(|(_, other)| other.index).max().unwrap_or(0);
        let Some(first) =
            installs.iter().find(|install| (since..=entry.index).contains(&install.index))
        else {
            return Some(format!(
                "{group} acknowledged the write before the data of shard {shard} was in its log. A group must \
                 reject requests for a shard until it has installed the data."
            ));
        };
        findings.add(first.at, evidence.describe_entry(first, &format!("a copy of shard {shard}")));
        Some(format!(
            "the write is gone after {group} committed another, older copy of shard {shard}. A transfer may be \
             installed only once, and only in the configuration that it belongs to."
        ))
    }

    /// Checks whether the write was rejected at first, and then acknowledged without an effect.
    fn diagnose_acknowledgement_after_rejection(&self, findings: &mut Findings) -> Option<String> {
        let (evidence, write) = (self.evidence, self.write);
        let contents = &evidence.contents;
        let reads =
            evidence.calls.iter().filter(|call| call.key == write.key && call.at > write.at);
        let is_seen = reads
            .filter_map(|call| call.answer.as_ref())
            .any(|answer| answer.output.contains(&self.marker))
            || contents
                .snapshots
                .iter()
                .any(|snapshot| snapshot.at > write.at && self.has_write(&snapshot.bytes))
            || contents
                .transfers
                .iter()
                .any(|transfer| transfer.at > write.at && self.has_write(&transfer.bytes));
        if is_seen {
            return None;
        }
        findings.add(
            self.reader.1,
            "no snapshot, transfer or read has ever contained the write".to_owned(),
        );
        let entries = evidence.entries_of(write);
        let first = entries.iter().find(|entry| entry.committed.is_some())?;
        let rejection = write.attempts.iter().find(|attempt| {
            attempt.to == first.server
                && attempt.replied > Some(first.at)
                && write.is_retried(attempt)
        })?;
        rejection.reply_received_at().map(|_| format!(
            "the write was committed but rejected with the reply {}. Its retry was acknowledged, but had no effect. \
             A rejected request must not be recorded in the session table.",
            shorten_and_quote(rejection.reply)
        ))
    }

    /// Returns whether a snapshot must reflect this entry.
    fn is_entry_covered_by_snapshot(&self, snapshot: &Snapshot<'_>, entry: &Entry<'_>) -> bool {
        if let Some(index) = snapshot.index {
            return index >= entry.index;
        }
        // If the snapshot's index is unknown, it must reflect the entry if the server's previous
        // snapshot contained the write, or was taken after this server acknowledged the write.
        let previous =
            self.evidence.snapshots_of(snapshot.server).rfind(|other| other.at < snapshot.at);
        previous.is_some_and(|previous| {
            previous.at > entry.at
                && (self.has_write(&previous.bytes)
                    || self.write.answering_server() == Some(snapshot.server)
                        && Some(previous.at) > self.write.answer_sent_at())
        })
    }

    /// Returns the group's first snapshot that must have the write and does not.
    fn first_snapshot_lacking_write(
        &self,
        entry: &Entry<'_>,
        until: Moment,
    ) -> Option<&'e Snapshot<'e>> {
        let until =
            self.configuration_removing_shard(entry).map_or(until, |(_, left)| left.at.min(until));
        self.evidence.contents.snapshots.iter().find(|snapshot| {
            group_prefix_of(snapshot.server) == group_prefix_of(entry.server)
                && (entry.at..until).contains(&snapshot.at)
                && self.is_entry_covered_by_snapshot(snapshot, entry)
                && !self.has_write(&snapshot.bytes)
        })
    }

    /// Diagnoses a write that is lost by the snapshots of the group that has committed `entry`.
    fn diagnose_loss_in_snapshots(
        &self,
        entry: &Entry<'_>,
        observer: (&'e str, Moment),
        findings: &mut Findings,
    ) -> Option<String> {
        let Some(snapshot) = self.first_snapshot_lacking_write(entry, observer.1) else {
            return self.diagnose_loss_at_restore(entry, observer, findings);
        };
        let (server, name) = (server_name(snapshot.server), snapshot_name(snapshot));
        findings.add(snapshot.at, format!("{server} has saved a {name} without the write"));
        if let Some(cause) =
            self.diagnose_loss_at_restore(entry, (snapshot.server, snapshot.at), findings)
        {
            return Some(cause);
        }
        // If the server has the write later, it has not lost the write. It only labelled the
        // snapshot with an index that its state had not reached yet.
        let is_behind = snapshot.index == Some(entry.index)
            || self.is_observed_on(snapshot.server, snapshot.at..observer.1);
        if let Some(cause) = (!is_behind)
            .then(|| self.diagnose_diverged_snapshots(entry, snapshot, findings))
            .flatten()
        {
            return Some(cause);
        }
        let restores = self.evidence.snapshot_restores(observer.0);
        let restore =
            restores.iter().rfind(|restore| (snapshot.at..observer.1).contains(&restore.at))?;
        let is_lacking = !self.has_write(&restore.snapshot.bytes);
        findings.add(
            restore.at,
            format!(
                "{}, which {} the write",
                restore.describe(),
                if is_lacking { "lacks" } else { "has" }
            ),
        );
        let writes = self
            .evidence
            .calls
            .iter()
            .filter(|call| call.is_write() && call.value.len() >= DISTINCTIVE_TEXT_LENGTH_MIN);
        let values: Vec<&[u8]> = writes.map(|call| call.value.as_bytes()).collect();
        let mut snapshots = self
            .evidence
            .contents
            .snapshots
            .iter()
            .filter(|other| group_prefix_of(other.server) == group_prefix_of(entry.server));
        if !values.is_empty()
            && !snapshots.any(|other| values.iter().any(|value| contains(&other.bytes, value)))
        {
            return Some(
                "no snapshot has any value that a client wrote. A snapshot must contain the key/value data."
                    .to_owned(),
            );
        }
        is_behind.then(|| format!(
            "{server} gave Raft a {name} that lacks the effect of entry {}. A snapshot's index must be that of \
             the last entry that its state reflects.",
            entry.index
        ))
    }

    /// Returns a cause if the snapshot `lacking` lacks the write, but a snapshot in the same group
    /// with the same or a higher index contains it.
    fn diagnose_diverged_snapshots(
        &self,
        entry: &Entry<'_>,
        lacking: &Snapshot<'_>,
        findings: &mut Findings,
    ) -> Option<String> {
        let other = self.evidence.contents.snapshots.iter().find(|other| {
            group_prefix_of(other.server) == group_prefix_of(lacking.server)
                && lacking.index.is_some_and(|index| other.index >= Some(index))
                && self
                    .configuration_removing_shard(entry)
                    .is_none_or(|(_, left)| other.at < left.at)
                && self.has_write(&other.bytes)
        })?;
        let (name, peer) = (server_name(lacking.server), server_name(other.server));
        findings
            .add(other.at, format!("{peer} has saved a {} with the write", snapshot_name(other)));
        let restores = self.evidence.snapshot_restores(lacking.server);
        let restore = restores.iter().rfind(|restore| restore.at < lacking.at);
        findings.lines.extend(restore.map(|restore| Line::at(restore.at, restore.describe())));
        let rule = if restore.is_some() {
            "All state that decides an entry's effect must be saved in snapshots, and changed only by entries."
        } else {
            "All state that decides an entry's effect must be changed only by applying entries."
        };
        Some(format!("{name} and {peer} got different states from the same log. {rule}"))
    }

    /// Checks whether a server lost the write when it had to restore a snapshot.
    fn diagnose_loss_at_restore(
        &self,
        entry: &Entry<'_>,
        (server, until): (&str, Moment),
        findings: &mut Findings,
    ) -> Option<String> {
        let (restores, name) = (self.evidence.snapshot_restores(server), server_name(server));
        let restore =
            restores.iter().rfind(|restore| restore.at > entry.at && restore.at < until)?;
        let snapshot = restore.snapshot;
        if snapshot.at > entry.at
            && snapshot.index.is_none_or(|index| index >= entry.index)
            && self.has_write(&snapshot.bytes)
        {
            // A server that ignores its snapshot would also lose all older data, and would never
            // show the write again. If the evidence contradicts that, the cause is elsewhere.
            if (restore.is_restart && self.has_older_data_in_result())
                || self.is_observed_on(server, restore.at..until)
            {
                return None;
            }
            findings.add(restore.at, format!("{}, which contains the write", restore.describe()));
            return Some(if restore.is_restart {
                format!(
                    "{name} restarted from a snapshot that contains the write, but its state lacks the write afterwards. The \
                     service must restore its whole state from the persister's snapshot when it starts."
                )
            } else {
                format!(
                    "{name} got a snapshot that contains the write, but its state lacks the write afterwards. The service must \
                     replace its state with a snapshot that arrives on the apply channel."
                )
            });
        }
        let previous = self.evidence.snapshots_of(server).rfind(|other| other.at < snapshot.at);
        let had_it = previous
            .is_some_and(|previous| previous.at > entry.at && self.has_write(&previous.bytes))
            || self.write.answering_server() == Some(server)
                && self.write.answer_sent_at() < Some(restore.at);
        if restore.is_restart || !had_it || snapshot.index.is_none_or(|index| index >= entry.index)
        {
            return None;
        }
        findings.add(restore.at, format!("{}, which is older than the write", restore.describe()));
        Some(format!(
            "{name} installed a snapshot that is older than the entries that it had applied. A stale snapshot \
             must be ignored."
        ))
    }
}
