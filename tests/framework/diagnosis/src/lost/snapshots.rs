//! Follows a lost write through the snapshots of one group.

use std::ops::Range;

use super::{DISTINCTIVE_TEXT_LENGTH_MIN, LostWrite};
use crate::{
    Line, Moment,
    causes::{self, Cause},
    contents::{Entry, Snapshot, contains_bytes, contains_string, group_prefix_of},
    evidence::{Findings, server_name, snapshot_name},
};

impl<'e> LostWrite<'e> {
    /// Returns whether the wrong value still has data from before the write.
    pub(super) fn has_older_data_in_result(&self) -> bool {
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
                && self.payload_contains_write(&snapshot.bytes)
        })
    }

    /// Returns whether some snapshot has a value that a client wrote. Otherwise snapshots may be
    /// compressed, and it proves nothing that the write is not found in one.
    fn can_recognize_values_in_snapshots(&self) -> bool {
        let mut writes =
            self.evidence.calls.iter().filter(|call| call.is_write() && !call.value.is_empty());
        writes.any(|write| {
            self.evidence.contents.snapshots.iter().any(|snapshot| match write.value.len() {
                DISTINCTIVE_TEXT_LENGTH_MIN.. => {
                    contains_bytes(&snapshot.bytes, write.value.as_bytes())
                }
                _ => contains_string(&snapshot.bytes, &write.value),
            })
        })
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
                && (self.payload_contains_write(&previous.bytes)
                    || self.write.answering_server() == Some(snapshot.server)
                        && Some(previous.at) > self.write.answer_sent_at())
        })
    }

    /// Returns the group's first snapshot that must have the write and does not.
    pub(super) fn first_snapshot_lacking_write(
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
                && !self.payload_contains_write(&snapshot.bytes)
        })
    }

    /// Diagnoses a write that is lost by the snapshots of the group that has committed `entry`.
    pub(super) fn diagnose_loss_in_snapshots(
        &self,
        entry: &Entry<'_>,
        observer: (&'e str, Moment),
        findings: &mut Findings,
    ) -> Option<Cause> {
        let Some(snapshot) = self.first_snapshot_lacking_write(entry, observer.1) else {
            return self.diagnose_loss_at_restore(entry, observer, findings);
        };
        let (server, name) = (server_name(snapshot.server), snapshot_name(snapshot));
        findings.add_line(
            snapshot.at,
            format!("{server} has saved a {name} in which the write is not found"),
        );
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
        let is_lacking = !self.payload_contains_write(&restore.snapshot.bytes);
        findings.add_line(
            restore.at,
            format!(
                "{}, in which the write {}",
                restore.describe(),
                if is_lacking { "is not found" } else { "is found" }
            ),
        );
        if !self.can_recognize_values_in_snapshots() {
            return self.evidence.diagnose_snapshots_without_data(self.write);
        }
        is_behind.then(|| causes::snapshot_index_too_high(server, name, entry.index))
    }

    /// Returns a cause if the snapshot `lacking` lacks the write, but a snapshot in the same group
    /// with the same or a higher index contains it.
    fn diagnose_diverged_snapshots(
        &self,
        entry: &Entry<'_>,
        lacking: &Snapshot<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let other = self.evidence.contents.snapshots.iter().find(|other| {
            group_prefix_of(other.server) == group_prefix_of(lacking.server)
                && lacking.index.is_some_and(|index| other.index >= Some(index))
                && self
                    .configuration_removing_shard(entry)
                    .is_none_or(|(_, left)| other.at < left.at)
                && self.payload_contains_write(&other.bytes)
        })?;
        let (name, peer) = (server_name(lacking.server), server_name(other.server));
        findings.add_line(
            other.at,
            format!("{peer} has saved a {} with the write", snapshot_name(other)),
        );
        let restores = self.evidence.snapshot_restores(lacking.server);
        let restore = restores.iter().rfind(|restore| restore.at < lacking.at);
        findings.lines.extend(restore.map(|restore| Line::at(restore.at, restore.describe())));
        Some(causes::states_diverge(name, peer))
    }

    /// Checks whether a server lost the write when it had to restore a snapshot.
    pub(super) fn diagnose_loss_at_restore(
        &self,
        entry: &Entry<'_>,
        (server, until): (&str, Moment),
        findings: &mut Findings,
    ) -> Option<Cause> {
        let (restores, name) = (self.evidence.snapshot_restores(server), server_name(server));
        let restore =
            restores.iter().rfind(|restore| restore.at > entry.at && restore.at < until)?;
        let snapshot = restore.snapshot;
        if snapshot.at > entry.at
            && snapshot.index.is_none_or(|index| index >= entry.index)
            && self.payload_contains_write(&snapshot.bytes)
        {
            // A server that ignores its snapshot would also lose all older data, and would never
            // show the write again. If the evidence contradicts that, the cause is elsewhere.
            if (restore.is_restart && self.has_older_data_in_result())
                || self.is_observed_on(server, restore.at..until)
            {
                return None;
            }
            findings
                .add_line(restore.at, format!("{}, which contains the write", restore.describe()));
            // A copy of the shard may instead have overwritten a state that was restored correctly.
            let mut transfers = self.evidence.contents.transfers.iter();
            if let Some(message) = transfers.rfind(|message| {
                (entry.at..until).contains(&message.at)
                    && group_prefix_of(message.to) == group_prefix_of(server)
            }) {
                findings.add_line(
                    message.at,
                    format!(
                        "{} gets a message from {}, which may also have changed the shard",
                        message.to, message.from
                    ),
                );
                return None;
            }
            return Some(restore.cause_if_ignored());
        }
        let previous = self.evidence.snapshots_of(server).rfind(|other| other.at < snapshot.at);
        let had_it = previous.is_some_and(|previous| {
            previous.at > entry.at && self.payload_contains_write(&previous.bytes)
        }) || self.write.answering_server() == Some(server)
            && self.write.answer_sent_at() < Some(restore.at);
        if restore.is_restart || !had_it || snapshot.index.is_none_or(|index| index >= entry.index)
        {
            return None;
        }
        findings
            .add_line(restore.at, format!("{}, which is older than the write", restore.describe()));
        Some(causes::stale_snapshot_installed(name))
    }
}
