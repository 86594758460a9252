//! The state of one server and the rules of Figures 2 and 13. No function in this file blocks or
//! awaits.

use std::time::Duration;

use bytes::Bytes;
use rand::RngExt;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use crate::{
    ApplyMsg, Index, Persister, ServerId, Term,
    messages::{AppendArgs, AppendReply, Entry, Request, SnapshotArgs, VoteArgs, VoteReply},
};

const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(110);

/// The persistent state of a server, which survives a crash.
#[derive(Default, Serialize, Deserialize)]
struct Durable {
    term: Term,
    voted_for: Option<ServerId>,
    /// The index and the term of the last entry in the snapshot.
    base: (Index, Term),
    /// The entries after the snapshot.
    log: Vec<Entry>,
}

/// A leader's record of how far its log has been replicated to one follower.
#[derive(Clone, Copy)]
struct Progress {
    /// The index of the next entry to send. It advances as soon as entries are sent, and a
    /// rejection moves it back.
    next: Index,
    matched: Index,
    /// Whether a request is in flight. New entries then wait for its reply or for a heartbeat.
    is_awaiting_reply: bool,
}

enum Role {
    Follower,
    Candidate { votes: usize },
    Leader { followers: Vec<Progress> },
    Killed,
}

/// The whole state of one Raft server.
pub(crate) struct Peer {
    me: ServerId,
    servers: usize,
    persister: Persister,
    durable: Durable,
    is_dirty: bool,
    snapshot: Bytes,
    role: Role,
    commit_index: Index,
    last_applied: Index,
    /// For a leader, the time of its next heartbeat. For any other server, the time at which it
    /// starts an election.
    deadline: Instant,
    outbox: Vec<(ServerId, Request)>,
}

fn election_deadline() -> Instant {
    Instant::now() + Duration::from_millis(rand::rng().random_range(350..700))
}

impl Peer {
    pub(crate) fn restore(me: ServerId, servers: usize, persister: Persister) -> Self {
        let saved = persister.read_raft_state();
        let durable: Durable = if saved.is_empty() {
            Durable::default()
        } else {
            labgob::decode(&saved).expect("we saved it")
        };
        Peer {
            me,
            servers,
            snapshot: persister.read_snapshot(),
            persister,
            commit_index: durable.base.0,
            last_applied: durable.base.0,
            durable,
            is_dirty: false,
            role: Role::Follower,
            deadline: election_deadline(),
            outbox: Vec::new(),
        }
    }

    /// Returns the current term, and whether this server is the leader.
    pub(crate) fn state(&self) -> (Term, bool) {
        (self.durable.term, matches!(self.role, Role::Leader { .. }))
    }

    pub(crate) fn kill(&mut self) {
        self.role = Role::Killed;
    }

    pub(crate) fn is_killed(&self) -> bool {
        matches!(self.role, Role::Killed)
    }

    /// Saves the state if it has changed, and returns the requests that may be sent now.
    pub(crate) fn flush(&mut self) -> Vec<(ServerId, Request)> {
        if std::mem::take(&mut self.is_dirty) {
            let state = labgob::encode(&self.durable).expect("the state can be encoded");
            self.persister.save_state_and_snapshot(&state, &self.snapshot);
        }
        std::mem::take(&mut self.outbox)
    }

    pub(crate) fn has_work_for_applier(&self) -> bool {
        self.last_applied < self.commit_index || self.is_killed()
    }

    pub(crate) fn next_to_apply(&mut self) -> Option<ApplyMsg> {
        let (index, term) = self.durable.base;
        if self.last_applied < index {
            self.last_applied = index;
            return Some(ApplyMsg::Snapshot { index, term, snapshot: self.snapshot.clone() });
        }
        let command = self.after(self.last_applied).first()?.command.clone();
        (self.last_applied < self.commit_index).then(|| {
            self.last_applied += 1;
            ApplyMsg::Command { index: self.last_applied, command }
        })
    }

    /// Appends a command if this server is the leader. Returns the last index of the log, the
    /// current term, and whether this server is the leader.
    pub(crate) fn start(&mut self, command: Bytes) -> (Index, Term, bool) {
        let (term, is_leader) = self.state();
        if is_leader {
            self.change().log.push(Entry { term, command });
            self.others().for_each(|to| self.send_new_entries(to));
            self.advance_commit_index();
        }
        (self.last_index(), term, is_leader)
    }

    /// Replaces the log up to `index` by the service's snapshot. Does nothing if `index` has not
    /// been applied yet or is already in the snapshot.
    pub(crate) fn compact(&mut self, index: Index, snapshot: Bytes) {
        if let Some(term) = self
            .term_at(index)
            .filter(|_| index > self.durable.base.0 && index <= self.last_applied)
        {
            self.replace_prefix((index, term), snapshot);
        }
    }

