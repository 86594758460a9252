//! Follows a write that was applied twice, to the place where the duplicate should have been
//! recognized.

use crate::{
    Diagnosis, Moment,
    calls::{Call, format_fields},
    contents::{Entry, InterGroupMessage, contains_bytes, contains_string, group_prefix_of},
    evidence::{
        ENTRY_OVERHEAD_BYTES_MAX, Evidence, Findings, SnapshotRestore, group_name, server_name,
        snapshot_name,
    },
    lost::DISTINCTIVE_TEXT_LENGTH_MIN,
};

impl Evidence<'_> {
    /// Diagnoses a read that shows `write` to have been applied more than once.
    pub(super) fn diagnose_duplicate_write(&self, write: &Call<'_>, read: &Call<'_>) -> Diagnosis {
        let mut findings = Findings::default();
        self.describe_call(write, &mut findings);
        let mut entries = self.entries_of(write);
        entries.retain(|entry| entry.committed.is_some());
        let cause = match entries[..] {
            [entry] => self.diagnose_replayed_entry(write, entry, read, &mut findings),
            _ => Self::diagnose_renumbered_retry(write, &mut findings).or_else(|| {
                self.diagnose_undetected_duplicate(write, &entries, read, &mut findings)
            }),
        };
        let fault = if write.op == "Put" {
            "in which the Put has undone a later write"
        } else {
            "with one copy too many"
        };
        self.describe_read(read, fault, &mut findings);
        let summary =
            format!("{} was called once, but took effect more than once", write.format_operation());
        Diagnosis::new(summary, findings, cause)
    }

    /// Returns a cause if the clerk changed the identifying fields of a request, such as its
    /// sequence number, between two attempts of one call.
    fn diagnose_renumbered_retry(write: &Call<'_>, findings: &mut Findings) -> Option<String> {
        let (first, last) = (
            write.attempts.iter().find(|attempt| attempt.delivered.is_some())?,
            write.attempts.last()?,
        );
        let (before, after) = (write.identifying_fields(first), write.identifying_fields(last));
        let changed = before.iter().zip(&after).filter(|(before, after)| before != after);
        let (before, after): (Vec<_>, Vec<_>) =
            changed.map(|(before, after)| (*before, *after)).unzip();
        if before.is_empty() {
            return None;
        }
        let (before, after) = (format_fields(&before), format_fields(&after));
        findings.add_line(
            last.at,
            format!("the clerk retries the request with {after}; an earlier attempt had {before}"),
        );
        Some(
            "the clerk changed the request's identity when it retried, so the servers saw a new request. Every \
             attempt of one call must have the same client ID and sequence number."
                .to_owned(),
        )
    }

    /// Returns the first server that is known to have applied the write twice, and when that was
    /// observed. This is the first server whose snapshot contains the write twice, or else the
    /// server that answered the read.
    fn first_server_with_duplicate<'s>(
        &'s self,
        write: &Call<'_>,
        read: &'s Call<'_>,
        findings: &mut Findings,
    ) -> Option<(&'s str, Moment)> {
        let answer = read.answer.as_ref()?;
        // Search snapshots for the part of the value that runs from the first copy of the write to
        // the last. Only a state with both copies contains that text.
        let (first, last) = (answer.output.find(&*write.value), answer.output.rfind(&*write.value));
        let span = first.zip(last).filter(|(first, last)| {
            first < last && write.value.len() >= DISTINCTIVE_TEXT_LENGTH_MIN
        });
        let span =
            span.map(|(first, last)| &answer.output.as_bytes()[first..last + write.value.len()]);
        let mut snapshots = self
            .contents
            .snapshots
            .iter()
            .filter(|snapshot| (write.at..answer.at).contains(&snapshot.at));
        let Some(snapshot) =
            span.and_then(|span| snapshots.find(|snapshot| contains_bytes(&snapshot.bytes, span)))
        else {
            return read.answering_server().zip(read.answer_sent_at());
        };
        let (server, name) = (server_name(snapshot.server), snapshot_name(snapshot));
        findings.add_line(
            snapshot.at,
            format!("{server} has saved a {name} that contains the write twice"),
        );
        Some((snapshot.server, snapshot.at))
    }

    /// Diagnoses a write that was applied twice although it has only one committed entry. Returns
    /// the cause, if the evidence shows it.
    fn diagnose_replayed_entry(
        &self,
        write: &Call<'_>,
        entry: &Entry<'_>,
        read: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<String> {
        let (server, until) = self.first_server_with_duplicate(write, read, findings)?;
        let (marker, restores) =
            (self.text_identifying_write(write)?, self.snapshot_restores(server));
        let restore = restores.iter().rfind(|restore| {
            restore.at < until
                && restore.snapshot.at > entry.at
                && contains_bytes(&restore.snapshot.bytes, marker.as_bytes())
        })?;
        findings.add_line(restore.at, format!("{}, which contains the write", restore.describe()));
        let (name, index) = (server_name(server), entry.index);
        Some(match restore.snapshot.index {
            Some(last) if last < index => format!(
                "the snapshot up to entry {last} already has the effect of entry {index}, so {name} applied that \
                 entry again. A snapshot's index must be that of the last entry in its state."
            ),
            _ => format!(
                "the write is in the log only once, but {name} applied it again after restoring a snapshot that already \
                 contains it. Entries that a snapshot covers must not be applied again."
            ),
        })
    }

    /// Diagnoses a write that has several committed entries with the same identity.
    fn diagnose_undetected_duplicate(
        &self,
        write: &Call<'_>,
        entries: &[&Entry<'_>],
        read: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<String> {
        let (first, last) = (*entries.first()?, *entries.last()?);
        // The shard may also have left the group and come back between the two entries.
        if group_prefix_of(first.server) != group_prefix_of(last.server)
            || self.transfer_between_entries(write, first, last).is_some()
        {
            let own = entries
                .iter()
                .filter(|entry| group_prefix_of(entry.server) == group_prefix_of(last.server));
            return self.diagnose_duplicate_after_move(write, first, last, own.count(), findings);
        }
        let (server, until) = self.first_server_with_duplicate(write, read, findings)?;
        let merged = self.entry_installing_client_session(write, first, last);
        let is_between = |restore: &&SnapshotRestore<'_>| {
            let snapshot = restore.snapshot;
            restore.at < until
                && snapshot.at > first.at
                && snapshot.index.map_or(snapshot.at < last.at, |index| {
                    (first.index..last.index).contains(&index)
                })
        };
        // The server that has the write twice may have got its state from any server of the group
        // that applied both entries.
        let mut restores = self.snapshot_restores(server);
        if group_prefix_of(server) != group_prefix_of(first.server) {
            restores = self.snapshot_restores(last.server);
        }
        let Some(restore) = restores.iter().rfind(is_between) else {
            let is_inherited = restores
                .iter()
                .any(|restore| !restore.is_restart && restore.at > last.at && restore.at <= until);
            if let Some(entry) = merged.filter(|_| !is_inherited) {
                let what = "a shard that carries this client's ID";
                findings.add_line(entry.at, self.describe_entry(entry, what));
                return Some(format!(
                    "the request was applied as entry {} and again as entry {}, and between them entry {} \
                     brought this client's record from another group's session table. A group must keep the newer \
                     of the two records when it merges session tables, and check the table when an entry is applied.",
                    first.index, last.index, entry.index
                ));
            }
            let is_later = |call: &&Call<'_>| {
                call.client == write.client && call.at > write.at && call.at < last.at
            };
            let detail = if self.calls.iter().any(|call| is_later(&call)) {
                ", even after later requests of that client have been applied"
            } else {
                ""
            };
            // The server that applied the duplicate may have had no handler for the first entry.
            let every_server = if first.term == last.term && server == last.server {
                ""
            } else {
                " Every server must record each request in its session table when it applies the \
                 request, even as a follower or after a restart."
            };
            return (!is_inherited).then(|| format!(
                "the same request was committed as entries {} and {}, and was applied more than once. Duplicates \
                 must be detected when an entry is applied{detail}.{every_server}",
                first.index, last.index
            ));
        };
        Some(self.diagnose_duplicate_after_restore(write, restore, findings))
    }

    /// Returns the cause of a duplicate that a server applied after it had restored a snapshot
    /// from between the write's two entries.
    fn diagnose_duplicate_after_restore(
        &self,
        write: &Call<'_>,
        restore: &SnapshotRestore<'_>,
        findings: &mut Findings,
    ) -> String {
        let name = server_name(restore.snapshot.server);
        let Some(id) = self.client_id_of(write) else {
            findings.add_line(
                restore.at,
                format!(
                    "{}, which was taken between the two entries of the write",
                    restore.describe()
                ),
            );
            return format!(
                "{name} applied the duplicate after it had restored a snapshot that was taken \
                 after the write's first log entry. The session table must be saved in the \
                 snapshot, restored from it, and checked when an entry is applied."
            );
        };
        if id.is_in(&restore.snapshot.bytes) {
            findings
                .add_line(restore.at, format!("{}, which has the client's ID", restore.describe()));
            return format!(
                "{name} applied the duplicate although its snapshot has the client's ID. The session table \
                 must be restored from the snapshot, and checked when an entry is applied."
            );
        }
        findings.add_line(
            restore.at,
            format!("{}, which lacks the client's ID {}", restore.describe(), id.text),
        );
        format!(
            "{name} restored a snapshot without the client's ID, so it could not recognize the retry. The \
             session table must be part of the snapshot."
        )
    }

    /// Returns an entry between `first` and `last` that installs another group's record of the
    /// client. Such an entry contains the client's ID, is too large to be one of its requests, and
    /// follows a message with that ID from another group.
    fn entry_installing_client_session(
        &self,
        write: &Call<'_>,
        first: &Entry<'_>,
        last: &Entry<'_>,
    ) -> Option<&Entry<'_>> {
        let id = self.client_id_of(write)?;
        let arrived = self.contents.transfers.iter().find(|transfer| {
            group_prefix_of(transfer.to) == group_prefix_of(last.server)
                && id.is_in(&transfer.bytes)
        })?;
        let request_size = write.attempts.first()?.bytes;
        self.contents.log(last.server)?.committed_entries().find(|entry| {
            (first.index + 1..last.index).contains(&entry.index)
                && entry.at >= arrived.at
                && entry.bytes.len() > request_size + ENTRY_OVERHEAD_BYTES_MAX
                && id.is_in(&entry.bytes)
                && !contains_string(&entry.bytes, &write.value)
        })
    }

    /// Returns the first message between the entries `first` and `last` that brought the write's
    /// shard, with the write, to the group of `last`.
    fn transfer_between_entries(
        &self,
        write: &Call<'_>,
        first: &Entry<'_>,
        last: &Entry<'_>,
    ) -> Option<&InterGroupMessage<'_>> {
        let marker = self.text_identifying_write(write)?;
        self.contents.transfers.iter().find(|transfer| {
            (first.at..last.at).contains(&transfer.at)
                && group_prefix_of(transfer.to) == group_prefix_of(last.server)
                && contains_string(&transfer.bytes, write.key)
                && contains_bytes(&transfer.bytes, marker.as_bytes())
        })
    }

    /// Diagnoses a write that was committed in entry `first`, and again in entry `last` after its
    /// shard had moved. `count` is the number of entries for this write in the last group's log.
    fn diagnose_duplicate_after_move(
        &self,
        write: &Call<'_>,
        first: &Entry<'_>,
        last: &Entry<'_>,
        count: usize,
        findings: &mut Findings,
    ) -> Option<String> {
        let (shard, marker) =
            (self.shards.shard_of_key(write.key), self.text_identifying_write(write)?);
        let destination = group_name(last.server);
        let Some(transfer) = self.transfer_between_entries(write, first, last) else {
            // No transfer carried the write, so the first group must have rejected it, and the
            // second group produced both copies.
            return (count > 1).then(|| format!(
                "{destination} committed the same request {count} times and applied it more than once. \
                 Duplicates must be detected when an entry is applied."
            ));
        };
        let source = group_name(transfer.from);
        let moved =
            format!("shard {shard} goes from {} to {} with the write", transfer.from, transfer.to);
        let Some(id) = self.client_id_of(write) else {
            findings.add_line(transfer.at, moved);
            return Some(format!(
                "{destination} applied the retry although the shard that it had received from \
                 {source} already contained the write. The session table must move with the shard, \
                 and be checked when an entry is applied."
            ));
        };
        let mut messages = self.contents.transfers.iter().filter(|other| {
            (first.at..last.at).contains(&other.at)
                && group_prefix_of(other.to) == group_prefix_of(last.server)
        });
        if messages.any(|message| id.is_in(&message.bytes)) {
            findings.add_line(transfer.at, format!("{moved}; the client's ID arrives too"));
            return Some(format!(
                "{destination} got the write and the client's ID from {source}, and still applied the retry. It \
                 must merge the session table that it receives, keep it, and check it when an entry is applied."
            ));
        }
        findings.add_line(transfer.at, format!("{moved}, but without the client's ID {}", id.text));
        // If no message has ever carried the ID, that is a bug whatever the snapshots contain.
        let is_ever_sent = self.contents.transfers.iter().any(|message| id.is_in(&message.bytes));
        let restores = self.snapshot_restores(transfer.from);
        let forgetful = restores.iter().rfind(|restore| {
            (first.at..transfer.at).contains(&restore.at)
                && contains_bytes(&restore.snapshot.bytes, marker.as_bytes())
                && !id.is_in(&restore.snapshot.bytes)
        });
        if let Some(restore) = forgetful.filter(|_| is_ever_sent) {
            findings.add_line(
                restore.at,
                format!("{}, which has the write but lacks that ID", restore.describe()),
            );
            return Some(format!(
                "{} restored a snapshot without the client's ID, and then sent the shard without it. The \
                 session table must be part of the snapshot.",
                transfer.from
            ));
        }
        Some(format!(
            "{destination} got the shard without the client's ID, so it could not recognize the retry. The \
             session table must move with the shard."
        ))
    }
}
