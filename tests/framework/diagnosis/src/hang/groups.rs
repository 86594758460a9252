//! Follows the chain of groups that wait for each other, until it closes a cycle or ends.

use std::collections::BTreeSet;

use trace::{EventKind, Message, gid_of};

use super::{
    GroupWait, HangInvestigation, InvestigationResult, STUCK_CALL_MICROS_MIN, WaitKind,
    first_server_name,
};
use crate::{
    causes::{self, Cause},
    contents::{InterGroupMessage, contains_bytes},
    shards::ShardMove,
};

impl<'e> HangInvestigation<'e> {
    /// Follows the groups that wait for each other, beginning with `first`.
    pub(super) fn follow_waiting_groups(&mut self, first: u64) -> InvestigationResult {
        if !self.can_recognize_configurations() {
            let heard = self.evidence.shards.newest_received_configuration(first).unwrap_or(0);
            self.add_final_state_evidence(format!("group {first} has received configurations up to {heard}, but the test cannot recognize a configuration in any group's log"));
            return self
                .diagnose_stalled_raft(&first_server_name(first))
                .unwrap_or(InvestigationResult(None));
        }
        let (mut chain, mut waits) = (vec![first], Vec::<GroupWait>::new());
        loop {
            let gid = chain[chain.len() - 1];
            if self.is_down(gid) {
                self.add_final_state_evidence(format!("the test has shut down group {gid}"));
                return self.diagnose_wait_for_other_shards(&chain);
            }
            let evidence = self.evidence;
            if let Some(cause) =
                evidence.diagnose_skipped_configuration(gid, evidence.end, &mut self.findings)
            {
                return InvestigationResult(Some(cause));
            }
            if let Some(end) = self
                .diagnose_stalled_raft(&first_server_name(gid))
                .or_else(|| self.diagnose_forgotten_configuration(gid))
            {
                return end;
            }
            let wait = match self.find_awaited_group(gid) {
                Ok(Some(wait)) => wait,
                Ok(None) => return self.diagnose_last_group(&chain, waits.last()),
                Err(end) => return end,
            };
            let cycle = chain.iter().position(|earlier| *earlier == wait.gid);
            chain.push(wait.gid);
            waits.push(wait);
            if let Some(start) = cycle {
                return self.diagnose_cycle(&chain[start..], &waits[start..]);
            }
        }
    }

    /// Diagnoses groups that each wait for the next one. `cycle` ends with its first group again.
    fn diagnose_cycle(&mut self, cycle: &[u64], waits: &[GroupWait]) -> InvestigationResult {
        // A wait that is only assumed proves no deadlock, so end the chain before such a wait.
        let is_assumed = |at: usize| waits[at % waits.len()].kind == WaitKind::Assumed;
        if let Some(at) = (0..waits.len()).find(|at| !is_assumed(*at) && is_assumed(at + 1)) {
            return self.diagnose_last_group(&cycle[at..=at + 1], Some(&waits[at]));
        }
        if waits.iter().all(|wait| wait.kind == WaitKind::Assumed) {
            return InvestigationResult(None);
        }

        InvestigationResult(Some(self.cause_of_deadlock(cycle, waits)))
    }

    /// Returns the cause of a cycle of groups. Each group in `cycle` waits for the next one, in the
    /// way that the entry of `waits` at the same position describes.
    fn cause_of_deadlock(&self, cycle: &[u64], waits: &[GroupWait]) -> Cause {
        // A group can never catch up with one that is ahead of it and keeps refusing its request,
        // or does not send a shard.
        let refused = cycle.iter().zip(waits).find(|(waiter, wait)| {
            (wait.reply.is_some() || wait.shard.is_some())
                && self.newest_logged_configuration(**waiter)
                    < self.newest_logged_configuration(wait.gid)
        });
        match refused.filter(|_| waits.iter().any(|wait| wait.kind != WaitKind::UnansweredRequest))
        {
            Some((waiter, GroupWait { gid, shard: Some((shard, _)), .. })) => {
                causes::shard_not_handed_over(gid, shard, waiter)
            }
            Some((waiter, GroupWait { gid, .. })) => causes::old_request_refused(gid, waiter),
            None => {
                let names: Vec<String> = cycle.iter().map(|gid| format!("group {gid}")).collect();
                let others = names[1..].join(", which waits for ");
                causes::groups_deadlock(format!("{} waits for {others}", names[0]))
            }
        }
    }

    /// Returns whether no server of the group is running when the run fails.
    pub(super) fn is_down(&self, gid: u64) -> bool {
        let mut running = BTreeSet::new();
        for event in self.evidence.trace.events[..self.evidence.end.event]
            .iter()
            .filter(|event| event.topic() == "CRASH")
        {
            match event.kind() {
                EventKind::Starts if gid_of(event.server()) == Some(gid) => {
                    running.insert(event.server())
                }
                EventKind::Crashes => running.remove(event.server()),
                _ => false,
            };
        }
        running.is_empty()
    }