    /// Sends heartbeats or starts an election if the deadline has passed.
    pub(crate) fn tick(&mut self) {
        match self.role {
            _ if Instant::now() < self.deadline => {}
            Role::Leader { .. } => self.send_heartbeats(),
            Role::Follower | Role::Candidate { .. } => self.start_election(),
            Role::Killed => {}
        }
    }

    pub(crate) fn on_request_vote(&mut self, args: &VoteArgs) -> VoteReply {
        let vote_granted = self.adopt_term_and_check_is_current(args.term)
            && self.durable.voted_for.is_none_or(|candidate| candidate == args.candidate_id)
            && (args.last_log_term, args.last_log_index) >= (self.last_term(), self.last_index());
        if vote_granted {
            self.change().voted_for = Some(args.candidate_id);
            self.deadline = election_deadline();
        }
        VoteReply { term: self.durable.term, vote_granted }
    }

    pub(crate) fn on_vote_reply(&mut self, sent_in: Term, reply: &VoteReply) {
        if self.adopt_term_and_check_is_current(reply.term)
            && sent_in == reply.term
            && reply.vote_granted
        {
            self.count_vote();
        }
    }

    pub(crate) fn on_append_entries(&mut self, args: AppendArgs) -> AppendReply {
        if !self.follow(args.term, args.leader_id) {
            return self.reply(false, 0);
        }
        let (prev, base) = (args.prev_log_index, self.durable.base.0);
        // Entries in the snapshot are committed, so they match the leader's.
        if prev >= base && self.term_at(prev) != Some(args.prev_log_term) {
            // Skip all entries of the conflicting term.
            let conflict = self.term_at(prev);
            let before = (base..prev.min(self.last_index() + 1))
                .rfind(|&index| self.term_at(index) != conflict);
            return self.reply(false, before.unwrap_or(base) + 1);
        }
        let last_new = prev + args.entries.len() as Index;
        for (index, entry) in (prev + 1..).zip(args.entries) {
            if index > base && self.term_at(index) != Some(entry.term) {
                let log = &mut self.change().log;
                log.truncate((index - base - 1) as usize);
                log.push(entry);
            }
        }
        self.commit_index = self.commit_index.max(args.leader_commit.min(last_new));
        self.reply(true, last_new + 1)
    }

    pub(crate) fn on_install_snapshot(&mut self, args: SnapshotArgs) -> AppendReply {
        if !self.follow(args.term, args.leader_id) {
            return self.reply(false, 0);
        }
        let index = args.last_included_index;
        if index > self.commit_index {
            self.replace_prefix((index, args.last_included_term), args.data);
            self.commit_index = index;
        }
        self.reply(true, index + 1)
    }

    pub(crate) fn on_append_reply(&mut self, from: ServerId, sent_in: Term, reply: &AppendReply) {
        if !self.adopt_term_and_check_is_current(reply.term) || sent_in != reply.term {
            return;
        }
        let Role::Leader { followers } = &mut self.role else { return };
        let follower = &mut followers[from];
        if reply.success {
            follower.matched = follower.matched.max(reply.next_index - 1);
            follower.is_awaiting_reply = reply.next_index < follower.next;
            self.advance_commit_index();
            self.send_new_entries(from);
        } else if (follower.matched + 1..follower.next)
            .contains(&reply.next_index.max(follower.matched + 1))
        {
            follower.next = reply.next_index.max(follower.matched + 1);
            self.replicate(from);
        }
    }

    /// Returns the durable state for modification, and marks it so that the next `flush` saves it.
    fn change(&mut self) -> &mut Durable {
        self.is_dirty = true;
        &mut self.durable
    }

    /// Adopts `term` if it is newer (§5.1), and returns whether it is the current term.
    fn adopt_term_and_check_is_current(&mut self, term: Term) -> bool {
        if self.is_killed() {
            return false;
        }
        if term > self.durable.term {
            if self.state().1 {
                self.deadline = election_deadline();
            }
            let durable = self.change();
            (durable.term, durable.voted_for) = (term, None);
            self.role = Role::Follower;
        }
        term == self.durable.term
    }

    /// Becomes a follower of `leader` and returns `true`. Returns `false` instead if `term` is
    /// outdated or this server has been killed.
    fn follow(&mut self, term: Term, leader: ServerId) -> bool {
        if !self.adopt_term_and_check_is_current(term) {
            return false;
        }
        if self.durable.voted_for != Some(leader) {
            self.change().voted_for = Some(leader);
        }
        (self.role, self.deadline) = (Role::Follower, election_deadline());
        true
    }

