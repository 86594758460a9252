//! Diagnoses a call that never returns, by following who waits for whom: the client for a server,
//! a group for another group or the controller, and any of them for Raft.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Diagnosis, Line, Moment,
    calls::{Attempt, Call},
    contents::{Leader, Transfer, contains, contains_string, group_of},
    evidence::{Evidence, Findings, group_name, server_name, shown, snapshot_name},
    shards::Move,
};
use crate::{Message, Name, What, gid_of, seconds};

/// A call that has been pending for this many microseconds counts as stuck.
const STUCK_AFTER: u64 = 1_000_000;

/// How many stuck calls are examined.
const CALLS_MAX: usize = 10;

/// The investigation of one stuck call.
struct Hang<'e> {
    evidence: &'e Evidence<'e>,
    call: &'e Call<'e>,
    /// The moment halfway through the call's wait. Events after this moment are taken to show what
    /// keeps happening while the call is stuck.
    recently: Moment,
    findings: Findings,
}

/// The result of following who waits for whom. It contains the cause of the hang, or `None` if the
/// events do not show the cause.
struct End(Option<String>);

/// How one group waits for another.
struct Wait {
    gid: u64,
    /// Whether a request from the waiting group has reached group `gid`, but is never answered.
    is_blocked: bool,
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
            contains_string(bytes, key) && texts.iter().any(|text| contains(bytes, text.as_bytes()))
        })
    }
}

impl Evidence<'_> {
    /// Diagnoses one of the calls that have been pending longest. A test may expect some of these
    /// calls to wait, so a call with a known cause is preferred.
    pub(super) fn hang(&self) -> Option<Diagnosis> {
        let is_open = |call: &&Call<'_>| {
            !call.has_ended(self.end.event) && call.at.micros + STUCK_AFTER <= self.end.micros
        };
        let mut diagnoses =
            self.calls.iter().filter(is_open).take(CALLS_MAX).map(|call| self.hang_of(call));
        let first = diagnoses.next()?;
        let explained =
            first.cause.is_none().then(|| diagnoses.find(|other| other.cause.is_some()));
        Some(explained.flatten().unwrap_or(first))
    }

    /// Diagnoses why this call has not returned.
    fn hang_of(&self, call: &Call<'_>) -> Diagnosis {
        let middle = call.at.micros.midpoint(self.end.micros);
        let event = self.trace.events.partition_point(|event| event.micros() < middle);
        let recently = Moment { event, micros: middle };
        let mut hang = Hang { evidence: self, call, recently, findings: Findings::default() };
        hang.findings.add(call.at, format!("{} calls {}", call.client, call.operation()));
        let End(cause) = hang.follow_client();
        let summary = format!("{}'s {} has not returned", call.client, call.operation());
        Diagnosis::new(summary, hang.findings, cause).about(call)
    }
}

/// Returns the name of a group's first server. Functions that look up a group's log take the name
/// of one of its servers.
fn member(gid: u64) -> String {
    format!("server-{gid}-0")
}

impl<'e> Hang<'e> {
    /// Adds a line of evidence that describes the state at the end of the run.
    fn state(&mut self, text: String) {
        self.findings.add(self.evidence.end, text);
    }