    /// Returns the newest configuration in a group's log, or 0 if it has none.
    pub(super) fn newest_logged_configuration(&self, gid: u64) -> u64 {
        let logged = self.evidence.logged_configurations(&first_server_name(gid));
        logged.iter().map(|(num, _)| *num).max().unwrap_or(0)
    }

    /// Returns whether the logs show which configuration each group is in. They do not if entries
    /// cannot be read, or if groups take configurations in a form that is not recognized.
    fn can_recognize_configurations(&self) -> bool {
        let evidence = self.evidence;
        let entries = || {
            let all = evidence.contents.logs.values().flat_map(|log| &log.entries);
            all.filter(|entry| gid_of(entry.server).is_some())
        };
        let has_none = || {
            !evidence.contents.logs.is_empty()
                && evidence.calls.iter().all(|call| call.answer.is_none())
                && !entries().any(|entry| contains_bytes(&entry.bytes, b"server-"))
        };
        entries().any(|entry| entry.configuration.is_some()) || has_none()
    }

    /// Checks whether a group fell back to an older configuration when it restarted.
    pub(super) fn diagnose_forgotten_configuration(
        &mut self,
        gid: u64,
    ) -> Option<InvestigationResult> {
        let (evidence, newest) = (self.evidence, self.newest_logged_configuration(gid));
        let logged = evidence.logged_configurations(&first_server_name(gid));
        let (num, entry) = *logged.last().filter(|(num, _)| num + 1 < newest)?;
        let restores = evidence.snapshot_restores(entry.server);
        let restore = restores.iter().rfind(|restore| restore.at < entry.at)?;
        self.findings.add_line(restore.at, restore.describe());
        let what = format!("configuration {num}, after {newest},");
        self.findings.add_line(entry.at, evidence.describe_entry(entry, &what));
        Some(InvestigationResult(Some(causes::configuration_not_in_snapshot(gid))))
    }

    /// Returns the group's latest request to another group that arrived long ago and has no reply.
    pub(super) fn latest_unanswered_request(&self, gid: u64) -> Option<&'e Message<'e>> {
        let evidence = self.evidence;
        let mut calls = evidence
            .messages
            .list
            .iter()
            .filter(|message| Self::is_sent_to_other_group(gid, message));
        let last_reply = calls.clone().filter_map(|message| message.returned).max();
        calls.rfind(|message| {
            message.replied.or(message.dropped).is_none()
                && message.delivered.is_some_and(|at| {
                    evidence.moment_of_event(at).micros + STUCK_CALL_MICROS_MIN
                        <= evidence.end.micros
                })
                && (last_reply < Some(self.recently.event) || message.sent > self.recently.event)
        })
    }

    /// Returns whether a message goes from group `gid` to another group that stores shards.
    pub(super) fn is_sent_to_other_group(gid: u64, message: &Message<'_>) -> bool {
        gid_of(message.from) == Some(gid) && gid_of(message.to).is_some_and(|to| to != gid)
    }

    /// Finds the group that group `gid` waits for. Returns `Ok(None)` if it waits for no group, and
    /// `Err` with the result if the investigation ends here.
    fn find_awaited_group(&mut self, gid: u64) -> Result<Option<GroupWait>, InvestigationResult> {
        let (evidence, num) = (self.evidence, self.newest_logged_configuration(gid));
        let awaited = self.awaited_shards(gid, num);
        let shard = |from: u64| {
            awaited
                .iter()
                .find(|(.., source)| *source == from)
                .map(|(shard, num, _)| (*shard, *num))
        };
        if let Some(message) = self.latest_unanswered_request(gid) {
            let text = format!(
                "{} sends {} to {}; it arrives, and gets no reply",
                message.from,
                self.format_request(message),
                message.to
            );
            self.findings.add_line(evidence.moment_of_event(message.sent), text);
            self.findings.blocked.extend([message.from, message.to].map(str::to_owned));
            let to = gid_of(message.to).unwrap_or(0);
            return Ok(Some(GroupWait {
                gid: to,
                kind: WaitKind::UnansweredRequest,
                shard: shard(to),
                reply: None,
            }));
        }
        if let Some(&(shard, moved, from)) = awaited.first()
            && let Some(end) = self.diagnose_ignored_transfer(gid, shard, moved, from)
        {
            return Err(end);
        }
        let calls: Vec<&Message<'_>> = self
            .recent_messages()
            .filter(|message| Self::is_sent_to_other_group(gid, message))
            .collect();
        let targets: BTreeSet<u64> =
            calls.iter().filter_map(|message| gid_of(message.to)).collect();
        if let Some(to) = targets
            .into_iter()
            .min_by_key(|to| (shard(*to).is_none(), self.newest_logged_configuration(*to)))
        {
            let reply = self.examine_repeated_request(gid, to, calls)?;
            return Ok(Some(GroupWait {
                gid: to,
                kind: WaitKind::UnfinishedTransfer,
                shard: shard(to),
                reply,
            }));
        }
        if let Some(&(shard, moved, from)) = awaited.first() {
            self.add_final_state_evidence(format!("group {gid} lacks shard {shard}, which configuration {moved} moves to it from group {from}"));
            return Ok(Some(GroupWait {
                gid: from,
                kind: WaitKind::UnfinishedTransfer,
                shard: Some((shard, moved)),
                reply: None,
            }));
        }
        Ok(self.find_lagging_partner(gid, num))
    }

