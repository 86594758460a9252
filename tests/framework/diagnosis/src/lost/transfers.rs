//! Follows a lost write through the moves of its shard from group to group.

use trace::gid_of;

use super::LostWrite;
use crate::{
    Moment,
    causes::{self, Cause},
    contents::{Entry, GroupLog, InterGroupMessage, group_prefix_of},
    evidence::{Findings, group_name, snapshot_name},
    shards::ShardMove,
};

impl<'e> LostWrite<'e> {
    /// Returns the first transfer that takes the key's data from the entry's group to the shard's
    /// next owner.
    pub(super) fn transfer_to_next_owner(
        &self,
        entry: &Entry<'_>,
    ) -> Option<&'e InterGroupMessage<'e>> {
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

    /// Returns the transfers of the key's data before the read.
    fn transfers_before_read(&self) -> impl DoubleEndedIterator<Item = &'e InterGroupMessage<'e>> {
        let transfers = self.evidence.contents.transfers.iter();
        transfers.filter(|transfer| {
            transfer.at < self.reader.1 && self.payload_contains_key_data(&transfer.bytes)
        })
    }

    /// Returns the committed entries of a server's group that hold the key's data from another
    /// group, up to the read.
    pub(super) fn entries_installing_key(
        &self,
        server: &str,
    ) -> impl Iterator<Item = &'e Entry<'e>> {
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
                && self.payload_contains_key_data(&entry.bytes)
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
    pub(super) fn configuration_removing_shard(
        &self,
        entry: &Entry<'_>,
    ) -> Option<(u64, &'e Entry<'e>)> {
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

    /// Returns whether the log shows that the group owned the shard and had its data, before the
    /// entry after which the write was acknowledged.
    pub(super) fn is_known_to_follow_install(&self) -> bool {
        let (shards, entry) = (&self.evidence.shards, self.entry);
        let configuration_before = |of: &Entry<'_>| {
            self.newest_matching_configuration(entry.server, |other| other.index < of.index)
        };
        let Some((current, _, true)) = configuration_before(entry) else { return false };
        let moves = shards.moves(shards.shard_of_key(self.write.key));
        // The shard's first owner has nothing to install.
        moves.iter().rfind(|step| step.num <= current).is_none_or(|step| {
            self.entries_installing_key(entry.server).any(|install| {
                install.index < entry.index
                    && configuration_before(install).is_some_and(|(num, ..)| num >= step.num)
            })
        })
    }

    /// Checks whether the write was committed while its group did not have the shard.
    pub(super) fn diagnose_write_without_shard(&self, findings: &mut Findings) -> Option<Cause> {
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
                && self.payload_contains_write(&transfer.bytes)
                && group_prefix_of(transfer.to) == group_prefix_of(self.reader.0)
        }) {
            return None;
        }
        let (num, configuration, _) = configuration(entry)?;
        if evidence.shards.may_have_regained_shard(gid_of(entry.server)?, shard, num, entry.at) {
            return None;
        }
        findings.add_line(
            configuration.at,
            evidence.describe_entry(configuration, &format!("configuration {num}")),
        );
        Some(causes::write_at_former_owner(group, num, shard))
    }

    /// Diagnoses a write whose group sent no copy of the shard between `entry` and the read.
    pub(super) fn diagnose_missing_transfer(
        &self,
        entry: &'e Entry<'e>,
        findings: &mut Findings,
    ) -> Option<Cause> {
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
        if let Some(InterGroupMessage { at, from, to, .. }) =
            sent.filter(|transfer| transfer.at < entry.at)
        {
            let (source, shard) = (group_name(from), evidence.shards.shard_of_key(self.write.key));
            findings.add_line(*at, format!("shard {shard} goes from {from} to {to}"));
            return Some(causes::write_after_handover(source, shard));
        }
        if self.may_be_lost_before_move(entry, findings) {
            return None;
        }
        if let Some(cause) = self.diagnose_abandoned_move(entry, findings) {
            return Some(cause);
        }
        self.diagnose_read_without_shard_data(
            self.configuration_removing_shard(entry).map_or(entry.at, |(_, left)| left.at),
            findings,
        )
    }