    /// Returns the messages that were sent during the second half of the call's wait.
    fn recent(&self) -> impl DoubleEndedIterator<Item = &'e Message<'e>> + use<'e> {
        self.evidence.sent_since(self.recently.event).iter()
    }

    fn is_controller(&self, server: &str) -> bool {
        self.evidence.has_shards() && server != "nobody" && gid_of(server).is_none()
    }

    /// Returns the leader of the highest term in this server's group.
    fn leader(&self, server: &str) -> Option<Leader<'e>> {
        self.evidence.contents.log(server)?.leader
    }

    /// Starts the investigation at the client, by examining where its requests go and how they are
    /// answered.
    fn follow_client(&mut self) -> End {
        let (evidence, call) = (self.evidence, self.call);
        let is_pending = |attempt: &&Attempt<'_>| {
            let is_old = |at: Moment| at.micros + STUCK_AFTER <= evidence.end.micros;
            attempt.ended.is_none() && attempt.delivered.is_some_and(is_old)
        };
        if let Some(attempt) = call.attempts.last().filter(is_pending) {
            return self.follow_handler(attempt);
        }
        let attempts: Vec<&Attempt<'_>> =
            call.attempts.iter().filter(|attempt| attempt.at > self.recently).collect();
        let mut queries = self
            .recent()
            .filter(|message| message.from == call.client && self.is_controller(message.to));
        let query = queries.next_back();
        let Some(last) = attempts.last() else { return self.follow_silent_client(query) };
        let group = group_name(last.to);
        let leader = self.leader(last.to).map(|leader| leader.server);
        let replied = || attempts.iter().filter(|attempt| attempt.returned().is_some());
        let reply =
            replied().rfind(|attempt| Some(attempt.to) == leader).or_else(|| replied().next_back());
        self.state(match reply {
            Some(reply) => format!(
                "the clerk keeps retrying; {} replies {}",
                server_name(reply.to),
                shown(reply.reply)
            ),
            None => format!(
                "the clerk keeps retrying, and has got no reply since {}",
                seconds(self.recently.micros)
            ),
        });
        let shard = evidence.shards.of_key(call.key);
        let owner = evidence.shards.owner(u64::MAX, shard);
        if evidence.has_shards() {
            let num = evidence.shards.owned_since(shard);
            let name = if owner == 0 { "no group".to_owned() } else { format!("group {owner}") };
            let made = evidence.shards.made(num).unwrap_or(evidence.end);
            self.findings
                .add(made, format!("configuration {num} gives the key's shard {shard} to {name}"));
            if owner == 0 {
                return End(None);
            }
            let is_astray =
                attempts.iter().all(|attempt| gid_of(attempt.to).is_some_and(|gid| gid != owner));
            if is_astray && made < self.recently {
                return match query {
                    Some(query) => self.follow_raft(query.to).unwrap_or(End(None)),
                    None => End(Some(format!(
                        "the clerk keeps asking {group}, which does not own shard {shard}, and does not ask the \
                         controller. It must query the newest configuration after a rejection, and when no \
                         server replies."
                    ))),
                };
            }
        }
        // Between groups, a silent server may be waiting for another one. `follow_groups` finds that.
        let is_calling = evidence.has_shards() && self.unanswered(owner).is_some();
        if let Some(end) =
            leader.filter(|_| !is_calling).and_then(|leader| self.silent_service(leader, &attempts))
        {
            return end;
        }
        let asked: BTreeSet<&str> = attempts.iter().map(|attempt| attempt.to).collect();
        if let Some(leader) = leader.filter(|leader| {
            asked.len() == 1 && attempts.len() > 3 && last.to != "nobody" && last.to != *leader
        }) {
            return End(Some(format!(
                "the clerk asks only {}, but the leader is {}. After a failure it must try the next server.",
                server_name(last.to),
                server_name(leader)
            )));
        }
        if evidence.has_shards() {
            return self.follow_groups(owner);
        }
        self.follow_raft("0").unwrap_or_else(|| self.follow_commits())
    }

    /// Checks whether the leader's Raft still works, while its service neither answers these
    /// attempts nor passes anything to Raft.
    fn silent_service(&mut self, leader: &str, attempts: &[&Attempt<'_>]) -> Option<End> {
        let evidence = self.evidence;
        let mut arrived =
            attempts.iter().filter(|attempt| attempt.to == leader && attempt.delivered.is_some());
        let first = arrived.clone().next()?.delivered?;
        let last_entry = evidence.contents.log(leader)?.entries.last();
        let is_silent = first.micros + STUCK_AFTER <= evidence.end.micros
            && arrived.all(|attempt| attempt.replied.is_none())
            && last_entry.is_none_or(|entry| entry.at < self.recently)
            && evidence.has_round_trip(leader, first.event..evidence.end.event);
        if !is_silent {
            return None;
        }
        let name = server_name(leader);
        if let Some(entry) = last_entry {
            self.findings.add(entry.at, evidence.describe_entry(entry, "its last command"));
        }
        self.state(format!(
            "requests keep reaching the leader, {name}, which still exchanges Raft messages"
        ));
        self.findings.blocked.push(leader.to_owned());
        Some(End(Some(format!(
            "the service on {name} is blocked: it neither replies to requests nor adds them to the log. Its \
             handlers wait for a lock that is never released, or for a task that has stopped or waits itself."
        ))))
    }

    /// Diagnoses a call whose request has not been sent to a reachable server during the second
    /// half of its wait.
    fn follow_silent_client(&mut self, query: Option<&Message<'_>>) -> End {
        if self.recent().any(|message| message.from == self.call.client && message.to == "nobody") {
            self.state(
                "the clerk keeps sending requests to servers that are down or cut off".to_owned(),
            );
            let shards = &self.evidence.shards;
            let shard = shards.of_key(self.call.key);
            let (owner, made) =
                (shards.owner(u64::MAX, shard), shards.made(shards.owned_since(shard)));
            let Some(made) = made.filter(|_| owner != 0) else { return End(None) };
            let is_down = self.is_down(owner);
            let state = if is_down { "is down" } else { "is running" };
            self.findings.add(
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
            return End(is_stale.then(|| format!(
                "the clerk reaches no server of group {owner}, which owns shard {shard}, and does not ask the \
                 controller. It must also query the newest configuration when no server of a group replies."
            )));
        }
        if let Some(query) = query {
            self.state(format!(
                "the clerk sends requests only to the controller; the last one is {}",
                self.request(query)
            ));
            return self.follow_raft(query.to).unwrap_or(End(None));
        }
        let mut sent =
            self.evidence.messages.list.iter().filter(|message| message.from == self.call.client);
        if let Some(last) = sent.next_back() {
            let text = format!(
                "the clerk sends its last request, to {}; {}",
                server_name(last.to),
                self.outcome(last)
            );
            self.findings.add(self.evidence.moment(last.sent), text);
            self.findings.blocked.extend([self.call.client, last.to].map(str::to_owned));
        }
        End(None)
    }

    /// Formats a message's method and request for a report.
    fn request(&self, message: &Message<'_>) -> String {
        let says = self.evidence.trace.events[message.sent].text(Name::Says).unwrap_or_default();
        shown(&format!("{} {says}", message.method))
    }

    /// Formats a message's reply for a report. Returns `None` if no reply reached the sender.
    fn reply(&self, message: &Message<'_>) -> Option<String> {
        let event = message.returned.and(message.replied)?;
        Some(shown(self.evidence.trace.events[event].text(Name::Says).unwrap_or_default()))
    }

    /// Returns a phrase that gives a message's reply, or states that there is none.
    fn outcome(&self, message: &Message<'_>) -> String {
        self.reply(message)
            .map_or("it gets no reply".to_owned(), |reply| format!("the reply is {reply}"))
    }

    /// Diagnoses a request that has arrived at a server but is never answered.
    fn follow_handler(&mut self, attempt: &Attempt<'_>) -> End {
        let (evidence, server) = (self.evidence, server_name(attempt.to));
        let delivered = attempt.delivered.unwrap_or(attempt.at);
        self.findings.add(delivered, format!("the request reaches {server}, which never replies"));
        self.findings.blocked.push(attempt.to.to_owned());
        let entries = evidence.entries_of(self.call);
        let Some(entry) =
            entries.iter().find(|entry| entry.at >= delivered && entry.server == attempt.to)
        else {
            if evidence.sees_entries() && !self.call.key.is_empty() {
                self.state(format!("{server} has not sent a log entry for this request"));
            }
            let is_calling = |gid: &u64| self.unanswered(*gid).is_some();
            return match gid_of(attempt.to).filter(is_calling) {
                Some(gid) => self.follow_groups(gid),
                None => self.follow_raft(attempt.to).unwrap_or(End(None)),
            };
        };
        self.findings.add(entry.at, evidence.describe_entry(entry, "it"));
        let rule = "A handler must give up after a timeout or a change of term, so that the clerk can retry.";
        let leader = self.leader(attempt.to).filter(|leader| leader.term > entry.term);
        if let Some(leader) = leader {
            let text =
                format!("{} is the leader of term {}", server_name(leader.server), leader.term);
            self.findings.add(leader.since, text);
        }
        if entry.committed.is_none() {
            let Some(_) = leader else { return self.follow_raft(attempt.to).unwrap_or(End(None)) };
            return End(Some(format!(
                "the handler on {server} still waits for entry {}, which was not committed before the leader \
                 changed. {rule}",
                entry.index
            )));
        }
        if let Some(gid) = gid_of(attempt.to).filter(|gid| self.unanswered(*gid).is_some()) {
            return self.follow_groups(gid);
        }
        End(Some(format!(
            "entry {} is committed, but the handler on {server} never replies. It must be woken when its index is \
             applied or covered by a snapshot, and the task that applies entries must never block.",
            entry.index
        )))
    }

    /// Diagnoses a call that does not return although its request is committed repeatedly.
    fn follow_commits(&mut self) -> End {
        let mut entries = self.evidence.entries_of(self.call);
        entries.retain(|entry| entry.committed.is_some());
        let ([first, .., last], false) = (&entries[..], self.call.key.is_empty()) else {
            return End(None);
        };
        self.findings.add(first.at, self.evidence.describe_entry(first, "it"));
        self.findings.blocked.push(last.server.to_owned());
        End((last.at > self.recently).then(|| format!(
            "Raft has committed the request {} times, but {} never reports success. The task that applies entries \
             must keep running, and must notify the handler even if the entry is a duplicate.",
            entries.len(),
            server_name(last.server)
        )))
    }

    /// Checks whether the Raft of this server's group has stopped committing.
    fn follow_raft(&mut self, server: &str) -> Option<End> {
        let (group, log) = (group_name(server), self.evidence.contents.log(server)?);
        let leader = log.leader?;
        let (name, Leader { term, commit, last_index, last_term, .. }) =
            (server_name(leader.server), leader);
        let sent = self.recent().filter(|message| message.from == leader.server);
        let answering = sent.filter(|message| {
            group_of(message.to) == group_of(server) && message.returned.is_some()
        });
        let answering: BTreeSet<&str> = answering.map(|message| message.to).collect();
        let servers = self.evidence.trace.servers();
        let size = servers.iter().filter(|other| group_of(other) == group_of(server)).count();
        if 2 * (answering.len() + 1) <= size {
            self.state(format!(
                "{group} cannot commit: its last leader, {name}, gets replies from {} of {} other servers",
                answering.len(),
                size - 1
            ));
            return Some(End(None));
        }
        let is_stuck = commit < last_index
            && log.committed().all(|entry| entry.committed < Some(self.recently));
        if !is_stuck || leader.since > self.recently {
            return None;
        }
        self.findings.add(leader.since, format!("{name} is the leader of term {term}"));
        self.state(format!("the log of {name} ends with entry {last_index} of term {last_term}, and it has committed up to {commit}"));
        Some(End((last_term < term).then(|| format!(
            "the leader of {group} has uncommitted entries from an older term, and none from its own. Raft commits \
             older entries only together with a new one (§5.4.2), so the service must append an empty entry."
        ))))
    }

    /// Follows the groups that wait for each other, beginning with `first`.
    fn follow_groups(&mut self, first: u64) -> End {
        if !self.sees_configurations() {
            let heard = self.evidence.shards.newest_heard(first).unwrap_or(0);
            self.state(format!("group {first} has received configurations up to {heard}, but none is recognized in any log"));
            return self.follow_raft(&member(first)).unwrap_or(End(None));
        }
        let (mut chain, mut waits) = (vec![first], Vec::<Wait>::new());
        loop {
            let gid = chain[chain.len() - 1];
            if self.is_down(gid) {
                self.state(format!("the test has shut down group {gid}"));
                return self.blocked_by_other_shard(&chain);
            }
            let evidence = self.evidence;
            if let Some(cause) = evidence.skipped(gid, evidence.end, &mut self.findings) {
                return End(Some(cause));
            }
            if let Some(end) =
                self.follow_raft(&member(gid)).or_else(|| self.forgot_configuration(gid))
            {
                return end;
            }
            let wait = match self.wait_of(gid) {
                Ok(Some(wait)) => wait,
                Ok(None) => return self.follow_last_group(&chain, waits.last()),
                Err(end) => return end,
            };
            let cycle = chain.iter().position(|earlier| *earlier == wait.gid);
            chain.push(wait.gid);
            waits.push(wait);
            if let Some(start) = cycle {
                let names: Vec<String> =
                    chain[start..].iter().map(|gid| format!("group {gid}")).collect();
                let rule = self.rule_for_deadlock(&chain[start..], &waits[start..]);
                let cycle = names[1..].join(", which waits for ");
                return End(Some(format!("deadlock: {} waits for {cycle}. {rule}", names[0])));
            }
        }
    }

    /// Returns the rule that a cycle of groups breaks. Each group in `cycle` waits for the next one,
    /// in the way that the entry of `waits` at the same position describes.
    fn rule_for_deadlock(&self, cycle: &[u64], waits: &[Wait]) -> String {
        if waits.iter().all(|wait| wait.is_blocked) {
            return "A server must not hold a lock, or stop applying entries, while it waits for an RPC.".into();
        }
        // A group can never catch up with one that is ahead of it and keeps refusing its request.
        let refused = cycle.iter().zip(waits).find(|(waiter, wait)| {
            wait.reply.is_some() && self.configuration(**waiter) < self.configuration(wait.gid)
        });
        match refused {
            Some((waiter, Wait { gid, .. })) => format!(
                "Group {gid} is in a later configuration than group {waiter}, and keeps refusing its request. A \
                 request from an older configuration must get a reply that lets the sender finish."
            ),
            None => {
                "A group must answer requests for a shard even while it waits for other shards."
                    .into()
            }
        }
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

    /// Returns whether no server of the group is running when the run fails.
    fn is_down(&self, gid: u64) -> bool {
        let mut running = BTreeSet::new();
        for event in self.evidence.trace.events[..self.evidence.end.event]
            .iter()
            .filter(|event| event.topic() == "CRASH")
        {
            match event.what() {
                What::Starts if gid_of(event.server()) == Some(gid) => {
                    running.insert(event.server())
                }
                What::Crashes => running.remove(event.server()),
                _ => false,
            };
        }
        running.is_empty()
    }

    /// Returns the newest configuration in a group's log, or 0 if it has none.
    fn configuration(&self, gid: u64) -> u64 {
        let logged = self.evidence.logged_configurations(&member(gid));
        logged.iter().map(|(num, _)| *num).max().unwrap_or(0)
    }

    /// Returns whether the logs show which configuration each group is in. They do not if entries
    /// cannot be read, or if groups take configurations in a form that is not recognized.
    fn sees_configurations(&self) -> bool {
        let evidence = self.evidence;
        let entries = || {
            let all = evidence.contents.logs.values().flat_map(|log| &log.entries);
            all.filter(|entry| gid_of(entry.server).is_some())
        };
        let has_none = || {
            !evidence.contents.logs.is_empty()
                && evidence.calls.iter().all(|call| call.answer.is_none())
                && !entries().any(|entry| contains(&entry.bytes, b"server-"))
        };
        entries().any(|entry| entry.configuration.is_some()) || has_none()
    }

    /// Checks whether a group fell back to an older configuration when it restarted.
    fn forgot_configuration(&mut self, gid: u64) -> Option<End> {
        let (evidence, newest) = (self.evidence, self.configuration(gid));
        let logged = evidence.logged_configurations(&member(gid));
        let (num, entry) = *logged.last().filter(|(num, _)| num + 1 < newest)?;
        let restores = evidence.restores(entry.server);
        let restore = restores.iter().rfind(|restore| restore.at < entry.at)?;
        self.findings.add(restore.at, restore.describe());
        let what = format!("configuration {num}, after {newest},");
        self.findings.add(entry.at, evidence.describe_entry(entry, &what));
        Some(End(Some(format!(
            "group {gid} went back to an old configuration after it had to restore a snapshot. The configuration \
             and the state of each shard must be saved in the snapshot and restored from it."
        ))))
    }

    /// Returns the group's latest request to another group that arrived long ago and has no reply.
    fn unanswered(&self, gid: u64) -> Option<&'e Message<'e>> {
        let evidence = self.evidence;
        let mut calls = evidence.messages.list.iter().filter(|message| Self::leaves(gid, message));
        let last_reply = calls.clone().filter_map(|message| message.returned).max();
        calls.rfind(|message| {
            message.replied.or(message.dropped).is_none()
                && message.delivered.is_some_and(|at| {
                    evidence.moment(at).micros + STUCK_AFTER <= evidence.end.micros
                })
                && (last_reply < Some(self.recently.event) || message.sent > self.recently.event)
        })
    }

    /// Returns whether a message goes from group `gid` to another group that stores shards.
    fn leaves(gid: u64, message: &Message<'_>) -> bool {
        gid_of(message.from) == Some(gid) && gid_of(message.to).is_some_and(|to| to != gid)
    }

    /// Finds the group that group `gid` waits for. Returns `Ok(None)` if it waits for no group, and
    /// `Err` with the result if the investigation ends here.
    fn wait_of(&mut self, gid: u64) -> Result<Option<Wait>, End> {
        let (evidence, num) = (self.evidence, self.configuration(gid));
        let awaited = self.awaited(gid, num);
        let shard = |from: u64| {
            awaited
                .iter()
                .find(|(.., source)| *source == from)
                .map(|(shard, num, _)| (*shard, *num))
        };
        if let Some(message) = self.unanswered(gid) {
            let text = format!(
                "{} sends {} to {}; it arrives, and gets no reply",
                message.from,
                self.request(message),
                message.to
            );
            self.findings.add(evidence.moment(message.sent), text);
            self.findings.blocked.extend([message.from, message.to].map(str::to_owned));
            let to = gid_of(message.to).unwrap_or(0);
            return Ok(Some(Wait { gid: to, is_blocked: true, shard: shard(to), reply: None }));
        }
        if let Some(&(shard, moved, from)) = awaited.first()
            && let Some(end) = self.ignored_transfer(gid, shard, moved, from)
        {
            return Err(end);
        }
        let calls: Vec<&Message<'_>> =
            self.recent().filter(|message| Self::leaves(gid, message)).collect();
        let targets: BTreeSet<u64> =
            calls.iter().filter_map(|message| gid_of(message.to)).collect();
        if let Some(to) =
            targets.into_iter().min_by_key(|to| (shard(*to).is_none(), self.configuration(*to)))
        {
            let reply = self.repeated_request(gid, to, calls)?;
            return Ok(Some(Wait { gid: to, is_blocked: false, shard: shard(to), reply }));
        }
        if let Some(&(shard, moved, from)) = awaited.first() {
            self.state(format!("group {gid} lacks shard {shard}, which configuration {moved} moves to it from group {from}"));
            return Ok(Some(Wait {
                gid: from,
                is_blocked: false,
                shard: Some((shard, moved)),
                reply: None,
            }));
        }
        // The transfer of an empty shard cannot be recognized in messages. But it cannot have
        // happened yet if the other group has not reached the configuration that moves the shard.
        let moves = evidence.shards.all().flat_map(|shard| {
            evidence.shards.moves(shard).into_iter().map(move |step| (shard, step))
        });
        let mut partners =
            moves.filter(|(_, step)| step.num == num && (step.from == gid || step.to == gid));
        let partner = |step: &Move| if step.to == gid { step.from } else { step.to };
        let Some((shard, step)) =
            partners.find(|(_, step)| self.configuration(partner(step)) < num)
        else {
            return Ok(None);
        };
        let to = partner(&step);
        self.state(format!("group {gid} is in configuration {num}, which moves shard {shard} between it and group {to}"));
        Ok(Some(Wait { gid: to, is_blocked: false, shard: None, reply: None }))
    }

    /// Adds a line about the request that group `gid` keeps sending to group `to`, and returns the
    /// reply to it, if any. Returns `Err` with the cause of the hang if the request always goes to
    /// one server that is not that group's leader.
    fn repeated_request(
        &mut self,
        gid: u64,
        to: u64,
        mut calls: Vec<&Message<'_>>,
    ) -> Result<Option<String>, End> {
        calls.retain(|message| gid_of(message.to) == Some(to));
        let (num, leader) =
            (self.configuration(gid), self.leader(&member(to)).map(|leader| leader.server));
        let answered =
            calls.iter().rfind(|message| Some(message.to) == leader && message.returned.is_some());
        let Some(message) = answered.or(calls.last()) else { return Ok(None) };
        let (request, server, outcome) = (self.request(message), message.to, self.outcome(message));
        self.state(format!(
            "group {gid}, in configuration {num}, keeps sending {request} to {server}; {outcome}"
        ));
        let is_only = calls.len() > 3 && calls.iter().all(|other| other.to == server);
        match leader.filter(|leader| is_only && server != *leader) {
            Some(leader) => Err(End(Some(format!(
                "group {gid} calls only {server}, but the leader of that group is {leader}. It must try every \
                 server of the other group."
            )))),
            None => Ok(self.reply(message)),
        }
    }

    /// Returns the data that should reach group `gid` with a shard in configuration `num`.
    fn shard_data(&self, gid: u64, shard: u64, num: u64) -> ShardData<'e> {
        let evidence = self.evidence;
        let made = evidence.shards.made(num).unwrap_or(evidence.end);
        let writes = evidence.calls.iter().filter(|call| {
            call.is_write()
                && evidence.shards.of_key(call.key) == shard
                && (call.has_ended(made.event)
                    || call.answered_by().is_some_and(|by| gid_of(by) != Some(gid)))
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
    fn awaited(&self, gid: u64, num: u64) -> Vec<(u64, u64, u64)> {
        let evidence = self.evidence;
        let Some(log) = evidence.contents.log(&member(gid)) else { return Vec::new() };
        let logged = evidence.logged_configurations(&member(gid));
        let awaited = evidence.shards.all().filter_map(|shard| {
            let step = evidence.shards.moves(shard).into_iter().rfind(|step| step.num <= num);
            let step = step.filter(|step| step.to == gid)?;
            let data = self.shard_data(gid, shard, step.num);
            let mut messages = self.incoming(gid, step.num);
            let is_installed = if data.0.is_empty() {
                // An empty shard cannot be recognized in a payload, so any message from its
                // previous owner counts as its transfer.
                messages.any(|message| gid_of(message.from) == Some(step.from))
            } else {
                let previous = logged.iter().find(|(num, _)| *num + 1 == step.num);
                let since = previous.map_or(0, |(_, entry)| entry.index);
                messages.find(|message| data.is_in(&message.bytes)).is_some_and(|arrival| {
                    log.committed().any(|entry| {
                        entry.index > since && entry.at >= arrival.at && data.is_in(&entry.bytes)
                    })
                })
            };
            (!is_installed).then_some((shard, step.num, step.from))
        });
        let mut awaited: Vec<_> = awaited.collect();
        awaited.sort_by_key(|(shard, ..)| *shard != evidence.shards.of_key(self.call.key));
        awaited
    }

    /// Returns the messages to the group that may belong to configuration `num`. The test can learn
    /// of a configuration later than the servers do, so this includes all messages since
    /// configuration `num - 1` was created.
    fn incoming(
        &self,
        gid: u64,
        num: u64,
    ) -> impl DoubleEndedIterator<Item = &'e Transfer<'e>> + use<'e> {
        let since = self.evidence.shards.made(num.saturating_sub(1));
        let transfers = self.evidence.contents.transfers.iter();
        transfers
            .filter(move |transfer| Some(transfer.at) > since && gid_of(transfer.to) == Some(gid))
    }

    /// Returns the messages that brought the shard's data to the group for configuration `num`.
    fn arrivals(
        &self,
        gid: u64,
        shard: u64,
        num: u64,
    ) -> impl DoubleEndedIterator<Item = &'e Transfer<'e>> + use<'e> {
        let data = self.shard_data(gid, shard, num);
        self.incoming(gid, num).filter(move |transfer| data.is_in(&transfer.bytes))
    }

    /// Checks whether a shard's data reached the group, which never committed it.
    fn ignored_transfer(&mut self, gid: u64, shard: u64, num: u64, source: u64) -> Option<End> {
        let made = self.evidence.shards.made(num)?;
        let Transfer { at, from, to, .. } = self
            .arrivals(gid, shard, num)
            .next_back()
            .filter(|transfer| transfer.at > made && gid_of(transfer.from) == Some(source))?;
        let leader = self.leader(to)?.server;
        let is_misdirected = self
            .arrivals(gid, shard, num)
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
            || self.unanswered(source).is_some()
            || self.follow_raft(from).or_else(|| self.forgot_configuration(source)).is_some();
        self.findings.lines.truncate(lines);
        if is_stuck && *at < self.recently {
            return None;
        }
        self.findings.add(*at, format!("shard {shard} goes from {from} to {to} for the last time"));
        let logged = self.evidence.logged_configurations(to);
        if let Some((_, entry)) = logged.iter().find(|(logged, _)| *logged == num) {
            self.findings.add(
                entry.at,
                self.evidence.describe_entry(entry, &format!("configuration {num}")),
            );
        }
        let ahead = logged.iter().find(|(later, entry)| *later > num && entry.at < *at);
        if let Some((later, entry)) = ahead {
            self.findings.add(
                entry.at,
                self.evidence.describe_entry(entry, &format!("configuration {later}")),
            );
            return Some(End(Some(format!(
                "group {gid} committed configuration {later} while it still lacked shard {shard} from configuration \
                 {num}, and then ignored the data. It must finish a configuration's transfers before it takes the \
                 next one, or still accept them afterwards."
            ))));
        }
        Some(End(Some(if *at > self.recently {
            format!(
                "the data of shard {shard} keeps reaching group {gid}, which never commits it in its log."
            )
        } else {
            format!(
                "the data of shard {shard} reached group {gid} but was never committed there, and it is not sent \
                 again. The old owner must keep a shard, also in its snapshots, and offer it until the new owner \
                 has committed and installed it."
            )
        })))
    }

    /// Returns a cause if the first group in `chain` already has the call's shard, but does not
    /// serve it while it waits for other shards.
    fn blocked_by_other_shard(&self, chain: &[u64]) -> End {
        let (shards, owner) = (&self.evidence.shards, chain[0]);
        let (shard, num) = (shards.of_key(self.call.key), self.configuration(owner));
        let is_ready = chain.len() > 1
            && num >= shards.owned_since(shard)
            && shards.moves(shard).last().is_none_or(|step| {
                !self.is_down(step.from) || self.arrivals(owner, shard, step.num).next().is_some()
            })
            && self.awaited(owner, num).iter().all(|(other, ..)| *other != shard);
        End(is_ready.then(|| format!(
            "group {owner} has shard {shard}, but does not serve it while it waits for a group that is down. It \
             must serve each shard as soon as that shard has arrived, even if other shards are missing."
        )))
    }

    /// Diagnoses the group at the end of the chain, which waits for no other group.
    fn follow_last_group(&mut self, chain: &[u64], wait: Option<&Wait>) -> End {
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
            self.findings
                .blocked
                .extend(self.leader(last.from).map(|leader| leader.server.to_owned()));
            if let Some(leader) = self.leader(last.from).filter(|leader| leader.since > at) {
                self.findings.add(
                    leader.since,
                    format!("{} is the leader of term {}", leader.server, leader.term),
                );
            }
            if let Some(cause) = has_transfers.then(|| self.idle_since_restore(gid, num)).flatten()
            {
                return End(Some(cause));
            }
            let rule = if has_transfers {
                format!(
                    "It must notice when the transfers of configuration {num} are done, and then poll again."
                )
            } else {
                "The polling task must keep running on every server, because any may become the leader.".to_owned()
            };
            return End(Some(format!(
                "group {gid} has stopped asking the controller for configuration {next}, and calls no other group \
                 either. {rule}"
            )));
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
}
