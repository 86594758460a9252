//! Enforces the size limit of a store at its leader, and so for every client.
//!
//! The leader admits a write if it fits together with the writes that are in the log but have not
//! been applied yet. A command that adds no data, such as a deletion, is always admitted.
//!
//! A write that does not fit cannot simply be answered with an error, because an earlier attempt at
//! the same request may take effect. So the leader logs a *refusal* in its place, which has the same
//! client ID and serial number and changes nothing. The session table then gives every attempt the
//! result of whichever entry comes first.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, PoisonError},
};

use kvraft::{NotLeader, rsm::StartedCommand};
use labgob::ENCODED_BYTES_MAX;
use raft::{Index, Term};
use raft_disk::Storage;
use raft_durable::DurableRaft;

use crate::{DurableMachine, DurableRsm};

/// The most that data and sessions may take in a snapshot, which must fit into one message. The
/// rest is for configurations and for the long replies that even a full store keeps.
const SNAPSHOT_BYTES_MAX: usize = ENCODED_BYTES_MAX - (4 << 20);
/// Data is admitted only while data and sessions together stay below this size. Sessions also grow
/// in a full store, and the rest of a snapshot is left to them.
const ADMITTED_BYTES_MAX: usize = ENCODED_BYTES_MAX - (32 << 20);
/// How far arriving shards may exceed the limit. No client can use a shard until it has arrived.
const TRANSFER_ALLOWANCE_BYTES: usize = 64 << 20;

/// The most bytes that a command can add to a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Growth {
    /// The growth from a client's command, which is 0 for a read or a deletion.
    Client(usize),
    /// The growth from data that another group hands over.
    Transfer(usize),
}

/// Decides which commands one server admits to its log.
pub(crate) struct StoreLimit {
    persister: Storage,
    /// Lock this before Raft and the storage, and never before the state machine.
    usage: Mutex<UnreportedUsage>,
}

/// The space that the size which the state machine reports does not include.
#[derive(Default)]
struct UnreportedUsage {
    /// The size of the sessions when they were last measured.
    session_bytes: usize,
    /// The growth from all admitted commands that have not been applied.
    reserved_bytes: usize,
    /// The part of `reserved_bytes` that belongs to each log entry.
    reserved_by_entry: BTreeMap<Index, usize>,
    applied: Index,
    /// The term in which the entries were admitted.
    term: Term,
    /// The last entry that was in the log before those, and whose growth is therefore unknown.
    last_inherited: Index,
}

/// Whether a store has room for a command.
enum Room {
    Reserved,
    /// That depends on entries that have not been applied yet.
    Unknown,
    Full,
}

impl<S: DurableMachine> DurableRsm<S> {
    /// Appends a command to the log, or a refusal if the command does not fit. If it cannot be
    /// refused, or may fit soon, returns the error that makes its sender try again.
    pub(crate) fn admit(
        &self,
        command: S::Command,
    ) -> Result<StartedCommand<S::Output>, NotLeader> {
        let store = &self.shared.limit;
        let Some(limit) = store.persister.bytes_max().filter(|_| S::ENFORCES_LIMIT) else {
            return self.start(command);
        };
        let (bytes, limit) = match S::growth(&command) {
            Growth::Client(0) => return self.start(command),
            Growth::Client(bytes) => (bytes, limit),
            Growth::Transfer(bytes) => (bytes, limit + TRANSFER_ALLOWANCE_BYTES),
        };
        match store.reserve(self.raft(), bytes, limit) {
            Room::Reserved => {
                let started = self.start(command);
                let index = started.as_ref().ok().map(|((index, _), _)| *index);
                store.lock_usage().assign_reservation(bytes, index);
                started
            }
            // A duplicate adds nothing, and its sender must learn that it was executed.
            _ if self.inspect(|machine| machine.stored_output(&command)).is_some() => {
                self.start(command)
            }
            Room::Unknown => Err(NotLeader),
            Room::Full => self.start(S::refusal(command).ok_or(NotLeader)?),
        }
    }
}

impl StoreLimit {
    pub(crate) fn new(persister: Storage) -> Self {
        StoreLimit { persister, usage: Mutex::default() }
    }

    fn lock_usage(&self) -> MutexGuard<'_, UnreportedUsage> {
        self.usage.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reserves `bytes` if they fit within `limit`, whatever the unapplied entries do.
    fn reserve(&self, raft: &DurableRaft, bytes: usize, limit: usize) -> Room {
        let mut usage = self.lock_usage();
        let (term, log) = raft.term_and_log_indices();
        if usage.term != term {
            usage.release_up_to(Index::MAX);
            (usage.term, usage.last_inherited) = (term, log.last().unwrap_or_default());
        }
        let is_behind = usage.applied < usage.last_inherited;
        // The size of the log serves as an estimate for what the inherited entries may add.
        let inherited_bytes = if is_behind { self.persister.raft_state_size() } else { 0 };
        let (needed, limit) = (self.persister.used_bytes() + bytes, usage.limit_for_data(limit));
        if needed + usage.reserved_bytes + inherited_bytes <= limit {
            usage.reserved_bytes += bytes;
            Room::Reserved
        } else if needed <= limit || is_behind {
            Room::Unknown
        } else {
            Room::Full
        }
    }

    /// Records that the size which the state machine reports includes the entries up to `index`.
    pub(crate) fn record_applied(&self, index: Index) {
        let mut usage = self.lock_usage();
        usage.applied = index;
        usage.release_up_to(index);
    }

    /// Measures the sessions of `machine`, and returns the limit that they leave for its data.
    pub(crate) fn measure_sessions<S: DurableMachine>(&self, machine: &S) -> Option<usize> {
        let limit = self.persister.bytes_max()?;
        if !S::ENFORCES_LIMIT {
            return Some(limit);
        }
        let session_bytes = machine.session_bytes();
        let mut usage = self.lock_usage();
        usage.session_bytes = session_bytes;
        Some(usage.limit_for_data(limit))
    }

    /// Returns whether `machine`, whose sessions have just been measured, is too large for a
    /// snapshot. Such a store keeps its log until enough keys have been deleted.
    pub(crate) fn exceeds_snapshot<S: DurableMachine>(&self, machine: &S) -> bool {
        let bytes = machine.bytes().unwrap_or_default() + self.lock_usage().session_bytes;
        S::ENFORCES_LIMIT && bytes > SNAPSHOT_BYTES_MAX
    }
}

impl UnreportedUsage {
    /// Returns `limit`, or less if that much data would not fit into a snapshot with the sessions.
    fn limit_for_data(&self, limit: usize) -> usize {
        limit.min(ADMITTED_BYTES_MAX.saturating_sub(self.session_bytes))
    }

    /// Keeps reserved bytes until the entry at `index` is applied. Releases them at once if that
    /// has happened already, or if the command has got no entry.
    fn assign_reservation(&mut self, bytes: usize, index: Option<Index>) {
        match index.filter(|index| *index > self.applied) {
            Some(index) => *self.reserved_by_entry.entry(index).or_default() += bytes,
            None => self.reserved_bytes -= bytes,
        }
    }

    fn release_up_to(&mut self, last: Index) {
        while let Some(entry) = self.reserved_by_entry.first_entry()
            && *entry.key() <= last
        {
            self.reserved_bytes -= entry.remove();
        }
    }
}
