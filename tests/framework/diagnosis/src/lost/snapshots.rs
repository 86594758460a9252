//! Follows a lost write through the snapshots of one group.

use std::ops::Range;

use super::{DISTINCTIVE_TEXT_LENGTH_MIN, LostWrite};
use crate::{
    Line, Moment,
    contents::{Entry, Snapshot, contains_bytes, group_prefix_of},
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
    ) -> Option<String> {
        let Some(snapshot) = self.first_snapshot_lacking_write(entry, observer.1) else {
            return self.diagnose_loss_at_restore(entry, observer, findings);
        };
        let (server, name) = (server_name(snapshot.server), snapshot_name(snapshot));
        findings.add_line(snapshot.at, format!("{server} has saved a {name} without the write"));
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
            && !snapshots
                .any(|other| values.iter().any(|value| contains_bytes(&other.bytes, value)))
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
        let rule = if restore.is_some() {
            "Any state that affects the result of applying an entry must be saved in snapshots, \
             and must change only when an entry is applied."
        } else {
            "Any state that affects the result of applying an entry must change only when an \
             entry is applied."
        };
        Some(format!("{name} and {peer} got different states from the same log. {rule}"))
    }

    /// Checks whether a server lost the write when it had to restore a snapshot.
    pub(super) fn diagnose_loss_at_restore(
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
        Some(format!(
            "{name} installed a snapshot that is older than the entries that it had applied. A stale snapshot \
             must be ignored."
        ))
    }
}