    /// Returns whether the group that had the write in `entry` may have lost it while it still
    /// owned the shard. The next owner is then not to blame for going on without it.
    fn may_be_lost_before_move(&self, entry: &Entry<'_>, findings: &mut Findings) -> bool {
        if let Some(snapshot) = self.first_snapshot_lacking_write(entry, self.reader.1) {
            findings.add_line(
                snapshot.at,
                format!(
                    "{} has saved a {} without the write",
                    snapshot.server,
                    snapshot_name(snapshot)
                ),
            );
            return true;
        }
        // A new leader may fetch a shard again, and an empty copy cannot be recognized.
        entry.at != self.entry.at
            && self
                .configuration_removing_shard(entry)
                .is_some_and(|(_, left)| left.term > entry.term)
    }

    /// Checks whether the read was answered by a group that got no copy of the shard after `since`.
    fn diagnose_read_without_shard_data(
        &self,
        since: Moment,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let (evidence, (reader, at)) = (self.evidence, self.reader);
        let (group, shard) = (group_name(reader), evidence.shards.shard_of_key(self.write.key));
        let is_incoming = |message: &&InterGroupMessage<'_>| {
            (since..at).contains(&message.at)
                && group_prefix_of(message.to) == group_prefix_of(reader)
        };
        if let Some(InterGroupMessage { at, from, to, bytes }) =
            self.transfers_before_read().rfind(is_incoming)
        {
            let copy = if self.payload_contains_write(bytes) { "with" } else { "without" };
            findings
                .add_line(*at, format!("shard {shard} goes from {from} to {to} {copy} the write"));
            return None;
        }
        if let Some((num, logged, _)) =
            self.newest_matching_configuration(reader, |entry| entry.at < at)
        {
            findings.add_line(
                logged.at,
                evidence.describe_entry(logged, &format!("configuration {num}")),
            );
        }
        if let Some(InterGroupMessage { at, from, to, bytes }) =
            evidence.contents.transfers.iter().rfind(is_incoming)
        {
            let text = format!(
                "the last message from another group goes from {from} to {to}; its {} bytes do not contain this key",
                bytes.len()
            );
            findings.add_line(*at, text);
        }
        Some(causes::served_without_data(group, shard))
    }

    /// Diagnoses why the next owner never got the shard from the group that had it at `entry`.
    fn diagnose_abandoned_move(&self, entry: &Entry<'_>, findings: &mut Findings) -> Option<Cause> {
        let (evidence, shard) = (self.evidence, self.evidence.shards.shard_of_key(self.write.key));
        let (current, ..) =
            self.newest_matching_configuration(entry.server, |other| other.index < entry.index)?;
        let step = evidence.shards.moves(shard).into_iter().find(|step| step.num > current);
        let ShardMove { num, from, to } =
            step.filter(|step| Some(step.from) == gid_of(entry.server))?;
        let logged = evidence.logged_configurations(&format!("server-{to}-0"));
        let (_, given) = logged.iter().find(|(logged, _)| *logged == num)?;
        let next = logged.iter().find(|(later, entry)| *later > num && entry.at < self.reader.1);
        // The server that has treated the move as finished, by taking the next configuration or by
        // serving the shard.
        let (server, finished) = match next {
            Some((_, next)) => (next.server, next.at),
            None => Some(self.reader).filter(|(reader, _)| gid_of(reader) == Some(to))?,
        };
        let left = self.configuration_removing_shard(entry).map(|(_, left)| left.at);
        let last_message = evidence.contents.transfers.iter().rfind(|message| {
            (left.map_or(given.at, |left| left.min(given.at))..finished).contains(&message.at)
                && [message.from, message.to].map(gid_of) == [Some(from), Some(to)]
        });
        let restores = evidence.snapshot_restores(server);
        let restore = restores.iter().rfind(|restore| {
            (given.at..finished).contains(&restore.at)
                && restore.snapshot.index.is_some_and(|index| index >= given.index)
        });
        let cause = match (restore, last_message, next) {
            (Some(restore), ..) => {
                findings.add_line(
                    restore.at,
                    format!("{}, from after configuration {num}", restore.describe()),
                );
                causes::awaited_shards_not_in_snapshot(server, shard)
            }
            (None, Some(message), _) if left.is_none_or(|left| message.at < left) => {
                let text = format!(
                    "{} sends the last message of its group to {}",
                    message.from, message.to
                );
                findings.add_line(message.at, text);
                causes::handover_before_configuration(to, shard, from, num)
            }
            (None, None, Some((later, next))) => {
                findings.add_line(
                    next.at,
                    evidence.describe_entry(next, &format!("configuration {later}")),
                );
                causes::configuration_before_shard(group_name(next.server), later, shard, num)
            }
            // A later message may have been the shard, sent after its keys were deleted.
            _ => return None,
        };
        findings
            .add_line(given.at, evidence.describe_entry(given, &format!("configuration {num}")));
        Some(cause)
    }

    /// Checks whether the shard's next owner had moved on to a later configuration when `transfer`
    /// reached it. The group that sent the transfer had the write in `entry`.
    fn diagnose_configuration_before_transfer(
        &self,
        entry: &Entry<'_>,
        transfer: &InterGroupMessage<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let (evidence, shard) = (self.evidence, self.evidence.shards.shard_of_key(self.write.key));
        let (removed, _) = self.configuration_removing_shard(entry)?;
        let num = evidence.shards.moves(shard).into_iter().find(|step| step.num >= removed)?.num;
        let mut logged = evidence.logged_configurations(transfer.to).into_iter();
        let (later, next) = logged.find(|(later, next)| *later > num && next.at < transfer.at)?;
        findings
            .add_line(next.at, evidence.describe_entry(next, &format!("configuration {later}")));
        Some(causes::configuration_before_shard(group_name(transfer.to), later, shard, num))
    }

    /// Diagnoses a write that reached a group but is not in its log. The group that sent the
    /// transfer had the write in `entry`.
    pub(super) fn diagnose_uninstalled_transfer(
        &self,
        entry: &Entry<'_>,
        transfer: &InterGroupMessage<'_>,
        findings: &mut Findings,
    ) -> Option<Cause> {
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
        if let Some(cause) = self
            .diagnose_read_from_former_owner(findings)
            .or_else(|| self.diagnose_configuration_before_transfer(entry, transfer, findings))
        {
            return Some(cause);
        }
        if !is_reader || !is_owner {
            return self.diagnose_read_without_shard_data(transfer.at, findings);
        }
        Some(causes::served_before_install(group, shard))
    }

    /// Checks whether the read was answered by a group that no longer owned the shard.
    fn diagnose_read_from_former_owner(&self, findings: &mut Findings) -> Option<Cause> {
        let (evidence, (reader, at)) = (self.evidence, self.reader);
        let (group, shard) = (group_name(reader), evidence.shards.shard_of_key(self.write.key));
        let (num, logged) =
            match evidence.entries_of(self.read).last().filter(|read| read.server == reader) {
                // The run may have ended before the leader announced the commit of the
                // configuration. Its entry is still before the Get's entry in that leader's log.
                Some(read) => {
                    let entries = evidence.contents.log(reader)?.entries.iter().filter(|entry| {
                        entry.index < read.index
                            && (entry.committed.is_some() || entry.term == read.term)
                    });
                    let configurations =
                        entries.rev().filter_map(|entry| Some((entry.configuration?, entry)));
                    configurations.max_by_key(|(num, _)| *num)?
                }
                None => {
                    let read = evidence.entries_of(self.read).last().map_or(at, |entry| entry.at);
                    let (num, logged, _) =
                        self.newest_matching_configuration(reader, |entry| entry.at < read)?;
                    (num, logged)
                }
            };
        if Some(evidence.shards.owner(num, shard)) == gid_of(reader) {
            return None;
        }
        if evidence.shards.may_have_regained_shard(gid_of(reader)?, shard, num, at) {
            return None;
        }
        findings
            .add_line(logged.at, evidence.describe_entry(logged, &format!("configuration {num}")));
        Some(causes::read_at_former_owner(group, num, shard))
    }

    /// Diagnoses a write that a group committed in `entry`, but lost while it owned the shard.
    /// `observer` is the server that later lacks the write, and the moment at which that was seen.
    pub(super) fn diagnose_loss_at_shard_owner(
        &self,
        entry: &'e Entry<'e>,
        observer: (&'e str, Moment),
        findings: &mut Findings,
    ) -> Option<Cause> {
        let evidence = self.evidence;
        let (group, shard) =
            (group_name(entry.server), evidence.shards.shard_of_key(self.write.key));
        let installs: Vec<_> = self
            .entries_installing_key(entry.server)
            .filter(|install| install.at < observer.1)
            .collect();
        let stale = installs.iter().find(|install| {
            install.index > entry.index && !self.payload_contains_write(&install.bytes)
        });
        // Correct groups also log old copies of a shard, but ignore them. Such a copy is blamed
        // only if the write was not already missing before the copy was logged.
        let until = stale.map_or(observer, |stale| (observer.0, stale.at));
        if self.first_snapshot_lacking_write(entry, until.1).is_some() || stale.is_none() {
            return self
                .diagnose_loss_in_snapshots(entry, observer, findings)
                .or_else(|| self.diagnose_acknowledgement_after_rejection(findings))
                .or_else(|| self.diagnose_write_before_shard_arrival(observer.1, findings))
                .or_else(|| {
                    self.describe_repeated_configuration(entry, observer.1, findings);
                    None
                });
        }
        let stale = stale?;
        let restores = evidence.snapshot_restores(observer.0);
        let restore = restores.iter().rfind(|restore| (entry.at..observer.1).contains(&restore.at));
        findings.add_line(
            stale.at,
            evidence.describe_entry(stale, &format!("a copy of shard {shard} without the write")),
        );
        // Either the copy or the restore may have lost the write.
        if let Some(restore) =
            restore.filter(|restore| !(restore.is_restart && self.has_older_data_in_result()))
        {
            findings.add_line(restore.at, restore.describe());
            return None;
        }
        let logged = evidence.logged_configurations(entry.server);
        let foreign = logged.iter().filter(|(num, other)| {
            other.index < entry.index
                && Some(evidence.shards.owner(*num, shard)) != gid_of(entry.server)
        });
        let since = foreign.map(|(_, other)| other.index).max().unwrap_or(0);
        let Some(first) =
            installs.iter().find(|install| (since..=entry.index).contains(&install.index))
        else {
            return Some(causes::served_before_install(group, shard));
        };
        findings.add_line(
            first.at,
            evidence.describe_entry(first, &format!("a copy of shard {shard}")),
        );
        Some(causes::shard_installed_twice(group, shard))
    }

    /// Adds a line if the group has committed a configuration for a second time between `entry` and
    /// `until`. That proves no cause, because a correct group ignores such an entry.
    fn describe_repeated_configuration(
        &self,
        entry: &Entry<'_>,
        until: Moment,
        findings: &mut Findings,
    ) {
        let logged = self.evidence.logged_configurations(entry.server);
        let repeated = logged.iter().find(|(num, again)| {
            (entry.at..until).contains(&again.at)
                && logged.iter().any(|(first, other)| first == num && other.index < again.index)
        });
        if let Some((num, again)) = repeated {
            let what = format!("configuration {num} again");
            findings.add_line(again.at, self.evidence.describe_entry(again, &what));
        }
    }

    /// Checks whether the write was committed before the first message from the shard's old owner,
    /// which arrives before `until`. The transfer of an empty shard can be identified only by its
    /// time.
    fn diagnose_write_before_shard_arrival(
        &self,
        until: Moment,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let (evidence, entry) = (self.evidence, self.entry);
        let shard = evidence.shards.shard_of_key(self.write.key);
        let (current, ..) =
            self.newest_matching_configuration(entry.server, |other| other.index < entry.index)?;
        let step = evidence.shards.moves(shard).into_iter().rfind(|step| step.num <= current);
        let ShardMove { num, from, to } =
            step.filter(|step| Some(step.to) == gid_of(entry.server))?;
        let since = evidence.shards.configuration_first_seen_at(num - 1);
        let first = evidence.contents.transfers.iter().find(|message| {
            Some(message.at) > since
                && [message.from, message.to].map(gid_of) == [Some(from), Some(to)]
        });
        let first = first.filter(|first| (entry.at..until).contains(&first.at))?;
        findings
            .add_line(first.at, format!("{} gets the first message from group {from}", first.to));
        Some(causes::served_before_install(group_name(entry.server), shard))
    }
}
