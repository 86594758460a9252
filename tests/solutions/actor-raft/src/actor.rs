//! The task that owns a server's state.

use std::{
    collections::{HashMap, HashSet},
    time::Duration,
};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tokio::{
    sync::{mpsc, oneshot, watch},
    task::JoinSet,
    time::{self, Instant, MissedTickBehavior},
};

use crate::{
    ApplyMsg, ApplySender, Leadership, Peer, Persister, ServerId, SharedLeadership, Status,
    log::Log,
    wire::{Entry, Envelope, Epoch, LogId, Request, Response, Slot},
};

const HEARTBEAT: Duration = Duration::from_millis(110);

/// A request from a handle to the actor.
pub(crate) enum Input {
    Rpc(Envelope<Request>, oneshot::Sender<Envelope<Response>>),
    Propose(Entry),
    Compact(Slot, Bytes),
}

/// The state that survives a crash.
#[derive(Default, Serialize, Deserialize)]
struct Durable {
    term: Epoch,
    vote: Option<ServerId>,
    log: Log,
}

/// The leader's record of one follower.
struct Progress {
    next: Slot,
    matched: Slot,
    /// While a request is in flight, new entries wait for its reply or the next heartbeat.
    is_awaiting_reply: bool,
}

enum Role {
    Follower,
    Candidate { votes: HashSet<ServerId> },
    Leader { followers: HashMap<ServerId, Progress> },
}

pub(crate) struct Actor {
    me: ServerId,
    peers: Vec<Peer>,
    persister: Persister,
    apply: ApplySender,
    leadership: SharedLeadership,
    status: watch::Sender<Option<Status>>,
    durable: Durable,
    role: Role,
    commit: Slot,
    applied: Slot,
    deadline: Instant,
    /// Each call yields the term in which it was made, and the reply.
    calls: JoinSet<(Epoch, Option<Envelope<Response>>)>,
}

fn election_deadline() -> Instant {
    Instant::now() + Duration::from_millis(rand::random_range(350..650))
}

impl Actor {
    pub(crate) fn new(
        peers: Vec<Peer>,
        me: ServerId,
        persister: Persister,
        apply: ApplySender,
        leadership: SharedLeadership,
        status: watch::Sender<Option<Status>>,
    ) -> Actor {
        let saved = persister.read_raft_state();
        let durable: Durable = match saved.is_empty() {
            true => Durable::default(),
            false => labgob::decode(&saved).expect("the saved state can be decoded"),
        };
        let base = durable.log.base.index;
        leadership.lock().term = durable.term;
        Actor {
            me,
            peers,
            persister,
            apply,
            leadership,
            status,
            durable,
            role: Role::Follower,
            commit: base,
            applied: base,
            deadline: election_deadline(),
            calls: JoinSet::new(),
        }
    }

