//! Diagnoses a clerk or a controller of Lab 5 that does not return, and Puts that are too slow.

use std::cmp::Reverse;

use trace::{EventKind, Name, gid_of};

use crate::{
    Diagnosis, Moment,
    calls::{Attempt, Call},
    causes::{self, Cause},
    evidence::{Evidence, Findings, shorten_and_quote},
    hang::{EXAMINED_CALLS_MAX, STUCK_CALL_MICROS_MIN},
    old_traces,
};

/// The average time that the speed tests allow for a Put.
const PUT_MICROS_MAX: u64 = 33_333;

impl Evidence<'_> {
    /// Diagnoses a pending call, preferably one with a known cause. It ignores the controllers that
    /// the test has cut off, because they are expected to wait.
    pub(super) fn diagnose_sharded_hang(&self) -> Option<Diagnosis> {
        let is_stuck = |call: &&Call<'_>| {
            call.answer.is_none()
                && call.at.micros + STUCK_CALL_MICROS_MIN <= self.end.micros
                && !self.is_cut_off(call.client)
        };
        let mut open: Vec<&Call<'_>> = self.calls.iter().filter(is_stuck).collect();
        // Clerks wait for a controller's change, but never the other way round.
        open.sort_by_key(|call| (!call.is_change(), Reverse(call.at)));
        let diagnoses = open.into_iter().take(EXAMINED_CALLS_MAX).map(|call| {
            let mut findings = Findings::default();
            findings
                .add_line(call.at, format!("{} calls {}", call.client, call.format_operation()));
            let cause = self.diagnose_retries(call, &mut findings);
            let summary = format!("{}'s {} has not returned", call.client, call.format_operation());
            Diagnosis::new(summary, findings, cause).with_subject_from_call(call)
        });
        diagnoses.min_by_key(|diagnosis| diagnosis.cause.is_none())
    }

    /// Returns whether the test has cut this client off, and not connected it again.
    fn is_cut_off(&self, client: &str) -> bool {
        let scenes = self.trace.events.iter().rev().filter(|event| event.topic() == "TEST");
        let mut states = scenes.filter_map(|event| match event.kind() {
            EventKind::Scene { text } => match event.fields.get("is_connected") {
                Some(flag) => Some((event.text(Name::Client)?, flag.as_bool()?)),
                None => old_traces::connection(text),
            },
            _ => None,
        });
        states.find(|(name, _)| *name == client).is_some_and(|(_, is_connected)| !is_connected)
    }

    /// Returns since when all servers of a group have been down.
    fn down_since(&self, gid: u64) -> Option<Moment> {
        let servers = self.trace.servers().into_iter().filter(|server| gid_of(server) == Some(gid));
        let crash = |server: String| {
            self.last_crash_event(&server)
                .filter(|(_, kind)| *kind != EventKind::Starts)
                .map(|(at, _)| at)
        };
        servers.map(crash).collect::<Option<Vec<_>>>()?.into_iter().max()
    }

    /// Examines where a call's requests have gone in the second half of its wait.
    fn diagnose_retries(&self, call: &Call<'_>, findings: &mut Findings) -> Option<Cause> {
        let middle = call.at.micros.midpoint(self.end.micros);
        let recent: Vec<&Attempt<'_>> =
            call.group_requests().filter(|one| one.at.micros > middle).collect();
        let event = self.trace.events.partition_point(|event| event.micros() <= middle);
        let is_querying = self
            .messages_sent_since(event)
            .iter()
            .any(|message| message.from == call.client && gid_of(message.to) == Some(0));
        let Some(last) = recent.last() else {
            findings.blocked.push(call.client.to_owned());
            let last = call.attempts.last()?;
            let outcome = match last.reply_received_at() {
                Some(_) => format!("the reply is {}", shorten_and_quote(last.reply)),
                None => "it is not answered".to_owned(),
            };
            findings.add_line(last.at, format!("its last request goes to {}; {outcome}", last.to));
            findings.blocked.push(last.to.to_owned());
            return None;
        };
        let (gid, who) = (gid_of(last.to)?, if call.is_change() { "controller" } else { "clerk" });
        let leader =
            self.contents.log(last.to).and_then(|log| log.leader).map(|leader| leader.server);
        let answered =
            recent.iter().rfind(|one| Some(one.to) == leader && one.reply_received_at().is_some());
        // The leader is unknown if the solution's Raft messages are not recognised.
        let any_answered = || recent.iter().rfind(|one| one.reply_received_at().is_some());
        let reply = answered
            .or_else(any_answered)
            .map_or(recent[0].describe_missing_reply().to_owned(), |one| {
                format!("{} replies {}", one.to, shorten_and_quote(one.reply))
            });
        findings.add_line(self.end, format!("the {who} keeps asking group {gid}; {reply}"));
        findings.blocked.extend(leader.filter(|_| answered.is_none()).map(str::to_owned));
        let down = self.down_since(gid);
        findings
            .lines
            .extend(down.map(|at| crate::Line::at(at, format!("group {gid} is shut down"))));
        if recent.iter().any(|one| gid_of(one.to) != Some(gid)) {
            return None;
        }
        if self.is_outdated_target(call, gid, middle, findings) {
            let verb = if is_querying { "keeps reading" } else { "no longer reads" };
            findings.add_line(self.end, format!("the {who} {verb} the configuration"));
            let shard = self.shards.shard_of_key(call.key);
            let (owner, num) = (
                self.shards.owner(u64::MAX, shard),
                self.shards.last_owner_change_configuration(shard),
            );
            return Some(if call.is_change() {
                causes::controller_ignores_completion(gid)
            } else {
                causes::clerk_keeps_configuration(owner, shard, num)
            });
        }
        if down.is_none()
            && recent.len() > 3
            && recent.iter().all(|one| one.to == last.to)
            && leader? != last.to
            && (!is_querying || last.reply.is_empty())
            && !self.has_undeliverable_request(call.client, event)
        {
            findings.lines.extend(self.leader_line(last.to));
            return Some(causes::caller_asks_one_server(format!("the {who}"), last.to, leader?));
        }
        let refusal = answered.filter(|one| !call.is_change() && !self.has_value(one, call.key))?;
        self.diagnose_refused_shard(call, refusal.to, findings)
    }

    /// Returns whether an attempt's reply shows a value that was written to `key`. Such a reply is
    /// not a refusal.
    fn has_value(&self, attempt: &Attempt<'_>, key: &str) -> bool {
        let mut writes = self.calls.iter().filter(|call| call.key == key && !call.value.is_empty());
        writes.any(|write| attempt.reply.contains(&format!("\"{}\"", write.value)))
    }

    /// Returns whether a configuration that was current before the time `since` has made the call's
    /// requests to group `gid` pointless.
    fn is_outdated_target(
        &self,
        call: &Call<'_>,
        gid: u64,
        since: u64,
        findings: &mut Findings,
    ) -> bool {
        let mut known = self.shards.configurations().filter_map(|(num, owners)| {
            Some((num, owners, self.shards.configuration_first_seen_at(num)?))
        });
        if call.is_change() {
            let own = call.proposal().map(|(num, _)| num);
            let has_left = |num, owners: &[u64], at| {
                !owners.contains(&gid)
                    && at > call.at
                    && self
                        .shards
                        .configurations()
                        .any(|(earlier, owners)| earlier < num && owners.contains(&gid))
            };
            let newer = known.find(|&(num, owners, at)| {
                own.map_or_else(|| has_left(num, owners, at), |own| num >= own)
            });
            let Some((num, _, at)) = newer.filter(|(.., at)| at.micros < since) else {
                return false;
            };
            findings.add_line(at, format!("a query shows that configuration {num} is current"));
            // The controller may have published its configuration itself, before the move.
            return self.calls.iter().any(|other| {
                other.is_change() && other.at != call.at && other.returned_at() > Some(call.at)
            });
        }
        let shard = self.shards.shard_of_key(call.key);
        let (num, owner) = (
            self.shards.last_owner_change_configuration(shard),
            self.shards.owner(u64::MAX, shard),
        );
        let Some(at) = self.shards.configuration_first_seen_at(num) else { return false };
        findings.add_line(
            at,
            format!("configuration {num} gives the key's shard {shard} to group {owner}"),
        );
        // The trace shows a configuration only when the test queries it.
        let newest = known.last().map(|(num, ..)| num);
        let mut proposals = self.calls.iter().filter_map(Call::proposal);
        let may_own = proposals
            .any(|(num, owners)| Some(num) > newest && owners.get(shard as usize) == Some(&gid));
        owner != gid && !may_own && at.micros < since
    }

    /// Diagnoses a leader that keeps refusing a shard of its own group.
    fn diagnose_refused_shard(
        &self,
        call: &Call<'_>,
        leader: &str,
        findings: &mut Findings,
    ) -> Option<Cause> {
        let (gid, shard) = (gid_of(leader)?, self.shards.shard_of_key(call.key));
        let mut copies = self.copies_of(call.key, self.end);
        self.describe_copies(call.key, &copies, findings);
        copies.retain(|copy| copy.gid == gid);
        if let Some(change) =
            self.calls.iter().rfind(|call| call.is_change()).filter(|call| call.answer.is_none())
        {
            findings.add_line(
                change.at,
                format!("{} calls {}, which does not return", change.client, change.op),
            );
            return None;
        }
        let restores = self.snapshot_restores(leader);
        if let Some(restore) =
            restores.last().filter(|restore| copies.iter().all(|copy| copy.at < restore.at))
        {
            findings.add_line(restore.at, restore.describe());
            return None;
        }
        let is_served_after = |at: Moment| {
            self.calls.iter().any(|other| {
                other.at > at
                    && other.version.is_some()
                    && self.shards.shard_of_key(other.key) == shard
                    && other.answering_server().and_then(gid_of) == Some(gid)
            })
        };
        let has_key =
            self.calls.iter().any(|other| other.key == call.key && other.resulting_version() > 0);
        let start = self.last_crash_event(leader).filter(|(_, kind)| *kind == EventKind::Starts);
        if let Some((start, _)) = start
            && self.shards.owner(u64::MAX, shard) == gid
            && self.shards.moves(shard).is_empty()
            && copies.is_empty()
            && is_served_after(self.moment_of_event(0))
            && !is_served_after(start)
        {
            findings.add_line(start, format!("{leader} restarts without a snapshot"));
            return Some(causes::first_shards_lost_in_restart(gid, shard));
        }
        match copies.last() {
            None if self.calls.iter().all(|call| !call.is_change() && call.outcome().is_none()) => {
                Some(causes::first_group_serves_nothing(gid))
            }
            None => (has_key
                && !is_served_after(self.moment_of_event(0))
                && self.can_recognize_copies())
            .then(|| causes::published_before_install(shard, gid)),
            Some(last) if last.is_committed && !is_served_after(last.at) => {
                Some(causes::installed_shard_not_served(gid, shard))
            }
            Some(_) => None,
        }
    }

    /// Returns whether completed Puts have taken most of the run's time, although no message was
    /// lost. A test with very slow Puts reaches the time limit before it can check their speed.
    pub(super) fn is_time_spent_on_puts(&self) -> bool {
        let puts = self.calls.iter().filter(|call| call.is_write());
        let since = puts.clone().next().map_or(0, |first| first.at.event);
        let total: u64 =
            puts.filter_map(|put| Some(put.returned_at()?.micros - put.at.micros)).sum();
        2 * total > self.end.micros
            && self.messages_sent_since(since).iter().all(|message| message.dropped.is_none())
    }

    /// Says where the time goes if the Puts of a speed test take too long.
    pub(super) fn diagnose_slow_puts(&self) -> Option<Diagnosis> {
        let duration = |call: &Call<'_>| Some(call.returned_at()?.micros - call.at.micros);
        let mut puts: Vec<_> = self.calls.iter().filter(|call| call.is_write()).collect();
        puts.sort_by_key(|put| duration(put));
        let put = puts.get(puts.len() / 2)?;
        let total = duration(put).filter(|total| *total > PUT_MICROS_MAX)?;
        let (attempt, entry) = (put.last_reply()?, self.entries_of(put).pop()?);
        let steps = [
            (attempt.delivered?, "its request reaches the leader", causes::slow_clerk()),
            (entry.at, "the leader sends the log entry", causes::slow_replication()),
            (attempt.replied?, "the leader replies", causes::slow_commit()),
            (put.returned_at()?, "the call returns", causes::slow_clerk()),
        ];
        let (mut findings, mut previous, mut cause) = (Findings::default(), put.at, None);
        findings.add_line(put.at, format!("{} calls {}", put.client, put.format_operation()));
        for (at, event, cause_if_slow) in steps {
            findings.add_line(at, event.to_owned());
            if at.micros.saturating_sub(previous.micros) > total / 2 {
                cause = Some(cause_if_slow);
            }
            previous = at;
        }
        Some(Diagnosis::new(format!("the median Put takes {} ms", total / 1000), findings, cause))
    }
}
