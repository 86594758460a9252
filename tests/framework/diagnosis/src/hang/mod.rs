//! Diagnoses a call that never returns, by following who waits for whom: the client for a server,
//! a group for another group or the controller, and any of them for Raft.
//!
//! This file follows the client and Raft. In Lab 4B, `groups` then follows the chain of groups, and
//! `last_group` examines the group at its end.

mod groups;
mod last_group;
mod transfers;

use std::collections::{BTreeMap, BTreeSet};

use trace::{Message, Name, format_micros_as_seconds, gid_of};

use super::{
    Diagnosis, Moment,
    calls::{Attempt, Call},
    causes::{self, Cause},
    contents::{LeaderLogState, contains_bytes, contains_string, group_prefix_of},
    evidence::{Evidence, Findings, group_name, server_name, shorten_and_quote},
};

/// A call that has been pending for this many microseconds counts as stuck.
pub(crate) const STUCK_CALL_MICROS_MIN: u64 = 1_000_000;

/// How many stuck calls are examined.
pub(crate) const EXAMINED_CALLS_MAX: usize = 10;

/// The investigation of one stuck call.
struct HangInvestigation<'e> {
    evidence: &'e Evidence<'e>,
    call: &'e Call<'e>,
    /// The moment halfway through the call's wait. Events after this moment are taken to show what
    /// keeps happening while the call is stuck.
    recently: Moment,
    findings: Findings,
}

/// The result of following who waits for whom. It contains the cause of the hang, or `None` if the
/// events do not show the cause.
struct InvestigationResult(Option<Cause>);

/// What shows that one group waits for another.
#[derive(Clone, Copy, PartialEq, Eq)]
enum WaitKind {
    /// Its request has reached the other group, but is never answered.
    UnansweredRequest,
    /// It keeps sending a request, or lacks a shard that the other group must hand over.
    UnfinishedTransfer,
    /// Only that it must hand a shard to the other group, which is in an earlier configuration. In
    /// some designs, a group does not wait for that.
    Assumed,
}

/// How one group waits for another.
struct GroupWait {
    /// The group that it waits for.
    gid: u64,
    kind: WaitKind,
    /// The shard whose data is missing, and the configuration that moves it.
    shard: Option<(u64, u64)>,
    /// The reply that the waiting group keeps getting.
    reply: Option<String>,
}

/// For each key of a shard, the texts with which its value may begin.
#[derive(Default)]
struct ShardData<'e>(BTreeMap<&'e str, Vec<&'e str>>);

impl ShardData<'_> {
    /// Returns whether a payload has the value of one of the keys.
    fn is_in(&self, bytes: &[u8]) -> bool {
        self.0.iter().any(|(key, texts)| {
            contains_string(bytes, key)
                && texts.iter().any(|text| contains_bytes(bytes, text.as_bytes()))
        })
    }
}

impl Evidence<'_> {
    /// Diagnoses one of the calls that have been pending longest. A test may expect some of these
    /// calls to wait, so a call with a known cause is preferred.
    pub(super) fn diagnose_hang(&self) -> Option<Diagnosis> {
        let is_open = |call: &&Call<'_>| {
            !call.has_returned_before(self.end.event)
                && call.at.micros + STUCK_CALL_MICROS_MIN <= self.end.micros
        };
        let mut open: Vec<&Call<'_>> = self.calls.iter().filter(is_open).collect();
        // Calls that have long been silent come last, because the test may have abandoned them.
        open.sort_by_key(|call| {
            let ended = call.attempts.last().and_then(|attempt| attempt.ended);
            ended.is_some_and(|at| at.micros < call.at.micros.midpoint(self.end.micros))
        });
        let mut diagnoses =
            open.into_iter().take(EXAMINED_CALLS_MAX).map(|call| self.diagnose_stuck_call(call));
        let first = diagnoses.next()?;
        let explained =
            first.cause.is_none().then(|| diagnoses.find(|other| other.cause.is_some()));
        Some(explained.flatten().unwrap_or(first))
    }

    /// Diagnoses why this call has not returned.
    fn diagnose_stuck_call(&self, call: &Call<'_>) -> Diagnosis {
        let middle = call.at.micros.midpoint(self.end.micros);
        let event = self.trace.events.partition_point(|event| event.micros() < middle);
        let recently = Moment { event, micros: middle };
        let mut hang =
            HangInvestigation { evidence: self, call, recently, findings: Findings::default() };
        hang.findings
            .add_line(call.at, format!("{} calls {}", call.client, call.format_operation()));
        let InvestigationResult(cause) = hang.investigate_from_client();
        let summary = format!("{}'s {} has not returned", call.client, call.format_operation());
        Diagnosis::new(summary, hang.findings, cause).with_subject_from_call(call)
    }
}