    pub(crate) async fn run(
        mut self,
        mut inbox: mpsc::UnboundedReceiver<Input>,
        mut stop: watch::Receiver<bool>,
    ) {
        let mut heartbeat = time::interval(HEARTBEAT);
        heartbeat.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let is_leader = matches!(self.role, Role::Leader { .. });
            tokio::select! {
                biased;
                _ = stop.changed() => break,
                Some(input) = inbox.recv() => self.on_input(input),
                Some(done) = self.calls.join_next() => {
                    if let Ok((sent_in, Some(reply))) = done {
                        self.on_reply(sent_in, reply);
                    }
                }
                _ = heartbeat.tick(), if is_leader => self.broadcast(),
                () = time::sleep_until(self.deadline), if !is_leader => self.campaign(),
            }
            // Proposals that are already queued are sent in one request.
            if inbox.is_empty() {
                self.send_new_entries();
            }
            self.apply_committed();
            self.publish_status();
        }
        self.apply.close();
    }

    fn encoded(&self) -> Vec<u8> {
        labgob::encode(&self.durable).expect("the state can be encoded")
    }

    fn save(&self) {
        self.persister.save_raft_state(&self.encoded());
    }

    fn compact(&mut self, base: LogId, data: Bytes) {
        self.durable.log.compact(base);
        self.persister.save_state_and_snapshot(&self.encoded(), &data);
    }

    fn publish_status(&self) {
        let last = self.durable.log.last();
        self.status.send_replace(Some(Status {
            server: self.me,
            role: match self.role {
                Role::Follower => "follower",
                Role::Candidate { .. } => "candidate",
                Role::Leader { .. } => "leader",
            },
            term: self.durable.term.0,
            voted_for: self.durable.vote,
            commit_index: self.commit.0,
            last_applied: self.applied.0,
            first_index: self.durable.log.base.index.next().0,
            last_index: last.index.0,
            last_term: last.term.0,
        }));
    }

    fn others(&self) -> impl Iterator<Item = ServerId> + use<> {
        let me = self.me;
        (0..self.peers.len()).filter(move |&peer| peer != me)
    }

    fn send(&mut self, to: ServerId, body: Request) {
        let (peer, term, from) = (self.peers[to].clone(), self.durable.term, self.me);
        self.calls.spawn(async move {
            let reply =
                peer.deliver(tarpc::context::current(), Envelope { term, from, body }).await;
            (term, reply.ok().flatten())
        });
    }

    fn set_role(&mut self, role: Role) {
        let last_assigned =
            matches!(role, Role::Leader { .. }).then(|| self.durable.log.last().index);
        *self.leadership.lock() = Leadership { term: self.durable.term, last_assigned };
        self.role = role;
    }

    /// Becomes a follower if `term` is newer. Figure 2 does not restart the election timer here, so
    /// a deposed leader, whose deadline has long passed, becomes a candidate at once.
    fn observe_term(&mut self, term: Epoch) {
        if term > self.durable.term {
            (self.durable.term, self.durable.vote) = (term, None);
            self.save();
            self.set_role(Role::Follower);
        }
    }

    fn campaign(&mut self) {
        self.durable.term.0 += 1;
        self.durable.vote = Some(self.me);
        self.save();
        self.deadline = election_deadline();
        self.set_role(Role::Candidate { votes: HashSet::from([self.me]) });
        for peer in self.others() {
            self.send(peer, Request::Vote { last: self.durable.log.last() });
        }
    }

    fn broadcast(&mut self) {
        self.others().for_each(|peer| self.replicate(peer));
    }

    /// Sends to each follower that is behind and has no request in flight.
    fn send_new_entries(&mut self) {
        for peer in self.others() {
            let Role::Leader { followers } = &self.role else { return };
            if !followers[&peer].is_awaiting_reply
                && followers[&peer].next <= self.durable.log.last().index
            {
                self.replicate(peer);
            }
        }
    }

    fn replicate(&mut self, peer: ServerId) {
        let Role::Leader { followers } = &mut self.role else { return };
        let progress = followers.get_mut(&peer).expect("every peer has a record");
        progress.is_awaiting_reply = true;
        let log = &self.durable.log;
        let request = match log.id(progress.next.prev()) {
            Some(prev) => Request::Append {
                prev,
                entries: log.after(prev.index).to_vec(),
                commit: self.commit,
            },
            None => Request::Snapshot { last: log.base, data: self.persister.read_snapshot() },
        };
        self.send(peer, request);
    }

    fn advance_commit(&mut self) {
        let Role::Leader { followers } = &self.role else { return };
        let mut matched: Vec<_> = followers.values().map(|progress| progress.matched).collect();
        matched.push(self.durable.log.last().index);
        matched.sort_unstable_by(|a, b| b.cmp(a));
        let index = matched[matched.len() / 2];
        let is_of_this_term = self.durable.log.contains(LogId { term: self.durable.term, index });
        if index > self.commit && is_of_this_term {
            self.commit = index;
        }
    }

    fn apply_committed(&mut self) {
        while self.applied < self.commit {
            self.applied = self.applied.next();
            let entry = self.durable.log.get(self.applied).expect("committed entries are stored");
            let message = ApplyMsg::Command { index: self.applied.0, command: entry.data.clone() };
            self.apply.offer([message]).ok();
        }
    }

    fn append(&mut self, prev: LogId, entries: Vec<Entry>, commit: Slot) -> Response {
        let log = &mut self.durable.log;
        if prev.index < log.base.index {
            return Response::Matched(log.base.index);
        }
        match log.id(prev.index) {
            None => return Response::Conflict { retry_from: log.last().index.next() },
            Some(mine) if mine != prev => {
                return Response::Conflict { retry_from: log.start_of(mine.term) };
            }
            Some(_) => {}
        }
        let mut index = prev.index;
        let mut has_changed = false;
        for entry in entries {
            index = index.next();
            if !log.contains(LogId { term: entry.term, index }) {
                log.keep_through(index.prev());
                log.push(entry);
                has_changed = true;
            }
        }
        if has_changed {
            self.save();
        }
        self.commit = self.commit.max(commit.min(index));
        Response::Matched(index)
    }

    fn on_input(&mut self, input: Input) {
        match input {
            Input::Rpc(request, reply) => {
                let body = self.on_request(request);
                reply.send(Envelope { term: self.durable.term, from: self.me, body }).ok();
            }
            Input::Propose(entry) => {
                if matches!(self.role, Role::Leader { .. }) && entry.term == self.durable.term {
                    self.durable.log.push(entry);
                    self.save();
                    self.advance_commit();
                }
            }
            Input::Compact(index, data) => {
                if index > self.durable.log.base.index
                    && let Some(base) = self.durable.log.id(index)
                {
                    self.compact(base, data);
                }
            }
        }
    }

    fn on_request(&mut self, Envelope { term, from, body }: Envelope<Request>) -> Response {
        self.observe_term(term);
        if term < self.durable.term {
            return Response::Stale;
        }
        match body {
            Request::Vote { last } => {
                let granted = self.durable.vote.is_none_or(|vote| vote == from)
                    && last >= self.durable.log.last();
                if granted {
                    self.durable.vote = Some(from);
                    self.save();
                    self.deadline = election_deadline();
                }
                Response::Vote { granted }
            }
            Request::Append { prev, entries, commit } => {
                self.follow();
                self.append(prev, entries, commit)
            }
            Request::Snapshot { last, data } => {
                self.follow();
                if last.index > self.commit {
                    self.compact(last, data.clone());
                    (self.commit, self.applied) = (last.index, last.index);
                    let (index, term) = (last.index.0, last.term.0);
                    self.apply.offer([ApplyMsg::Snapshot { index, term, snapshot: data }]).ok();
                }
                Response::Matched(last.index)
            }
        }
    }

    fn follow(&mut self) {
        self.deadline = election_deadline();
        self.set_role(Role::Follower);
    }

    fn on_reply(&mut self, sent_in: Epoch, Envelope { term, from, body }: Envelope<Response>) {
        self.observe_term(term);
        if sent_in != self.durable.term {
            return;
        }
        match (&mut self.role, body) {
            (Role::Candidate { votes }, Response::Vote { granted: true }) => {
                votes.insert(from);
                if votes.len() > self.peers.len() / 2 {
                    let next = self.durable.log.last().index.next();
                    let fresh = |peer| {
                        (peer, Progress { next, matched: Slot(0), is_awaiting_reply: false })
                    };
                    self.set_role(Role::Leader { followers: self.others().map(fresh).collect() });
                    self.broadcast();
                }
            }
            (Role::Leader { followers }, Response::Matched(index)) => {
                let progress = followers.get_mut(&from).expect("every peer has a record");
                progress.matched = progress.matched.max(index);
                progress.next = progress.next.max(index.next());
                progress.is_awaiting_reply = false;
                self.advance_commit();
            }
            (Role::Leader { followers }, Response::Conflict { retry_from }) => {
                let progress = followers.get_mut(&from).expect("every peer has a record");
                progress.next = retry_from.min(progress.next).max(progress.matched.next());
                progress.is_awaiting_reply = false;
            }
            _ => {}
        }
    }
}
