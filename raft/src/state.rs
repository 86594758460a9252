//! *State*, as in Figure 2.

use std::time::Duration;

use bytes::Bytes;
use rand::{SeedableRng, rngs::SmallRng};

use crate::{
    Index, ServerId, Status, Term, Time,
    log::{Entry, Log},
    ready::{Head, Message},
    trace::trace,
};

/// One Raft server without clock, network and storage. Time, messages and a seed go in; [`Ready`](crate::ready::Ready) comes out.
#[derive(Debug)]
pub struct Core {
    // --- Persistent state on all servers (Figure 2) ---
    pub(crate) current_term: Term,
    pub(crate) voted_for: Option<ServerId>,
    pub(crate) log: Log,
    /// The service's state up to `log.last_included_index()` (§7); empty without a snapshot.
    pub(crate) snapshot: Bytes,

    // --- Volatile state on all servers (Figure 2) ---
    pub(crate) commit_index: Index,
    /// Index of the last entry offered to the service, which may not have taken it yet.
    pub(crate) last_applied: Index,

    // --- Follower, candidate or leader ---
    pub(crate) role: Role,

    // --- Identity and timer ---
    pub(crate) me: ServerId,
    /// Its name in traces, which may show several groups.
    pub(crate) name: String,
    /// Distinguishes this start of the server from earlier ones, whose tasks may still write to the trace.
    pub(crate) incarnation: u64,
    pub(crate) servers: usize,
    pub(crate) election_deadline: Time,
    pub(crate) rng: SmallRng,

    // --- Work that `node.rs` has not taken yet ---
    pub(crate) unsaved: Unsaved,
    /// On a disk: the last durable entry, and the term in which it was saved. `None` in the labs, where a save takes no time.
    pub(crate) durable: Option<(Term, Index)>,
    pub(crate) messages: Vec<Message>,
    pub(crate) next_seq: u64,
    /// A snapshot from a leader that the service has not seen yet.
    pub(crate) snapshot_to_apply: bool,
}

/// What differs from the state in storage.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Unsaved {
    pub(crate) term_or_vote: bool,
    /// The log differs from this index on.
    pub(crate) log_from: Option<Index>,
    pub(crate) snapshot: bool,
}

/// A server's role, with the state that only this role has.
#[derive(Debug)]
pub(crate) enum Role {
    Follower,
    /// With the servers that have voted for it.
    Candidate {
        votes: Vec<bool>,
    },
    Leader(LeaderState),
}

/// Volatile state on leaders, reinitialised after election (Figure 2).
#[derive(Debug)]
pub(crate) struct LeaderState {
    /// What the leader knows of each server, itself included.
    pub(crate) progress: Vec<Progress>,
    /// The latest `commit_index`, and the time at which it was reached.
    pub(crate) last_commit: (Index, Time),
}

/// What a leader knows of one server.
#[derive(Clone, Debug)]
pub(crate) struct Progress {
    /// Index of the next log entry to send to it.
    pub(crate) next_index: Index,
    /// Highest log entry known to be replicated on it.
    pub(crate) match_index: Index,
    /// `seq` of the latest request to it, until that is answered or fails. New entries wait for this, or for a heartbeat.
    pub(crate) in_flight: Option<u64>,
    /// When its next heartbeat is due.
    pub(crate) heartbeat_due: Time,
    /// Our `commit_index` when the latest request to it was sent.
    pub(crate) commit_sent: Index,
}

impl LeaderState {
    /// The state of a new leader: every heartbeat is due now.
    pub(crate) fn new(servers: usize, last_log_index: Index, commit_index: Index, now: Time) -> Self {
        let progress = Progress {
            next_index: last_log_index + 1,
            match_index: 0,
            in_flight: None,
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

/// What was found in storage at the start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Saved {
    /// Term, vote, and where the log begins.
    pub head: Head,
    /// The entries after `head.last_included_index`.
    pub entries: Vec<Entry>,
    /// The snapshot, empty if there is none.
    pub snapshot: Bytes,
}

impl Core {
    /// A server as it comes up: a follower with what was saved, or with nothing (term 0, empty log).
    ///
    /// `me` is its number among `servers`; `seed` feeds its election timeouts; `now` is always the time since the server started.
    pub fn new(me: ServerId, servers: usize, saved: Saved, seed: u64, now: Time) -> Self {
        let Saved { head, entries, snapshot } = saved;
        let mut core = Core {
            current_term: head.current_term,
            voted_for: head.voted_for,
            log: Log::restore(head.last_included_index, head.last_included_term, entries),
            snapshot,
            // What a snapshot covers was committed, and the service restores it by itself.
            commit_index: head.last_included_index,
            last_applied: head.last_included_index,
            role: Role::Follower,
            me,
            name: me.to_string(),
            incarnation: 0,
            servers,
            election_deadline: Duration::ZERO,
            rng: SmallRng::seed_from_u64(seed),
            unsaved: Unsaved::default(),
            durable: None,
            messages: Vec::new(),
            next_seq: 0,
            snapshot_to_apply: false,
        };
        core.reset_election_timer(now);
        core
    }

    /// Sets its name in traces, and a number that is unique to this start of this server.
    pub fn named(mut self, name: String, incarnation: u64) -> Self {
        self.name = name;
        self.incarnation = incarnation;
        trace!(self, "TERM", "comes up");
        self
    }

    /// The current term, and whether this server believes it is the leader.
    pub fn state(&self) -> (Term, bool) {
        (self.current_term, matches!(self.role, Role::Leader(_)))
    }

    /// Whether this server leads, and all that is uncommitted in its log is of older terms (§5.4.2).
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

    /// The log, for tests and reports.
    pub fn log(&self) -> &Log {
        &self.log
    }

    /// More than half of the servers.
    pub(crate) fn majority(&self) -> usize {
        self.servers / 2 + 1
    }

    pub(crate) fn peers(&self) -> impl Iterator<Item = ServerId> + use<> {
        let me = self.me;
        (0..self.servers).filter(move |&peer| peer != me)
    }

    /// Term and vote, and where the log begins.
    pub(crate) fn head(&self) -> Head {
        Head {
            current_term: self.current_term,
            voted_for: self.voted_for,
            last_included_index: self.log.last_included_index(),
            last_included_term: self.log.last_included_term(),
        }
    }

    /// Notes that the stored log is out of date from `index` on.
    pub(crate) fn log_changed_from(&mut self, index: Index) {
        let from = self.unsaved.log_from.map_or(index, |earlier| earlier.min(index));
        self.unsaved.log_from = Some(from);
    }

    // --- Only on a disk, where a save takes time ---

    /// For a disk: `server/on_disk.rs` calls [`Core::saved`] when a save is done.
    pub fn saved_later(mut self) -> Self {
        self.durable = Some((0, 0));
        self
    }

    /// A save that began in `term` is on the disk, up to `index`. A leader may raise its own `match_index` to that.
    pub fn saved(&mut self, term: Term, index: Index) {
        if self.durable.is_some_and(|durable| durable < (term, index)) {
            self.durable = Some((term, index));
            self.advance_commit_index();
        }
    }

    /// The leader's own `match_index`: its last index in the labs, its last durable index on a disk.
    pub(crate) fn last_durable_index(&self) -> Index {
        match self.durable {
            None => self.log.last_index(),
            Some((term, index)) if term == self.current_term => index,
            // What was saved in an older term may have been replaced since.
            Some(_) => 0,
        }
    }
}