    fn reply(&self, success: bool, next_index: Index) -> AppendReply {
        AppendReply { term: self.durable.term, success, next_index }
    }

    fn start_election(&mut self) {
        let (term, candidate_id) = (self.durable.term + 1, self.me);
        let durable = self.change();
        (durable.term, durable.voted_for) = (term, Some(candidate_id));
        (self.role, self.deadline) = (Role::Candidate { votes: 0 }, election_deadline());
        let args = VoteArgs {
            term,
            candidate_id,
            last_log_index: self.last_index(),
            last_log_term: self.last_term(),
        };
        self.others().for_each(|to| self.outbox.push((to, Request::Vote(args.clone()))));
        self.count_vote();
    }

    /// Counts one vote if this server is a candidate, and makes it the leader once it has a
    /// majority.
    fn count_vote(&mut self) {
        let Role::Candidate { votes } = &mut self.role else { return };
        *votes += 1;
        if *votes > self.servers / 2 {
            let follower =
                Progress { next: self.last_index() + 1, matched: 0, is_awaiting_reply: false };
            self.role = Role::Leader { followers: vec![follower; self.servers] };
            self.send_heartbeats();
        }
    }

    fn send_heartbeats(&mut self) {
        self.deadline = Instant::now() + HEARTBEAT_INTERVAL;
        self.others().for_each(|to| self.replicate(to));
    }

    /// Sends a follower its unsent entries, unless a request is in flight. Requests that travel
    /// together can overtake each other, and each rejection would cost a further request.
    fn send_new_entries(&mut self, to: ServerId) {
        let Role::Leader { followers } = &self.role else { return };
        if !followers[to].is_awaiting_reply && followers[to].next <= self.last_index() {
            self.replicate(to);
        }
    }

    /// Queues a request with everything that has not been sent to this follower yet.
    fn replicate(&mut self, to: ServerId) {
        let (term, leader_id, last) = (self.durable.term, self.me, self.last_index());
        let Role::Leader { followers } = &mut self.role else { return };
        followers[to].is_awaiting_reply = true;
        let prev_log_index = std::mem::replace(&mut followers[to].next, last + 1) - 1;
        let (base, base_term) = self.durable.base;
        if prev_log_index < base {
            let data = self.snapshot.clone();
            let args = SnapshotArgs {
                term,
                leader_id,
                last_included_index: base,
                last_included_term: base_term,
                data,
            };
            self.outbox.push((to, Request::Snapshot(args)));
        }
        let prev_log_index = prev_log_index.max(base);
        let args = AppendArgs {
            term,
            leader_id,
            prev_log_index,
            prev_log_term: self.term_at(prev_log_index).expect("the index is within the log"),
            entries: self.after(prev_log_index).to_vec(),
            leader_commit: self.commit_index,
        };
        self.outbox.push((to, Request::Append(args)));
    }

    /// Commits the last entry that a majority has, if it is of the current term (§5.4.2).
    fn advance_commit_index(&mut self) {
        let Role::Leader { followers } = &self.role else { return };
        let mut matched: Vec<Index> = followers.iter().map(|follower| follower.matched).collect();
        matched[self.me] = self.last_index();
        matched.sort_unstable();
        let index = matched[(self.servers - 1) / 2];
        if self.term_at(index) == Some(self.durable.term) {
            self.commit_index = self.commit_index.max(index);
        }
    }

    /// Replaces the log by a snapshot, up to the entry whose index and term are `base`. Later
    /// entries are kept only if the log contains that entry.
    fn replace_prefix(&mut self, base: (Index, Term), snapshot: Bytes) {
        let log = if self.term_at(base.0) == Some(base.1) {
            self.after(base.0).to_vec()
        } else {
            Vec::new()
        };
        let durable = self.change();
        (durable.base, durable.log) = (base, log);
        self.snapshot = snapshot;
    }

    /// Returns the IDs of all servers except this one.
    fn others(&self) -> impl Iterator<Item = ServerId> + use<> {
        let me = self.me;
        (0..self.servers).filter(move |&server| server != me)
    }

    /// Returns the entries after `index`, which must be within the log.
    fn after(&self, index: Index) -> &[Entry] {
        &self.durable.log[(index - self.durable.base.0) as usize..]
    }

    fn term_at(&self, index: Index) -> Option<Term> {
        match index.checked_sub(self.durable.base.0)? {
            0 => Some(self.durable.base.1),
            offset => self.durable.log.get(offset as usize - 1).map(|entry| entry.term),
        }
    }

    fn last_index(&self) -> Index {
        self.durable.base.0 + self.durable.log.len() as Index
    }

    fn last_term(&self) -> Term {
        self.durable.log.last().map_or(self.durable.base.1, |entry| entry.term)
    }
}
