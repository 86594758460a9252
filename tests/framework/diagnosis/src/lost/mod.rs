//! Follows an acknowledged write through logs, snapshots and transfers, to the first place where it
//! is missing.

mod replies;
mod snapshots;
mod transfers;

use super::{
    Diagnosis, Moment,
    calls::Call,
    causes::{self, Cause},
    contents::{Entry, contains_bytes, contains_string, group_prefix_of},
    evidence::{Evidence, Findings, server_name, shorten_and_quote},
};

/// A text of this length is unlikely to appear in a payload by chance.
pub(super) const DISTINCTIVE_TEXT_LENGTH_MIN: usize = 5;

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
        let cause = findings.choose_cause(&[
            &|facts| self.diagnose_uncommitted_write(write, facts),
            &|facts| self.diagnose_unconfirmed_read(read, facts),
            &|facts| self.prepare_lost_write_search(write, read)?.find_cause_of_loss(facts),
            &|facts| self.diagnose_empty_retried_read(read, facts),
        ]);
        if let (None, Some(server)) = (&cause, read.answering_server()) {
            findings.lines.extend(self.similar_request_line(write));
            let restores = self.snapshot_restores(server);
            let restore =
                restores.iter().rfind(|restore| (write.at..read.at).contains(&restore.at));
            if let Some(restore) = restore
                .filter(|restore| findings.lines.iter().all(|line| line.event != restore.at.event))
            {
                findings.add_line(restore.at, restore.describe());
            }
        }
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
        findings.add_line(answer.at, format!("{client}'s {get} returns {value}{server}"));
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
    fn payload_contains_write(&self, bytes: &[u8]) -> bool {
        contains_bytes(bytes, self.marker.as_bytes())
    }

    /// Returns whether a payload has the key's data, with or without the write.
    fn payload_contains_key_data(&self, bytes: &[u8]) -> bool {
        contains_string(bytes, self.write.key)
            && self.anchors.iter().any(|text| contains_bytes(bytes, text.as_bytes()))
    }

    /// Follows the write from group to group, and returns the cause of its loss.
    fn find_cause_of_loss(&self, findings: &mut Findings) -> Option<Cause> {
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
            if !self.payload_contains_write(&transfer.bytes) {
                findings.add_line(
                    transfer.at,
                    format!("shard {shard} goes from {from} to {to} without the write"),
                );
                break self.diagnose_loss_at_shard_owner(entry, (from, transfer.at), findings);
            }
            hops.lines.clear();
            hops.add_line(
                transfer.at,
                format!("shard {shard} goes from {from} to {to} with the write"),
            );
            let mut installs =
                self.entries_installing_key(to).filter(|install| install.at >= transfer.at);
            match installs.find(|install| self.payload_contains_write(&install.bytes)) {
                Some(install) => entry = install,
                None => break self.diagnose_uninstalled_transfer(entry, transfer, findings),
            }
        };
        findings.lines.append(&mut hops.lines);
        cause
    }

    /// Checks whether the write was rejected at first, and then acknowledged without an effect.
    fn diagnose_acknowledgement_after_rejection(&self, findings: &mut Findings) -> Option<Cause> {
        let (evidence, write) = (self.evidence, self.write);
        let contents = &evidence.contents;
        let reads =
            evidence.calls.iter().filter(|call| call.key == write.key && call.at > write.at);
        let is_seen = reads
            .filter_map(|call| call.answer.as_ref())
            .any(|answer| answer.output.contains(&self.marker))
            || contents.snapshots.iter().any(|snapshot| {
                snapshot.at > write.at && self.payload_contains_write(&snapshot.bytes)
            })
            || contents.transfers.iter().any(|transfer| {
                transfer.at > write.at && self.payload_contains_write(&transfer.bytes)
            });
        if is_seen {
            return None;
        }
        findings.add_line(
            self.reader.1,
            "no snapshot, transfer or read has ever contained the write".to_owned(),
        );
        // A group that lacks the shard loses the write whatever its session table contains.
        if !self.is_known_to_follow_install() {
            return None;
        }
        let entries = evidence.entries_of(write);
        let first = entries.iter().find(|entry| entry.committed.is_some())?;
        let rejection = write.attempts.iter().find(|attempt| {
            attempt.to == first.server
                && attempt.replied > Some(first.at)
                && write.is_retried(attempt)
        })?;
        rejection
            .reply_received_at()
            .map(|_| causes::rejection_recorded(shorten_and_quote(rejection.reply)))
    }
}
