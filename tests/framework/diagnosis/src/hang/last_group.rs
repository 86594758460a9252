//! Diagnoses a group that others wait for, but that waits for no other group itself.

use trace::{Message, Name, gid_of};

use super::{GroupWait, HangInvestigation, InvestigationResult, WaitKind, first_server_name};
use crate::{
    Line, causes,
    evidence::{shorten_and_quote, snapshot_name},
};

impl HangInvestigation<'_> {
    /// Diagnoses the group at the end of the chain, which waits for no other group.
    pub(super) fn diagnose_last_group(
        &mut self,
        chain: &[u64],
        wait: Option<&GroupWait>,
    ) -> InvestigationResult {
        let (evidence, gid) = (self.evidence, chain[chain.len() - 1]);
        let num = self.newest_logged_configuration(gid);
        let Some(wait) = wait else {
            let needed = evidence
                .shards
                .last_owner_change_configuration(evidence.shards.shard_of_key(self.call.key));
            return if num < needed {
                self.diagnose_outdated_configuration(gid, num, needed)
            } else {
                self.diagnose_owner_not_serving(gid, num)
            };
        };
        let waiter = chain[chain.len() - 2];
        let needed = self.newest_logged_configuration(waiter);
        if num < wait.shard.map_or(needed, |(_, moved)| moved) {
            return self.diagnose_outdated_configuration(gid, num, needed);
        }
        self.add_final_state_evidence(format!(
            "group {gid} is in configuration {num}, and sends no requests to other groups"
        ));
        if wait.kind == WaitKind::UnansweredRequest {
            return InvestigationResult(None);
        }
        let Some((shard, moved)) = wait.shard else {
            let is_refused = wait.reply.is_some() && num > needed;
            return InvestigationResult(
                is_refused.then(|| causes::old_request_refused(gid, waiter)),
            );
        };
        self.diagnose_old_owner(waiter, wait, shard, moved)
    }

    /// Diagnoses the group that `waiter` waits for, which has taken configuration `moved` but does
    /// not hand over the shard.
    fn diagnose_old_owner(
        &mut self,
        waiter: u64,
        wait: &GroupWait,
        shard: u64,
        moved: u64,
    ) -> InvestigationResult {
        let (evidence, gid) = (self.evidence, wait.gid);
        let made = evidence.shards.configuration_first_seen_at(moved).unwrap_or(evidence.end);
        let leader = self.latest_leader(&first_server_name(gid)).map(|leader| leader.server);
        let snapshots: Vec<_> =
            leader.into_iter().flat_map(|leader| evidence.snapshots_of(leader)).collect();
        let data = self.shard_data(waiter, shard, moved);
        let kept = snapshots.iter().rposition(|snapshot| data.is_in(&snapshot.bytes));
        if let Some(lacking) = kept.and_then(|kept| snapshots.get(kept + 1)) {
            let text = format!(
                "{} has saved a {}, its first snapshot without shard {shard}",
                lacking.server,
                snapshot_name(lacking)
            );
            self.findings.add_line(lacking.at, text);
            let restores = evidence.snapshot_restores(lacking.server);
            if let Some(restore) =
                restores.iter().rfind(|restore| restore.is_restart && restore.at > made)
            {
                self.findings.add_line(restore.at, restore.describe());
            }
            return InvestigationResult(Some(causes::shard_deleted_early(gid, shard, waiter)));
        }
        if wait.reply.is_none() {
            self.describe_restore_since_configuration(gid, moved);
            self.describe_restore_since_configuration(waiter, moved);
        }
        let current = self.newest_logged_configuration(waiter);
        InvestigationResult(Some(match wait.reply {
            Some(_) if current > moved => {
                causes::configuration_before_shard(format!("group {waiter}"), current, shard, moved)
            }
            Some(_) => causes::shard_not_handed_over(gid, shard, waiter),
            None => causes::transfer_not_attempted(gid, waiter, moved, shard),
        }))
    }

    /// If configuration `num` moves a shard to or from group `gid`, adds lines about that move and
    /// the last answered request between the two groups. Returns whether there is such a move.
    fn describe_last_transfer(&mut self, gid: u64, num: u64) -> bool {
        let evidence = self.evidence;
        let mut moves =
            evidence.shards.shard_numbers().flat_map(|shard| evidence.shards.moves(shard));
        let Some(step) = moves.find(|step| step.num == num && (step.from == gid || step.to == gid))
        else {
            return false;
        };
        let made = evidence.shards.configuration_first_seen_at(num).unwrap_or(evidence.end);
        self.findings.add_line(
            made,
            format!(
                "configuration {num} moves shards from group {} to group {}",
                step.from, step.to
            ),
        );
        let is_between = |message: &&Message<'_>| {
            let ends = [message.from, message.to].map(gid_of);
            message.returned.is_some()
                && ends.contains(&Some(step.from))
                && ends.contains(&Some(step.to))
        };
        if let Some(last) = evidence.messages_sent_since(made.event).iter().rfind(is_between) {
            let (request, outcome) = (self.format_request(last), self.describe_outcome(last));
            let text = format!(
                "the last answered request between these groups, from {}, is {request}; {outcome}",
                last.from
            );
            self.findings.add_line(evidence.moment_of_event(last.sent), text);
        }
        true
    }

    /// Diagnoses a group that stays in configuration `num` although `needed` exists.
    fn diagnose_outdated_configuration(
        &mut self,
        gid: u64,
        num: u64,
        needed: u64,
    ) -> InvestigationResult {
        let (evidence, next) = (self.evidence, num + 1);
        self.add_final_state_evidence(format!(
            "group {gid} has never taken configuration {next}, but the call needs configuration {needed}"
        ));
        let has_transfers = self.describe_last_transfer(gid, num);
        let mut queries =
            evidence.messages.list.iter().filter(|message| {
                gid_of(message.from) == Some(gid) && self.is_controller(message.to)
            });
        let last = queries.next_back();
        let Some(last) = last.filter(|last| last.sent > self.recently.event) else {
            return self.diagnose_stopped_polling(gid, num, last, has_transfers);
        };
        // The caller's ID and serial number would leave no room for the number that it asks for.
        let says = evidence.trace.events[last.sent].text(Name::Says).unwrap_or_default();
        let is_identity =
            |field: &&str| field.starts_with("client=") || field.starts_with("serial=");
        let fields = Vec::from_iter(says.split(' ').filter(|field| !is_identity(field))).join(" ");
        self.add_final_state_evidence(format!(
            "{} keeps sending {} to the controller",
            last.from,
            shorten_and_quote(&format!("{} {fields}", last.method))
        ));
        if let Some(end) = self.diagnose_stalled_raft(last.to) {
            return end;
        }
        let is_skipped = evidence.shards.newest_received_configuration(gid) > Some(next)
            && !evidence.shards.has_received_configuration(gid, next);
        InvestigationResult(is_skipped.then(|| causes::configuration_skipped(gid, next)))
    }

    /// Diagnoses a group in configuration `num` that no longer queries the controller. `last` is
    /// its last query, and `has_transfers` is true if configuration `num` moves one of its shards.
    fn diagnose_stopped_polling(
        &mut self,
        gid: u64,
        num: u64,
        last: Option<&Message<'_>>,
        has_transfers: bool,
    ) -> InvestigationResult {
        let (evidence, next) = (self.evidence, num + 1);
        let Some(last) = last else {
            return InvestigationResult(Some(causes::polling_stopped(gid, next)));
        };
        let at = evidence.moment_of_event(last.sent);
        self.findings.add_line(
            at,
            format!(
                "{} sends the group's last request to the controller; {}",
                last.from,
                self.describe_outcome(last)
            ),
        );
        if last.returned.or(last.dropped).is_none() {
            self.findings.blocked.extend([last.from, last.to].map(str::to_owned));
            return self.diagnose_stalled_raft(last.to).unwrap_or(InvestigationResult(None));
        }
        self.findings
            .blocked
            .extend(self.latest_leader(last.from).map(|leader| leader.server.to_owned()));
        let leader = evidence.leader_line(last.from);
        self.findings.lines.extend(leader.filter(|line| line.event > at.event));
        if has_transfers {
            self.describe_restore_since_configuration(gid, num);
        }
        InvestigationResult(Some(causes::polling_stopped(gid, next)))
    }

    /// Diagnoses a group that has the shard and its configuration, but does not serve it.
    fn diagnose_owner_not_serving(&mut self, gid: u64, num: u64) -> InvestigationResult {
        let evidence = self.evidence;
        self.add_final_state_evidence(format!(
            "group {gid} is in configuration {num}, and sends no requests to other groups"
        ));
        let served = evidence
            .calls
            .iter()
            .filter(|call| call.answering_server().and_then(gid_of) == Some(gid));
        let last = served
            .filter_map(|call| Some((call.answer_sent_at()?, call.answering_server()?)))
            .max();
        if let Some((at, server)) = last {
            self.findings
                .add_line(at, format!("{server} is the last of its group to serve a call"));
        }
        if let Some(leader) = self.latest_leader(&first_server_name(gid)) {
            let restores = evidence.snapshot_restores(leader.server);
            self.findings
                .lines
                .extend(restores.last().map(|restore| Line::at(restore.at, restore.describe())));
        }
        InvestigationResult(None)
    }

    /// Adds a line if the leader of group `gid` has restored a snapshot that was taken after the
    /// group had logged configuration `num`.
    fn describe_restore_since_configuration(&mut self, gid: u64, num: u64) {
        let (evidence, server) = (self.evidence, first_server_name(gid));
        let logged = evidence.logged_configurations(&server);
        let taken = logged.iter().find(|(logged, _)| *logged == num);
        let Some(((_, entry), leader)) = taken.zip(self.latest_leader(&server)) else { return };
        let restores = evidence.snapshot_restores(leader.server);
        let restore = restores.iter().rfind(|restore| {
            let snapshot = restore.snapshot;
            snapshot.index.map_or(snapshot.at > entry.at, |index| index >= entry.index)
        });
        if let Some(restore) = restore {
            let text = format!("{}, from after configuration {num}", restore.describe());
            self.findings.add_line(restore.at, text);
        }
    }
}
