//! Diagnoses logs and snapshots that have grown too large.

use std::collections::{BTreeMap, BTreeSet};

use trace::gid_of;

use crate::{
    Diagnosis, Moment,
    calls::Call,
    causes::{self, Cause},
    contents::{Entry, Snapshot, contains_bytes, group_prefix_of},
    evidence::{Evidence, Findings, group_name, server_name, shorten_and_quote, snapshot_name},
    lost::DISTINCTIVE_TEXT_LENGTH_MIN,
};

impl Evidence<'_> {
    /// Returns the server that has the most bytes of committed entries after its last snapshot,
    /// with that snapshot and those entries.
    fn largest_backlog(&self) -> Option<(String, Option<&Snapshot<'_>>, Vec<&Entry<'_>>)> {
        let servers = self.trace.servers();
        // The controller takes no snapshots.
        let services =
            servers.into_iter().filter(|server| !self.has_shards() || gid_of(server).is_some());
        let backlogs = services.filter_map(|server| {
            let snapshot =
                self.contents.snapshots.iter().rfind(|snapshot| snapshot.server == server);
            let entries = self.contents.log(&server)?.committed_entries();
            let later = entries.filter(|entry| {
                snapshot.is_none_or(|last| {
                    last.index.map_or(entry.at > last.at, |index| entry.index > index)
                })
            });
            Some((server, snapshot, later.collect::<Vec<_>>()))
        });
        backlogs.max_by_key(|(.., entries)| {
            entries.iter().map(|entry| entry.bytes.len()).sum::<usize>()
        })
    }

    /// Diagnoses a log that is not trimmed.
    pub(super) fn diagnose_untrimmed_log(&self) -> Option<Diagnosis> {
        let (server, snapshot, entries) = self.largest_backlog()?;
        let server = server.as_str();
        let (first, last) = (entries.first()?, entries.last()?);
        let (name, group, count) = (server_name(server), group_name(server), entries.len());
        let mut findings = Findings::default();
        if let Some(snapshot) = snapshot {
            findings.add_line(
                snapshot.at,
                format!("{name} has saved its last {}", snapshot_name(snapshot)),
            );
        }
        let bytes: usize = entries.iter().map(|entry| entry.bytes.len()).sum();
        let text = format!(
            "{group} has committed entries {} to {}, with {bytes} bytes of commands",
            first.index, last.index
        );
        findings.add_line(last.at, text);
        // Examine only the newer half of the entries, by which time the log had certainly exceeded
        // its size limit.
        let since = entries[count / 2].at;
        let calls = self
            .calls
            .iter()
            .flat_map(|call| call.attempts.iter().map(move |attempt| (call, attempt)));
        let replies = calls.filter(|(_, attempt)| {
            group_prefix_of(attempt.to) == group_prefix_of(server)
                && attempt.reply_received_at().is_some()
                && (Some(since)..Some(last.at)).contains(&attempt.replied)
        });
        let (rejected, served): (Vec<_>, Vec<_>) = replies.partition(|(call, attempt)| {
            call.last_reply().is_none_or(|last| last.at != attempt.at)
        });
        let mut snapshots = self
            .contents
            .snapshots
            .iter()
            .filter(|other| group_prefix_of(other.server) == group_prefix_of(server));
        let cause = match (
            rejected.iter().rfind(|(_, attempt)| attempt.to == last.server),
            snapshots.next_back(),
        ) {
            (Some((_, attempt)), newest)
                if served.is_empty()
                    && 4 * rejected.len() >= count
                    && newest.is_none_or(|newest| newest.at < since) =>
            {
                let (leader, reply) = (server_name(last.server), shorten_and_quote(attempt.reply));
                let text = format!(
                    "from here on, {group} rejects every request; {leader} replies {reply}"
                );
                findings.add_line(since, text);
                Some(causes::no_snapshot_after_rejections(group))
            }
            (_, None) => Some(causes::no_snapshots(group)),
            (_, Some(newest)) if newest.at > since && newest.server != server => {
                findings.add_line(
                    newest.at,
                    format!("{} has saved a {}", server_name(newest.server), snapshot_name(newest)),
                );
                self.diagnose_follower_without_snapshots(server, last, since)
            }
            _ => None,
        };
        let summary = format!("{name} has no snapshot of the last {count} committed entries");
        Some(Diagnosis::new(summary, findings, cause))
    }

    /// Returns a cause if `server` has kept answering the leader that sent the entry `last`, but
    /// only that leader has saved snapshots after the moment `since`.
    fn diagnose_follower_without_snapshots(
        &self,
        server: &str,
        last: &Entry<'_>,
        since: Moment,
    ) -> Option<Cause> {
        let is_following = self.messages_sent_since(last.at.event).iter().any(|message| {
            message.from == last.server && message.to == server && message.returned.is_some()
        });
        let mut snapshots = self.contents.snapshots.iter().filter(|snapshot| {
            snapshot.at > since && group_prefix_of(snapshot.server) == group_prefix_of(server)
        });
        // A follower that has fallen behind saves a copy of the leader's snapshot.
        let is_leaders = |snapshot: &Snapshot<'_>| {
            self.snapshots_of(last.server)
                .any(|own| own.at <= snapshot.at && own.bytes == snapshot.bytes)
        };
        (is_following && snapshots.all(is_leaders))
            .then(|| causes::only_leader_snapshots(server_name(server)))
    }

    /// Diagnoses a snapshot that grows although the stored values do not.
    pub(super) fn diagnose_growing_snapshot(&self) -> Option<Diagnosis> {
        let last = self.contents.snapshots.iter().max_by_key(|snapshot| snapshot.bytes.len())?;
        let first = self.snapshots_of(last.server).next()?;
        let (name, mut findings) = (server_name(last.server), Findings::default());
        for snapshot in [first, last] {
            let calls = self.calls.iter().filter(|call| call.at < snapshot.at).count();
            findings.add_line(
                snapshot.at,
                format!(
                    "after {calls} calls, {name} has a snapshot of {} bytes",
                    snapshot.bytes.len()
                ),
            );
        }
        let mut sizes = BTreeMap::new();
        for write in self.calls.iter().filter(|call| call.is_write() && call.at < last.at) {
            let size = sizes.entry(write.key).or_insert(0);
            *size = write.value.len() + if write.op == "Put" { 0 } else { *size };
        }
        let stored: usize = sizes.iter().map(|(key, size)| key.len() + size).sum();
        let cause =
            (last.bytes.len() > 2 * (first.bytes.len() + stored)).then(causes::snapshot_grows);
        Some(Diagnosis::new(
            format!("the keys and values have only {stored} bytes"),
            findings,
            cause,
        ))
    }

    /// Returns the Puts whose values are in `snapshot`, although their shards now belong to other
    /// groups.
    fn puts_in_shards_of_other_groups<'s>(
        &'s self,
        snapshot: &'s Snapshot<'_>,
    ) -> impl Iterator<Item = &'s Call<'s>> {
        self.calls.iter().filter(|call| {
            let owner = self.shards.owner(u64::MAX, self.shards.shard_of_key(call.key));
            call.op == "Put"
                && call.value.len() >= DISTINCTIVE_TEXT_LENGTH_MIN
                && Some(owner) != gid_of(snapshot.server)
                && contains_bytes(&snapshot.bytes, call.value.as_bytes())
        })
    }

    /// Finds another server's snapshot that lacks the value of `put`, although the snapshot `kept`
    /// has it and no log entry between the two brings it. The two servers then got different states
    /// from the same entries.
    fn snapshot_without_value(&self, kept: &Snapshot<'_>, put: &Call<'_>) -> Option<&Snapshot<'_>> {
        let (value, kept_index) = (put.value.as_bytes(), kept.index?);
        let mut entries = self.contents.log(kept.server)?.committed_entries();
        let arrival = entries
            .rfind(|entry| entry.index <= kept_index && contains_bytes(&entry.bytes, value))?;
        self.contents.snapshots.iter().rfind(|other| {
            gid_of(other.server) == gid_of(kept.server)
                && other.server != kept.server
                && other.index.is_some_and(|index| (arrival.index..=kept_index).contains(&index))
                && !contains_bytes(&other.bytes, value)
        })
    }

    /// Diagnoses snapshots that still have the values of shards that belong to other groups.
    pub(super) fn diagnose_undeleted_shards(&self) -> Option<Diagnosis> {
        let servers = self.trace.servers();
        let last_snapshots = servers
            .iter()
            .filter(|server| gid_of(server).is_some())
            .filter_map(|server| self.snapshots_of(server).next_back());
        let (mut findings, mut groups, mut differing) =
            (Findings::default(), BTreeSet::new(), None);
        for kept in last_snapshots {
            let puts: Vec<&Call<'_>> = self.puts_in_shards_of_other_groups(kept).collect();
            let deleted =
                puts.iter().find_map(|put| Some((put, self.snapshot_without_value(kept, put)?)));
            let deleted = deleted.filter(|_| differing.is_none());
            let Some(put) = deleted.map(|(put, _)| put).or(puts.first()) else { continue };
            let (key, server) = (put.key, kept.server);
            if groups.insert(gid_of(server)) || deleted.is_some() {
                let (name, count) = (snapshot_name(kept), puts.len());
                let text = format!(
                    "{server} has saved its last {name}, with {count} values of other groups' shards, including a value of key '{key}'"
                );
                findings.add_line(kept.at, text);
            }
            if let Some((_, other)) = deleted {
                let text = format!(
                    "{} has saved a {}, without that value of key '{key}'",
                    other.server,
                    snapshot_name(other)
                );
                findings.add_line(other.at, text);
                differing = Some((other.server, server));
            }
        }
        let cause = match differing {
            Some((deleter, keeper)) => causes::shard_deleted_outside_log(deleter, keeper),
            None => causes::shard_not_deleted(),
        };
        let summary = "snapshots have values of shards that belong to other groups".to_owned();
        (!groups.is_empty()).then(|| Diagnosis::new(summary, findings, Some(cause)))
    }
}
