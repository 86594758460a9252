//! Finds the shards that a group still lacks, and what happened to their transfers.

use std::collections::BTreeSet;

use trace::{Message, gid_of};

use super::{HangInvestigation, InvestigationResult, ShardData, first_server_name};
use crate::{Moment, causes, contents::InterGroupMessage};

impl<'e> HangInvestigation<'e> {
    /// Returns the data that should reach group `gid` with a shard in configuration `num`.
    pub(super) fn shard_data(&self, gid: u64, shard: u64, num: u64) -> ShardData<'e> {
        let evidence = self.evidence;
        let made = evidence.shards.configuration_first_seen_at(num).unwrap_or(evidence.end);
        let writes = evidence.calls.iter().filter(|call| {
            call.is_write()
                && evidence.shards.shard_of_key(call.key) == shard
                && (call.has_returned_before(made.event)
                    || call.answering_server().is_some_and(|by| gid_of(by) != Some(gid)))
        });
        let (mut data, mut started) = (ShardData::default(), BTreeSet::new());
        for write in writes {
            if write.op == "Put" {
                started.remove(write.key);
            }
            if !write.value.is_empty() && started.insert(write.key) {
                data.0.entry(write.key).or_default().push(&write.value);
            }
        }
        // Omit keys whose value was last set to the empty string, because an empty value cannot be
        // found in a payload.
        data.0.retain(|key, _| started.contains(key));
        data
    }

    /// Returns the shards whose data the group should have in configuration `num` but has never
    /// committed, each with the configuration that moves it and its previous owner.
    pub(super) fn awaited_shards(&self, gid: u64, num: u64) -> Vec<(u64, u64, u64)> {
        let evidence = self.evidence;
        let Some(log) = evidence.contents.log(&first_server_name(gid)) else { return Vec::new() };
        let logged = evidence.logged_configurations(&first_server_name(gid));
        let awaited = evidence.shards.shard_numbers().filter_map(|shard| {
            let step = evidence.shards.moves(shard).into_iter().rfind(|step| step.num <= num);
            let step = step.filter(|step| step.to == gid)?;
            let data = self.shard_data(gid, shard, step.num);
            let mut messages = self.incoming_messages(gid, step.num);
            let is_installed = if data.0.is_empty() {
                // An empty shard cannot be recognized in a payload, so any message from its
                // previous owner counts as its transfer.
                messages.any(|message| gid_of(message.from) == Some(step.from))
            } else {
                let previous = logged.iter().find(|(num, _)| *num + 1 == step.num);
                let since = previous.map_or(0, |(_, entry)| entry.index);
                messages.find(|message| data.is_in(&message.bytes)).is_some_and(|arrival| {
                    log.committed_entries().any(|entry| {
                        entry.index > since && entry.at >= arrival.at && data.is_in(&entry.bytes)
                    })
                })
            };
            (!is_installed).then_some((shard, step.num, step.from))
        });
        let mut awaited: Vec<_> = awaited.collect();
        awaited.sort_by_key(|(shard, ..)| *shard != evidence.shards.shard_of_key(self.call.key));
        awaited
    }

    /// Returns the messages to the group that may belong to configuration `num`. The test can learn
    /// of a configuration later than the servers do, so this includes all messages since
    /// configuration `num - 1` was created.
    fn incoming_messages(
        &self,
        gid: u64,
        num: u64,
    ) -> impl DoubleEndedIterator<Item = &'e InterGroupMessage<'e>> + use<'e> {
        let since = self.evidence.shards.configuration_first_seen_at(num.saturating_sub(1));
        let transfers = self.evidence.contents.transfers.iter();
        transfers
            .filter(move |transfer| Some(transfer.at) > since && gid_of(transfer.to) == Some(gid))
    }

    /// Returns the messages that brought the shard's data to the group for configuration `num`.
    pub(super) fn shard_data_arrivals(
        &self,
        gid: u64,
        shard: u64,
        num: u64,
    ) -> impl DoubleEndedIterator<Item = &'e InterGroupMessage<'e>> + use<'e> {
        let data = self.shard_data(gid, shard, num);
        self.incoming_messages(gid, num).filter(move |transfer| data.is_in(&transfer.bytes))
    }

    /// Adds a line about the first request of a new kind that group `gid` has delivered to `source`
    /// after a shard's data arrived. In a design that pulls, this is the request for a deletion.
    fn describe_next_step(&mut self, gid: u64, source: u64, arrival: Moment) {
        let evidence = self.evidence;
        let requests =
            evidence.messages.list.iter().filter(|message| {
                [message.from, message.to].map(gid_of) == [Some(gid), Some(source)]
            });
        let (earlier, later): (Vec<&Message<'_>>, Vec<_>) =
            requests.partition(|it| it.sent < arrival.event);
        let is_new = |method| earlier.iter().all(|other| other.method != method);
        if let Some(next) = later.iter().find(|it| it.delivered.is_some() && is_new(it.method)) {
            let request = self.format_request(next);
            let text = format!("{} then sends {request} to group {source}", next.from);
            self.findings.add_line(evidence.moment_of_event(next.sent), text);
        }
    }

    /// Checks whether a shard's data reached the group, which never committed it.
    pub(super) fn diagnose_ignored_transfer(
        &mut self,
        gid: u64,
        shard: u64,
        num: u64,
        source: u64,
    ) -> Option<InvestigationResult> {
        let made = self.evidence.shards.configuration_first_seen_at(num)?;
        let InterGroupMessage { at, from, to, .. } = self
            .shard_data_arrivals(gid, shard, num)
            .next_back()
            .filter(|transfer| transfer.at > made && gid_of(transfer.from) == Some(source))?;
        let leader = self.latest_leader(to)?.server;
        let is_misdirected = self
            .shard_data_arrivals(gid, shard, num)
            .all(|transfer| transfer.at < self.recently || transfer.to != leader);
        if *at > self.recently && is_misdirected {
            // The sender never reaches the leader. The diagnosis of the sender's repeated requests
            // reports that more clearly.
            return None;
        }
        // If the sending group is down or stuck, that explains why the data is not sent again, so
        // the receiver is not blamed.
        let lines = self.findings.lines.len();
        let is_stuck = self.is_down(source)
            || self.latest_unanswered_request(source).is_some()
            || self
                .diagnose_stalled_raft(from)
                .or_else(|| self.diagnose_forgotten_configuration(source))
                .is_some();
        self.findings.lines.truncate(lines);
        if is_stuck && *at < self.recently {
            return None;
        }
        self.findings
            .add_line(*at, format!("shard {shard} goes from {from} to {to} for the last time"));
        self.describe_next_step(gid, source, *at);
        let logged = self.evidence.logged_configurations(to);
        let taken = logged.iter().find(|(logged, _)| *logged == num);
        if let Some((_, entry)) = taken {
            self.findings.add_line(
                entry.at,
                self.evidence.describe_entry(entry, &format!("configuration {num}")),
            );
        }
        let evidence = self.evidence;
        if let Some(cause) =
            evidence.diagnose_skipped_configuration(source, *at, &mut self.findings)
        {
            return Some(InvestigationResult(Some(cause)));
        }
        let ahead = logged.iter().find(|(later, entry)| *later > num && entry.at < *at);
        if let Some((later, entry)) = ahead {
            self.findings.add_line(
                entry.at,
                self.evidence.describe_entry(entry, &format!("configuration {later}")),
            );
            return Some(InvestigationResult(Some(causes::configuration_before_shard(
                format!("group {gid}"),
                later,
                shard,
                num,
            ))));
        }
        // A copy that came before the configuration may belong to an earlier move of the shard.
        let is_early = taken.is_some_and(|(_, entry)| entry.at > *at);
        (!is_early).then(|| InvestigationResult(Some(causes::shard_not_committed(shard, gid))))
    }
}
