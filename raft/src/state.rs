//! The *State* box of Figure 2.

use std::time::Duration;

use bytes::Bytes;
use rand::{SeedableRng, rngs::SmallRng};

use crate::{
    Index, ServerId, Status, Term, Time,
    backend::BackendOptions,
    flow::Flow,
    log::{Entry, Log},
    ready::{Head, Message},
    trace::trace,
};

/// The state and logic of one Raft server, without any I/O. Its inputs are the time, messages and a
/// random seed. Its output is a [`Ready`](crate::ready::Ready).
#[derive(Debug)]
pub struct Core {
    // --- Persistent state on all servers (Figure 2) ---
    pub(crate) current_term: Term,
    pub(crate) voted_for: Option<ServerId>,
    pub(crate) log: Log,
    /// The service's state up to `log.last_included_index()` (§7). Empty if there is no snapshot.
    pub(crate) snapshot: Bytes,

    // --- Volatile state on all servers (Figure 2) ---
    pub(crate) commit_index: Index,
    /// Index of the last entry that was offered to the service, which may not have received it yet.
    pub(crate) last_applied: Index,

    // --- Follower, candidate or leader ---
    pub(crate) role: Role,

    // --- Identity and timer ---
    pub(crate) me: ServerId,
    /// The server's name in traces. `me` is not enough, because a trace can contain several groups.
    pub(crate) name: String,
    /// Distinguishes this start of the server from earlier ones, whose tasks may still be writing
    /// to the trace.
    pub(crate) incarnation: u64,
    pub(crate) servers: usize,
    pub(crate) election_deadline: Time,
    pub(crate) rng: SmallRng,

    // --- Work that `node.rs` has not taken yet ---
    pub(crate) unsaved: UnsavedChanges,
    pub(crate) messages: Vec<Message>,
    pub(crate) next_seq: u64,
    /// Whether we have a snapshot from a leader that has not been delivered to the service yet.
    pub(crate) snapshot_to_apply: bool,
    /// How that work is done. Only the provided code reads this.
    pub(crate) options: BackendOptions,
}

/// The parts of the persistent state that have changed since the last save.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct UnsavedChanges {
    pub(crate) term_or_vote: bool,
    /// The first index at which the log differs from the stored log.
    pub(crate) log_from: Option<Index>,
    pub(crate) snapshot: bool,
}

/// A server's role, with the state that only this role has.
#[derive(Debug)]
pub(crate) enum Role {
    Follower,
    /// `votes[i]` is true if server `i` has voted for this candidate.
    Candidate {
        votes: Vec<bool>,
    },
    Leader(LeaderState),
}

/// Volatile state on leaders, reinitialised after election (Figure 2).
#[derive(Debug)]
pub(crate) struct LeaderState {
    /// The replication progress of each server, including the leader itself, whose `match_index`
    /// follows its saves.
    pub(crate) progress: Vec<Progress>,
    /// The latest `commit_index`, and the time at which it was reached.
    pub(crate) last_commit: (Index, Time),
}

/// The leader's record of how far one server's log has been replicated.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    /// Index of the next log entry to send to that server.
    pub(crate) next_index: Index,
    /// Index of the highest log entry known to be replicated on that server.
    pub(crate) match_index: Index,
    /// The sequence number of the latest request to that server, until it is answered or fails.
    /// Meanwhile, new entries are sent only with a heartbeat.
    pub(crate) in_flight: Option<u64>,
    /// Whether that server may be sent a large request.
    pub(crate) flow: Flow,
    /// When the next heartbeat to that server is due.
    pub(crate) heartbeat_due: Time,
    /// The `commit_index` at the time when the latest request to that server was sent.
    pub(crate) commit_sent: Index,
}

impl LeaderState {
    /// Returns the state of a new leader. Every heartbeat is due immediately.
    pub(crate) fn new(
        servers: usize,
        last_log_index: Index,
        commit_index: Index,
        now: Time,
    ) -> Self {
        let progress = Progress {
            next_index: last_log_index + 1,
            match_index: 0,
            in_flight: None,
            flow: Flow::AwaitingAnswer { since: 0 },
            heartbeat_due: now,
            commit_sent: 0,
        };
        LeaderState { progress: vec![progress; servers], last_commit: (commit_index, now) }
    }
}

