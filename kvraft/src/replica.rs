//! One server's copy of the state machine, and the decision when to take a snapshot of it.

use raft::Persister;

use crate::{machine::StateMachine, type_checks::restore_or_panic};

/// A state machine together with its storage.
pub(crate) struct Replica<S> {
    pub(crate) machine: S,
    persister: Persister,
    raft_state_bytes_max: Option<usize>,
    /// The size of the commands that were applied since the last snapshot. The next snapshot would
    /// let Raft discard this many bytes of its log.
    applied_bytes: usize,
    /// The size of the last snapshot, used to estimate the size of the next.
    snapshot_bytes: usize,
}

impl<S: StateMachine> Replica<S> {
    /// Creates a replica, and restores `machine` from the stored snapshot if there is one.
    pub(crate) fn from_stored_snapshot(
        machine: S,
        persister: Persister,
        raft_state_bytes_max: Option<usize>,
    ) -> Self {
        let snapshot = persister.read_snapshot();
        let mut replica = Replica {
            machine,
            persister,
            raft_state_bytes_max,
            applied_bytes: 0,
            snapshot_bytes: 0,
        };
        if !snapshot.is_empty() {
            replica.install_snapshot(&snapshot);
        }
        replica
    }

    pub(crate) fn machine(&self) -> &S {
        &self.machine
    }

    pub(crate) fn apply(&mut self, command: S::Command) -> S::Output {
        self.machine.apply(command)
    }

    // lab: 3B
    /// Replaces the state machine's state with a snapshot. `restore_or_panic` decodes it.
    pub(crate) fn install_snapshot(&mut self, snapshot: &[u8]) {
        restore_or_panic(&mut self.machine, snapshot);
        self.applied_bytes = 0;
        self.snapshot_bytes = snapshot.len();
    }

    /// Records that an entry of this size was applied, and returns a snapshot to save if one is
    /// due. Call this after every entry.
    pub(crate) fn record_entry_and_snapshot_if_due(
        &mut self,
        entry_bytes: usize,
    ) -> Option<Vec<u8>> {
        self.applied_bytes += entry_bytes;
        self.snapshot_if_due(self.raft_state_bytes_max?)
    }

    // lab: 3B
    /// Returns a snapshot if the size of Raft's state approaches `bytes_max` (§7). Any threshold
    /// from half of that limit to the limit itself will do.
    ///
    /// A snapshot frees `applied_bytes`, which then starts again at 0. Skips a snapshot that would
    /// free less than a quarter of the limit.
    fn snapshot_if_due(&mut self, bytes_max: usize) -> Option<Vec<u8>> {
        if !self.snapshot_is_due(bytes_max) {
            return None;
        }
        self.applied_bytes = 0;
        Some(self.encode_snapshot())
    }

    // lab: 3B, helper
    /// A snapshot is due when Raft's state reaches three quarters of the limit, which leaves room
    /// for entries that arrive in the meantime. It must also free at least a quarter of the limit.
    /// Otherwise, a log full of unapplied entries would trigger a useless snapshot after every
    /// entry.
    fn snapshot_is_due(&self, bytes_max: usize) -> bool {
        self.applied_bytes >= bytes_max / 4 && self.persister.raft_state_size() >= bytes_max / 4 * 3
    }

    /// Returns a snapshot of the state machine.
    fn encode_snapshot(&mut self) -> Vec<u8> {
        let mut snapshot = Vec::with_capacity(self.snapshot_bytes + self.snapshot_bytes / 4);
        self.machine.snapshot(&mut snapshot);
        self.snapshot_bytes = snapshot.len();
        snapshot
    }
}

#[cfg(test)]
mod tests;
