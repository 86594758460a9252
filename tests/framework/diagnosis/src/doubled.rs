//! Follows a write that was applied twice, to the place where the duplicate should have been
//! recognized.

use crate::{
    Diagnosis, Line, Moment,
    calls::{Call, format_fields},
    causes::{self, Cause},
    contents::{Entry, InterGroupMessage, contains_bytes, contains_string, group_prefix_of},
    evidence::{Evidence, Findings, SnapshotRestore, group_name, server_name, snapshot_name},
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
            _ => {
                findings.lines.extend(Self::changed_request_line(write));
                self.diagnose_undetected_duplicate(write, &entries, read, &mut findings)
            }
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

    /// Returns a line about the numbers that differ between two attempts of one call, if any do.
    fn changed_request_line(write: &Call<'_>) -> Option<Line> {
        let (first, last) = (
            write.attempts.iter().find(|attempt| attempt.delivered.is_some())?,
            write.attempts.last()?,
        );
        let (before, after) = (write.numeric_fields(first), write.numeric_fields(last));
        let changed = before.iter().zip(&after).filter(|(before, after)| before != after);
        let (before, after): (Vec<_>, Vec<_>) =
            changed.map(|(before, after)| (*before, *after)).unzip();
        if before.is_empty() {
            return None;
        }
        let (before, after) = (format_fields(&before), format_fields(&after));
        let text = format!("the clerk retries with {after}; an earlier attempt had {before}");
        Some(Line::at(last.at, text))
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
    ) -> Option<Cause> {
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
            Some(last) if last < index => causes::snapshot_index_too_low(name, last, index),
            _ => causes::entry_applied_after_snapshot(name),
        })
    }

    /// Diagnoses a write that has several committed entries.
    fn diagnose_undetected_duplicate(
        &self,
        write: &Call<'_>,
        entries: &[&Entry<'_>],
        read: &Call<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let (first, last) = (*entries.first()?, *entries.last()?);
        // The shard may also have left the group and come back between the two entries.
        if group_prefix_of(first.server) != group_prefix_of(last.server)
            || self.transfer_between_entries(write, first, last).is_some()
        {
            return self.diagnose_duplicate_after_move(write, first, last, findings);
        }
        let (server, until) = self.first_server_with_duplicate(write, read, findings)?;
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
            return (!is_inherited)
                .then(|| causes::duplicate_not_detected(first.index, last.index));
        };
        findings
            .add_line(restore.at, format!("{}, from between the two entries", restore.describe()));
        Some(causes::sessions_not_restored(server_name(restore.snapshot.server)))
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
    /// shard had moved.
    fn diagnose_duplicate_after_move(
        &self,
        write: &Call<'_>,
        first: &Entry<'_>,
        last: &Entry<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let shard = self.shards.shard_of_key(write.key);
        let InterGroupMessage { at, from, to, .. } =
            self.transfer_between_entries(write, first, last)?;
        findings.add_line(*at, format!("shard {shard} goes from {from} to {to} with the write"));
        // The old owner may have lost its session table in a snapshot, before the move.
        let restores = self.snapshot_restores(from);
        let restore = restores.iter().rfind(|restore| (first.at..*at).contains(&restore.at));
        findings.lines.extend(restore.map(|restore| Line::at(restore.at, restore.describe())));
        Some(causes::sessions_not_merged(group_name(last.server), group_name(from)))
    }
}