impl Role {
    pub(crate) fn name(&self) -> &'static str {
        match self {
            Role::Follower => "follower",
            Role::Candidate { .. } => "candidate",
            Role::Leader(_) => "leader",
        }
    }
}

/// The persistent state that a server reads from storage when it starts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Saved {
    /// The term, the vote, and the point at which the log starts.
    pub head: Head,
    /// The entries after `head.last_included_index`.
    pub entries: Vec<Entry>,
    /// The snapshot, empty if there is none.
    pub snapshot: Bytes,
}

impl Core {
    /// Creates a follower from its saved state. A new server starts with term 0 and an empty log.
    ///
    /// `me` is this server's ID, and `servers` is the size of the cluster. `seed` determines the
    /// random election timeouts. Here and in all other methods, `now` is the time since the server
    /// started.
    pub fn new(me: ServerId, servers: usize, saved: Saved, seed: u64, now: Time) -> Self {
        let Saved { head, entries, snapshot } = saved;
        let mut core = Core {
            current_term: head.current_term,
            voted_for: head.voted_for,
            log: Log::restore(head.last_included_index, head.last_included_term, entries),
            snapshot,
            // The entries in the snapshot are committed, and the service restores the snapshot
            // itself.
            commit_index: head.last_included_index,
            last_applied: head.last_included_index,
            role: Role::Follower,
            me,
            name: me.to_string(),
            incarnation: 0,
            servers,
            election_deadline: Duration::ZERO,
            rng: SmallRng::seed_from_u64(seed),
            unsaved: UnsavedChanges::default(),
            messages: Vec::new(),
            next_seq: 0,
            snapshot_to_apply: false,
            options: BackendOptions::default(),
        };
        core.reset_election_timer(now);
        core
    }

    /// Sets the server's name in traces, and a number that is unique to this start of the server.
    pub fn named(mut self, name: String, incarnation: u64) -> Self {
        self.name = name;
        self.incarnation = incarnation;
        trace!(self, "TERM", "comes up");
        self
    }

    /// Returns the current term, and whether this server believes that it is the leader.
    pub fn state(&self) -> (Term, bool) {
        (self.current_term, matches!(self.role, Role::Leader(_)))
    }

    /// Returns whether this server is a leader with uncommitted entries, all of which are from
    /// older terms (§5.4.2).
    pub fn needs_entry_of_own(&self) -> bool {
        let (term, is_leader) = self.state();
        is_leader && self.log.last_index() > self.commit_index && self.log.last_term() < term
    }

    /// The state that a report of a failing test shows.
    pub fn status(&self) -> Status {
        Status {
            server: self.me,
            role: self.role.name(),
            term: self.current_term,
            voted_for: self.voted_for,
            commit_index: self.commit_index,
            last_applied: self.last_applied,
            first_index: self.log.last_included_index() + 1,
            last_index: self.log.last_index(),
            last_term: self.log.last_term(),
        }
    }

    /// Returns the log, for tests and reports.
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// Returns the smallest number of servers that is more than half of the cluster.
    pub fn majority(&self) -> usize {
        self.servers / 2 + 1
    }

    pub(crate) fn peers(&self) -> impl Iterator<Item = ServerId> + use<> {
        let me = self.me;
        (0..self.servers).filter(move |&peer| peer != me)
    }

    /// Returns the term, the vote, and the point at which the log starts.
    pub(crate) fn head(&self) -> Head {
        Head {
            current_term: self.current_term,
            voted_for: self.voted_for,
            last_included_index: self.log.last_included_index(),
            last_included_term: self.log.last_included_term(),
        }
    }

    /// Records that the stored log is out of date from `index` on.
    pub(crate) fn log_changed_from(&mut self, index: Index) {
        let from = self.unsaved.log_from.map_or(index, |earlier| earlier.min(index));
        self.unsaved.log_from = Some(from);
    }
}
