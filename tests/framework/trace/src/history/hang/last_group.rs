//! Diagnoses a group that others wait for, but that waits for no other group itself.

use super::{End, Hang, Wait, member};
use crate::{
    Message, gid_of,
    history::{Line, evidence::snapshot_name},
};

impl Hang<'_> {
    /// Diagnoses the group at the end of the chain, which waits for no other group.
    pub(super) fn follow_last_group(&mut self, chain: &[u64], wait: Option<&Wait>) -> End {
        let (evidence, gid) = (self.evidence, chain[chain.len() - 1]);
        let num = self.configuration(gid);
        let Some(wait) = wait else {
            let needed = evidence.shards.owned_since(evidence.shards.of_key(self.call.key));
            return if num < needed {
                self.follow_polling(gid, num, needed)
            } else {
                self.follow_owner(gid, num)
            };
        };
        let waiter = chain[chain.len() - 2];
        let needed = self.configuration(waiter);
        if num < wait.shard.map_or(needed, |(_, moved)| moved) {
            return self.follow_polling(gid, num, needed);
        }
        self.state(format!(
            "group {gid} is in configuration {num}, and sends no requests to other groups"
        ));
        if wait.is_blocked {
            return End(None);
        }
        let Some((shard, moved)) = wait.shard else {
            return End(wait.reply.as_ref().filter(|_| num > needed).map(|reply| format!(
                "group {waiter} repeats a request of configuration {needed} for ever, and group {gid}, which is \
                 already in configuration {num}, replies {reply}. A request from an older configuration must \
                 get a reply that lets the sender finish."
            )));
        };
        self.follow_old_owner(waiter, wait, shard, moved)
    }

    /// Diagnoses the group that `waiter` waits for, which has taken configuration `moved` but does
    /// not hand over the shard.
    fn follow_old_owner(&mut self, waiter: u64, wait: &Wait, shard: u64, moved: u64) -> End {
        let (evidence, gid) = (self.evidence, wait.gid);
        let made = evidence.shards.made(moved).unwrap_or(evidence.end);
        let leader = self.leader(&member(gid)).map(|leader| leader.server);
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
            self.findings.add(lacking.at, text);
            let restores = evidence.restores(lacking.server);
            if let Some(restore) =
                restores.iter().rfind(|restore| restore.is_restart && restore.at > made)
            {
                self.findings.add(restore.at, restore.describe());
            }
            return End(Some(format!(
                "group {gid} no longer stores shard {shard}, which group {waiter} has never received. A group must \
                 keep a shard, also in its snapshots, until the new owner has committed it."
            )));
        }
        if wait.reply.is_none() {
            let mut groups = [gid, waiter].into_iter();
            if let Some(cause) = groups.find_map(|gid| self.idle_since_restore(gid, moved)) {
                return End(Some(cause));
            }
            if evidence.shards.all().all(|shard| evidence.shards.owner(moved, shard) != gid) {
                return End(Some(format!(
                    "configuration {moved} takes all shards from group {gid}, but neither group tries to move \
                     shard {shard} to group {waiter}. A group that has left is listed only in the previous \
                     configuration, and must still hand over its shards."
                )));
            }
        }
        End(Some(match &wait.reply {
            Some(reply) => format!(
                "group {waiter} still lacks shard {shard} and keeps asking, but group {gid} replies {reply}. The old \
                 owner must keep a shard and hand it over, even when it is in a later configuration."
            ),
            None => format!(
                "both groups have taken configuration {moved}, but neither tries to move shard {shard} from group \
                 {gid} to group {waiter}. The old owner must keep the shard, and the transfer must be retried until \
                 it is done, also after a restart or by a new leader."
            ),
        }))
    }

    /// If configuration `num` moves a shard to or from group `gid`, adds lines about that move and
    /// the last answered request between the two groups. Returns whether there is such a move.
    fn describe_last_transfer(&mut self, gid: u64, num: u64) -> bool {
        let evidence = self.evidence;
        let mut moves = evidence.shards.all().flat_map(|shard| evidence.shards.moves(shard));
        let Some(step) = moves.find(|step| step.num == num && (step.from == gid || step.to == gid))
        else {
            return false;
        };
        let made = evidence.shards.made(num).unwrap_or(evidence.end);
        self.findings.add(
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
        if let Some(last) = evidence.sent_since(made.event).iter().rfind(is_between) {
            let (request, outcome) = (self.request(last), self.outcome(last));
            let text = format!(
                "the last answered request between these groups, from {}, is {request}; {outcome}",
                last.from
            );
            self.findings.add(evidence.moment(last.sent), text);
        }
        true
    }

    /// Diagnoses a group that stays in configuration `num` although `needed` exists.
    fn follow_polling(&mut self, gid: u64, num: u64, needed: u64) -> End {
        let (evidence, next) = (self.evidence, num + 1);
        self.state(format!(
            "group {gid} has never taken configuration {next}, but the call needs configuration {needed}"
        ));
        let has_transfers = self.describe_last_transfer(gid, num);
        let mut queries =
            evidence.messages.list.iter().filter(|message| {
                gid_of(message.from) == Some(gid) && self.is_controller(message.to)
            });
        let last = queries.next_back();
        let Some(last) = last.filter(|last| last.sent > self.recently.event) else {
            return self.follow_stopped_polling(gid, num, last, has_transfers);
        };
        self.state(format!("{} keeps sending {} to the controller", last.from, self.request(last)));
        if let Some(end) = self.follow_raft(last.to) {
            return end;
        }
        let Some(heard) = evidence.shards.newest_heard(gid).filter(|heard| *heard >= next) else {
            return End(None);
        };
        End(Some(if evidence.shards.has_heard(gid, next) {
            format!(
                "group {gid} has received configuration {next}, but never commits it in its log."
            )
        } else {
            format!(
                "group {gid} needs configuration {next}, but has received only later ones, up to {heard}. A \
                 group must query and apply the configurations one at a time, in order."
            )
        }))
    }

    /// Diagnoses a group in configuration `num` that no longer queries the controller. `last` is its
    /// last query, and `has_transfers` is true if configuration `num` moves one of its shards.
    fn follow_stopped_polling(
        &mut self,
        gid: u64,
        num: u64,
        last: Option<&Message<'_>>,
        has_transfers: bool,
    ) -> End {
        let (evidence, next) = (self.evidence, num + 1);
        let Some(last) = last else {
            return End(Some(format!(
                "group {gid} has never taken configuration {next}: none of its requests has reached the \
                 controller. The polling task must keep running on every server, because any may become the leader."
            )));
        };
        let at = evidence.moment(last.sent);
        self.findings.add(
            at,
            format!(
                "{} sends the group's last request to the controller; {}",
                last.from,
                self.outcome(last)
            ),
        );
        if last.returned.or(last.dropped).is_none() {
            self.findings.blocked.extend([last.from, last.to].map(str::to_owned));
            return self.follow_raft(last.to).unwrap_or(End(None));
        }
        self.findings.blocked.extend(self.leader(last.from).map(|leader| leader.server.to_owned()));
        if let Some(leader) = self.leader(last.from).filter(|leader| leader.since > at) {
            self.findings.add(
                leader.since,
                format!("{} is the leader of term {}", leader.server, leader.term),
            );
        }
        if let Some(cause) = has_transfers.then(|| self.idle_since_restore(gid, num)).flatten() {
            return End(Some(cause));
        }
        let rule = if has_transfers {
            format!(
                "It must notice when the transfers of configuration {num} are done, and then poll again."
            )
        } else {
            "The polling task must keep running on every server, because any may become the leader."
                .to_owned()
        };
        End(Some(format!(
            "group {gid} has stopped asking the controller for configuration {next}, and calls no other group \
             either. {rule}"
        )))
    }

    /// Diagnoses a group that has the shard and its configuration, but does not serve it.
    fn follow_owner(&mut self, gid: u64, num: u64) -> End {
        let evidence = self.evidence;
        self.state(format!(
            "group {gid} is in configuration {num}, and sends no requests to other groups"
        ));
        let served =
            evidence.calls.iter().filter(|call| call.answered_by().and_then(gid_of) == Some(gid));
        let last = served.filter_map(|call| Some((call.answered_at()?, call.answered_by()?))).max();
        if let Some((at, server)) = last {
            self.findings.add(at, format!("{server} is the last of its group to serve a call"));
        }
        if let Some(leader) = self.leader(&member(gid)) {
            let restores = evidence.restores(leader.server);
            self.findings
                .lines
                .extend(restores.last().map(|restore| Line::at(restore.at, restore.describe())));
        }
        End(None)
    }

    /// Returns a cause if the leader of group `gid` has restored a snapshot that was taken in
    /// configuration `num`, and the group has sent no request to another group since then.
    fn idle_since_restore(&mut self, gid: u64, num: u64) -> Option<String> {
        let evidence = self.evidence;
        let logged = evidence.logged_configurations(&member(gid));
        let (_, entry) = logged.iter().find(|(logged, _)| *logged == num)?;
        let restores = evidence.restores(self.leader(&member(gid))?.server);
        let restore = restores.iter().rfind(|restore| {
            let snapshot = restore.snapshot;
            snapshot.index.map_or(snapshot.at > entry.at, |index| index >= entry.index)
        })?;
        if evidence.sent_since(restore.at.event).iter().any(|message| Self::leaves(gid, message)) {
            return None;
        }
        self.findings
            .add(restore.at, format!("{}, taken after configuration {num}", restore.describe()));
        Some(format!(
            "group {gid} has called no other group since its leader restored a snapshot, although configuration \
             {num} is not finished. A snapshot must contain the transfers that are in progress, and a server must \
             resume them after restoring it."
        ))
    }
}