    /// Finds a group that exchanges a shard with group `gid` in configuration `num`, but has not
    /// reached that configuration. The transfer cannot have happened yet, even if the shard is
    /// empty and so cannot be recognized in messages.
    fn find_lagging_partner(&mut self, gid: u64, num: u64) -> Option<GroupWait> {
        let evidence = self.evidence;
        let moves = evidence.shards.shard_numbers().flat_map(|shard| {
            evidence.shards.moves(shard).into_iter().map(move |step| (shard, step))
        });
        let mut partners =
            moves.filter(|(_, step)| step.num == num && (step.from == gid || step.to == gid));
        let partner = |step: &ShardMove| if step.to == gid { step.from } else { step.to };
        let (shard, step) =
            partners.find(|(_, step)| self.newest_logged_configuration(partner(step)) < num)?;
        let to = partner(&step);
        self.add_final_state_evidence(format!("group {gid} is in configuration {num}, which moves shard {shard} between groups {gid} and {to}"));
        let kind = if step.to == gid { WaitKind::UnfinishedTransfer } else { WaitKind::Assumed };
        Some(GroupWait { gid: to, kind, shard: None, reply: None })
    }

    /// Adds a line about the request that group `gid` keeps sending to group `to`, and returns the
    /// reply to it, if any. Returns `Err` with the cause of the hang if the request always goes to
    /// one server that is not that group's leader.
    fn examine_repeated_request(
        &mut self,
        gid: u64,
        to: u64,
        mut calls: Vec<&Message<'_>>,
    ) -> Result<Option<String>, InvestigationResult> {
        calls.retain(|message| gid_of(message.to) == Some(to));
        let (num, leader) = (
            self.newest_logged_configuration(gid),
            self.latest_leader(&first_server_name(to)).map(|leader| leader.server),
        );
        let answered =
            calls.iter().rfind(|message| Some(message.to) == leader && message.returned.is_some());
        let Some(message) = answered.or(calls.last()) else { return Ok(None) };
        let (request, server, outcome) =
            (self.format_request(message), message.to, self.describe_outcome(message));
        self.add_final_state_evidence(format!(
            "group {gid}, in configuration {num}, keeps sending {request} to {server}; {outcome}"
        ));
        let is_only = calls.len() > 3 && calls.iter().all(|other| other.to == server);
        match leader.filter(|leader| is_only && server != *leader) {
            Some(leader) => {
                self.findings.lines.extend(self.evidence.leader_line(leader));
                let cause = causes::caller_asks_one_server(format!("group {gid}"), server, leader);
                Err(InvestigationResult(Some(cause)))
            }
            None => Ok(self.format_reply(message)),
        }
    }

    /// Returns a cause if the first group in `chain` already has the call's shard, but does not
    /// serve it while it waits for other shards.
    fn diagnose_wait_for_other_shards(&mut self, chain: &[u64]) -> InvestigationResult {
        let (shards, owner) = (&self.evidence.shards, chain[0]);
        let (shard, num) =
            (shards.shard_of_key(self.call.key), self.newest_logged_configuration(owner));
        let step = shards.moves(shard).pop();
        let arrival = step.and_then(|step| self.shard_data_arrivals(owner, shard, step.num).next());
        if let Some(InterGroupMessage { at, from, to, .. }) = arrival {
            self.findings.add_line(*at, format!("shard {shard} goes from {from} to {to}"));
        }
        let is_ready = chain.len() > 1
            && num >= shards.last_owner_change_configuration(shard)
            && step.is_none_or(|step| !self.is_down(step.from) || arrival.is_some())
            && self.awaited_shards(owner, num).iter().all(|(other, ..)| *other != shard);
        InvestigationResult(is_ready.then(|| causes::shard_waits_for_others(owner, shard)))
    }
}