/// Returns the name of a group's first server. Functions that look up a group's log take the name
/// of one of its servers.
fn first_server_name(gid: u64) -> String {
    format!("server-{gid}-0")
}

impl<'e> HangInvestigation<'e> {
    /// Adds a line of evidence that describes the state at the end of the run.
    fn add_final_state_evidence(&mut self, text: String) {
        self.findings.add_line(self.evidence.end, text);
    }

    /// Returns the messages that were sent during the second half of the call's wait.
    fn recent_messages(&self) -> impl DoubleEndedIterator<Item = &'e Message<'e>> + use<'e> {
        self.evidence.messages_sent_since(self.recently.event).iter()
    }

    fn is_controller(&self, server: &str) -> bool {
        self.evidence.has_shards() && server != "nobody" && gid_of(server).is_none()
    }

    /// Returns the leader of the highest term in this server's group.
    fn latest_leader(&self, server: &str) -> Option<LeaderLogState<'e>> {
        self.evidence.contents.log(server)?.leader
    }

    /// Starts the investigation at the client, by examining where its requests go and how they are
    /// answered.
    fn investigate_from_client(&mut self) -> InvestigationResult {
        let (evidence, call) = (self.evidence, self.call);
        let is_pending = |attempt: &&Attempt<'_>| {
            let is_old = |at: Moment| at.micros + STUCK_CALL_MICROS_MIN <= evidence.end.micros;
            attempt.ended.is_none() && attempt.delivered.is_some_and(is_old)
        };
        if let Some(attempt) = call.attempts.last().filter(is_pending) {
            return self.diagnose_stuck_handler(attempt);
        }
        let attempts: Vec<&Attempt<'_>> =
            call.attempts.iter().filter(|attempt| attempt.at > self.recently).collect();
        let mut queries = self
            .recent_messages()
            .filter(|message| message.from == call.client && self.is_controller(message.to));
        let query = queries.next_back();
        let Some(last) = attempts.last() else { return self.diagnose_silent_client(query) };
        let leader = self.latest_leader(last.to).map(|leader| leader.server);
        self.describe_retries(&attempts, leader);
        let shard = evidence.shards.shard_of_key(call.key);
        let owner = evidence.shards.owner(u64::MAX, shard);
        if evidence.has_shards() {
            let num = evidence.shards.last_owner_change_configuration(shard);
            let name = if owner == 0 { "no group".to_owned() } else { format!("group {owner}") };
            let made = evidence.shards.configuration_first_seen_at(num).unwrap_or(evidence.end);
            self.findings.add_line(
                made,
                format!("configuration {num} gives the key's shard {shard} to {name}"),
            );
            if owner == 0 {
                return InvestigationResult(None);
            }
            let is_astray =
                attempts.iter().all(|attempt| gid_of(attempt.to).is_some_and(|gid| gid != owner));
            if is_astray && made < self.recently {
                return match query {
                    Some(query) => {
                        self.diagnose_stalled_raft(query.to).unwrap_or(InvestigationResult(None))
                    }
                    None => InvestigationResult(Some(causes::clerk_keeps_configuration(
                        owner, shard, num,
                    ))),
                };
            }
        }
        // A silent server may be waiting for another group. `follow_waiting_groups` checks that.
        let is_calling = evidence.has_shards() && self.latest_unanswered_request(owner).is_some();
        if let Some(end) = leader
            .filter(|_| !is_calling)
            .and_then(|leader| self.diagnose_silent_service(leader, &attempts))
        {
            return end;
        }
        if let Some(leader) =
            leader.filter(|leader| self.is_asking_only_followers(&attempts, leader))
        {
            // After ErrWrongGroup, the course's own clerk asks the controller and starts over.
            if query.is_some() && attempts.iter().any(|one| one.reply_received_at().is_some()) {
                return self.diagnose_skipping_group(owner);
            }
            self.findings.lines.extend(evidence.leader_line(leader));
            let asked: BTreeSet<_> = attempts.iter().map(|it| server_name(it.to)).collect();
            let asked = Vec::from_iter(asked).join(" and ");
            let cause = causes::caller_asks_one_server("the clerk", asked, server_name(leader));
            return InvestigationResult(Some(cause));
        }
        if evidence.has_shards() {
            return self.follow_waiting_groups(owner);
        }
        self.diagnose_stalled_raft(last.to)
            .or_else(|| self.diagnose_refusing_leader(leader?, &attempts))
            .unwrap_or_else(|| self.diagnose_repeated_commits())
    }

    /// Returns whether the clerk keeps asking followers: it has recently sent several requests to
    /// each server that it has asked at all, and none to the leader.
    fn is_asking_only_followers(&self, attempts: &[&Attempt<'_>], leader: &str) -> bool {
        let is_repeated = |to| attempts.iter().filter(|attempt| attempt.to == to).count() > 3;
        attempts.iter().all(|attempt| attempt.to != leader && is_repeated(attempt.to))
            && !self.evidence.has_undeliverable_request(self.call.client, self.recently.event)
    }

    /// Checks whether a working leader keeps refusing these attempts without logging anything.
    fn diagnose_refusing_leader(
        &mut self,
        leader: &str,
        attempts: &[&Attempt<'_>],
    ) -> Option<InvestigationResult> {
        let (evidence, log) = (self.evidence, self.evidence.contents.log(leader)?);
        let refused =
            || attempts.iter().filter(|one| one.to == leader && one.reply_received_at().is_some());
        let last = refused().next_back().filter(|_| refused().count() > 3)?;
        let is_idle = log.leader?.since < self.recently
            && log.entries.last().is_none_or(|entry| entry.at < self.recently)
            && evidence.entries_of(self.call).is_empty()
            && evidence.has_round_trip(leader, refused().next()?.at.event..evidence.end.event);
        if !is_idle {
            return None;
        }
        let name = server_name(leader);
        self.findings.lines.extend(evidence.leader_line(leader));
        self.findings.blocked.push(leader.to_owned());
        Some(InvestigationResult(Some(causes::leader_refuses_requests(
            name,
            shorten_and_quote(last.reply),
        ))))
    }

    /// Returns a cause only if the group has skipped a configuration.
    fn diagnose_skipping_group(&mut self, gid: u64) -> InvestigationResult {
        let evidence = self.evidence;
        InvestigationResult(evidence.diagnose_skipped_configuration(
            gid,
            evidence.end,
            &mut self.findings,
        ))
    }

    /// Adds a line about the replies to the clerk's recent attempts. It prefers the leader's reply.
    fn describe_retries(&mut self, attempts: &[&Attempt<'_>], leader: Option<&str>) {
        let replied = || attempts.iter().filter(|attempt| attempt.reply_received_at().is_some());
        let reply =
            replied().rfind(|attempt| Some(attempt.to) == leader).or_else(|| replied().next_back());
        self.add_final_state_evidence(match reply {
            Some(reply) => format!(
                "the clerk keeps retrying; {} replies {}",
                server_name(reply.to),
                shorten_and_quote(reply.reply)
            ),
            None => format!(
                "the clerk keeps retrying, and has got no reply since {}",
                format_micros_as_seconds(self.recently.micros)
            ),
        });
    }

    /// Checks whether the leader's Raft still works, while its service neither answers these
    /// attempts nor passes anything to Raft.
    fn diagnose_silent_service(
        &mut self,
        leader: &str,
        attempts: &[&Attempt<'_>],
    ) -> Option<InvestigationResult> {
        let evidence = self.evidence;
        let mut arrived =
            attempts.iter().filter(|attempt| attempt.to == leader && attempt.delivered.is_some());
        let first = arrived.clone().next()?.delivered?;
        let last_entry = evidence.contents.log(leader)?.entries.last();
        let is_silent = first.micros + STUCK_CALL_MICROS_MIN <= evidence.end.micros
            && arrived.all(|attempt| attempt.replied.is_none())
            && last_entry.is_none_or(|entry| entry.at < self.recently)
            && evidence.has_round_trip(leader, first.event..evidence.end.event);
        if !is_silent {
            return None;
        }
        let name = server_name(leader);
        if let Some(entry) = last_entry {
            self.findings.add_line(entry.at, evidence.describe_entry(entry, "its last command"));
        }
        self.add_final_state_evidence(format!(
            "requests keep reaching the leader, {name}, which still exchanges Raft messages"
        ));
        self.findings.blocked.push(leader.to_owned());
        Some(InvestigationResult(Some(causes::service_blocked(name))))
    }

    /// Diagnoses a call whose request has not been sent to a reachable server during the second
    /// half of its wait.
    fn diagnose_silent_client(&mut self, query: Option<&Message<'_>>) -> InvestigationResult {
        if self.evidence.has_undeliverable_request(self.call.client, self.recently.event) {
            self.add_final_state_evidence(
                "the clerk keeps sending requests to servers that are down or cut off".to_owned(),
            );
            let shards = &self.evidence.shards;
            let shard = shards.shard_of_key(self.call.key);
            let num = shards.last_owner_change_configuration(shard);
            let (owner, made) =
                (shards.owner(u64::MAX, shard), shards.configuration_first_seen_at(num));
            let Some(made) = made.filter(|_| owner != 0) else { return InvestigationResult(None) };
            let is_down = self.is_down(owner);
            let state = if is_down { "is down" } else { "is running" };
            self.findings.add_line(
                made,
                format!("shard {shard} is assigned to group {owner}, which {state} at the end"),
            );
            // Blame the clerk only if some group is down. Otherwise the clerk may reach no server
            // because it is cut off itself.
            let is_stale = query.is_none()
                && !is_down
                && made < self.recently
                && self.call.attempts.iter().all(|attempt| gid_of(attempt.to) != Some(owner))
                && self
                    .evidence
                    .trace
                    .servers()
                    .iter()
                    .filter_map(|server| gid_of(server))
                    .any(|gid| self.is_down(gid));
            return InvestigationResult(
                is_stale.then(|| causes::clerk_keeps_configuration(owner, shard, num)),
            );
        }
        if let Some(query) = query {
            self.add_final_state_evidence(format!(
                "the clerk sends requests only to the controller; the last one is {}",
                self.format_request(query)
            ));
            return self.diagnose_stalled_raft(query.to).unwrap_or(InvestigationResult(None));
        }
        let mut sent =
            self.evidence.messages.list.iter().filter(|message| message.from == self.call.client);
        if let Some(last) = sent.next_back() {
            let text = format!(
                "the clerk sends its last request, to {}; {}",
                server_name(last.to),
                self.describe_outcome(last)
            );
            self.findings.add_line(self.evidence.moment_of_event(last.sent), text);
            self.findings.blocked.push(last.to.to_owned());
        }
        self.findings.blocked.push(self.call.client.to_owned());
        InvestigationResult(None)
    }

    /// Formats a message's method and request for a report.
    fn format_request(&self, message: &Message<'_>) -> String {
        let says = self.evidence.trace.events[message.sent].text(Name::Says).unwrap_or_default();
        shorten_and_quote(&format!("{} {says}", message.method))
    }

    /// Formats a message's reply for a report. Returns `None` if no reply reached the sender.
    fn format_reply(&self, message: &Message<'_>) -> Option<String> {
        let event = message.returned.and(message.replied)?;
        Some(shorten_and_quote(
            self.evidence.trace.events[event].text(Name::Says).unwrap_or_default(),
        ))
    }

    /// Returns a phrase that gives a message's reply, or states that there is none.
    fn describe_outcome(&self, message: &Message<'_>) -> String {
        let remark = if message.given_up.is_some() { ", but nobody awaits it" } else { "" };
        self.format_reply(message)
            .map_or("it gets no reply".to_owned(), |reply| format!("the reply is {reply}{remark}"))
    }

    /// Diagnoses a request that has arrived at a server but is never answered.
    fn diagnose_stuck_handler(&mut self, attempt: &Attempt<'_>) -> InvestigationResult {
        let (evidence, server) = (self.evidence, server_name(attempt.to));
        let delivered = attempt.delivered.unwrap_or(attempt.at);
        self.findings
            .add_line(delivered, format!("the request reaches {server}, which never replies"));
        self.findings.blocked.push(attempt.to.to_owned());
        let entries = evidence.entries_of(self.call);
        let Some(entry) =
            entries.iter().find(|entry| entry.at >= delivered && entry.server == attempt.to)
        else {
            if evidence.can_recognize_writes_in_entries() && !self.call.key.is_empty() {
                self.add_final_state_evidence(format!(
                    "{server} has not sent a log entry for this request"
                ));
            }
            let is_calling = |gid: &u64| self.latest_unanswered_request(*gid).is_some();
            return match gid_of(attempt.to).filter(is_calling) {
                Some(gid) => self.follow_waiting_groups(gid),
                None => self.diagnose_stalled_raft(attempt.to).unwrap_or(InvestigationResult(None)),
            };
        };
        self.findings.add_line(entry.at, evidence.describe_entry(entry, "it"));

        let leader = self.latest_leader(attempt.to).filter(|leader| leader.term > entry.term);
        self.findings.lines.extend(leader.and_then(|leader| evidence.leader_line(leader.server)));
        if entry.committed.is_none() {
            let Some(_) = leader else {
                return self.diagnose_stalled_raft(attempt.to).unwrap_or(InvestigationResult(None));
            };
            if self.call.version.is_none() {
                return InvestigationResult(Some(causes::handler_waits_for_lost_entry(
                    server,
                    entry.index,
                )));
            }
            // With versioned puts, `submit` may wait for as long as its server is cut off.
            let heard = evidence.answer_to_newer_leader(attempt.to, entry.term);
            let cause = heard.is_some().then(|| causes::submit_outlives_term(server));
            self.findings.lines.extend(heard);
            return InvestigationResult(cause);
        }
        if let Some(gid) =
            gid_of(attempt.to).filter(|gid| self.latest_unanswered_request(*gid).is_some())
        {
            return self.follow_waiting_groups(gid);
        }
        // A former leader may be cut off, and never learn that its entry is committed.
        if leader.is_some()
            && !evidence.messages_sent_since(self.recently.event).iter().any(|message| {
                [message.from, message.to].contains(&attempt.to) && message.returned.is_some()
            })
        {
            return InvestigationResult(None);
        }
        InvestigationResult(Some(causes::result_not_delivered(server)))
    }

    /// Diagnoses a call that does not return although its request is committed repeatedly.
    fn diagnose_repeated_commits(&mut self) -> InvestigationResult {
        let mut entries = self.evidence.entries_of(self.call);
        entries.retain(|entry| entry.committed.is_some());
        let ([first, .., last], false) = (&entries[..], self.call.key.is_empty()) else {
            return InvestigationResult(None);
        };
        for entry in [first, last] {
            self.findings.add_line(entry.at, self.evidence.describe_entry(entry, "it"));
        }
        self.findings.blocked.push(last.server.to_owned());
        InvestigationResult(
            (last.at > self.recently).then(|| causes::committed_call_retried(entries.len())),
        )
    }

    /// Checks whether the Raft of this server's group has stopped committing.
    fn diagnose_stalled_raft(&mut self, server: &str) -> Option<InvestigationResult> {
        let (group, log) = (group_name(server), self.evidence.contents.log(server)?);
        let leader = log.leader?;
        let (name, LeaderLogState { term, commit, last_index, last_term, .. }) =
            (server_name(leader.server), leader);
        let sent = self.recent_messages().filter(|message| message.from == leader.server);
        let answering = sent.filter(|message| {
            group_prefix_of(message.to) == group_prefix_of(server) && message.returned.is_some()
        });
        let answering: BTreeSet<&str> = answering.map(|message| message.to).collect();
        let servers = self.evidence.trace.servers();
        let size = servers
            .iter()
            .filter(|other| group_prefix_of(other) == group_prefix_of(server))
            .count();
        if 2 * (answering.len() + 1) <= size {
            self.add_final_state_evidence(format!(
                "{group} cannot commit: its last leader, {name}, gets replies from {} of {} other servers",
                answering.len(),
                size - 1
            ));
            return Some(InvestigationResult(None));
        }
        let is_stuck = commit < last_index
            && log.committed_entries().all(|entry| entry.committed < Some(self.recently));
        if !is_stuck || leader.since > self.recently {
            return None;
        }
        self.findings.lines.extend(self.evidence.leader_line(server));
        self.add_final_state_evidence(format!("the log of {name} ends with entry {last_index} of term {last_term}, and it has committed up to {commit}"));
        Some(InvestigationResult(
            (last_term < term && self.call.version.is_none())
                .then(|| causes::old_term_entries_uncommitted(group)),
        ))
    }
}
