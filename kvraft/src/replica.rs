//! One server's copy of the state machine, and the decision when to take a snapshot of it.

use labgob::Decoder;
use raft::Persister;

use crate::machine::StateMachine;

/// A state machine together with its storage.
pub(crate) struct Replica<S> {
    machine: S,
    persister: Persister,
    raft_state_bytes_max: Option<usize>,
    /// The size of the commands that were applied since the last snapshot. This is how much the
    /// next snapshot would let Raft discard.
    applied_bytes: usize,
    /// The size of the last snapshot, used to estimate the size of the next.
    snapshot_bytes: usize,
}

impl<S: StateMachine> Replica<S> {
    /// Creates a replica, and restores `machine` from the stored snapshot if there is one.
    pub(crate) fn restored(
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
            replica.install(&snapshot);
        }
        #[cfg(feature = "programs")]
        replica.count();
        replica
    }

    pub(crate) fn machine(&self) -> &S {
        &self.machine
    }

    /// Gives mutable access to the state machine. Use it only for reads, which change nothing.
    #[cfg(feature = "read-index")]
    pub(crate) fn machine_mut(&mut self) -> &mut S {
        &mut self.machine
    }

    pub(crate) fn apply(&mut self, command: S::Command) -> S::Output {
        let output = self.machine.apply(command);
        #[cfg(feature = "programs")]
        self.count();
        output
    }

    /// Reports the state machine's size to the storage, if the storage has a size limit. This must
    /// happen before the client gets its reply, because the client's next write may need space that
    /// this one has freed.
    #[cfg(feature = "programs")]
    fn count(&self) {
        if self.persister.bytes_max().is_some() {
            self.persister.count(self.machine.bytes());
        }
    }

    /// If the state machine can be copied cheaply, switches to making snapshots from copies, and
    /// returns the limit on the log's size in bytes. From then on, [`Replica::snapshot_after`]
    /// makes no snapshots.
    #[cfg(feature = "programs")]
    pub(crate) fn has_copies(&mut self) -> Option<usize> {
        if self.machine.copy().is_some() { self.raft_state_bytes_max.take() } else { None }
    }

    /// Returns a copy of the state machine to make a snapshot from, if a snapshot is due.
    #[cfg(feature = "programs")]
    pub(crate) fn copy_if_due(&mut self, log_bytes: usize) -> Option<S> {
        let is_due = self.applied_bytes >= (log_bytes / 3).max(1)
            && self.persister.raft_state_size() >= log_bytes;
        if !is_due {
            return None;
        }
        self.applied_bytes = 0;
        self.machine.copy()
    }

    /// Replaces the state machine with that of `other`, and returns the old one.
    #[cfg(feature = "programs")]
    pub(crate) fn replace(&mut self, other: Replica<S>) -> S {
        self.applied_bytes = 0;
        let before = std::mem::replace(&mut self.machine, other.machine);
        self.count();
        before
    }

    // lab: 3B
    /// Replaces the state machine's state with a snapshot.
    pub(crate) fn install(&mut self, snapshot: &[u8]) {
        let mut decoder = Decoder::new(snapshot);
        let restored = self.machine.restore(&mut decoder).and_then(|()| decoder.finish());
        restored.unwrap_or_else(|error| panic!("this service cannot read its snapshot: {error}"));
        self.applied_bytes = 0;
        self.snapshot_bytes = snapshot.len();
        #[cfg(feature = "programs")]
        self.count();
    }

    /// Records that an entry of this size was applied, and returns a snapshot to save if one is
    /// due. Call this after every entry.
    pub(crate) fn snapshot_after(&mut self, entry_bytes: usize) -> Option<Vec<u8>> {
        self.applied_bytes += entry_bytes;
        self.snapshot_if_due(self.raft_state_bytes_max?)
    }

    // lab: 3B
    /// Returns a snapshot if Raft's state is approaching `bytes_max` and a snapshot would free
    /// enough of it (§7).
    fn snapshot_if_due(&mut self, bytes_max: usize) -> Option<Vec<u8>> {
        if !self.snapshot_is_due(bytes_max) {
            return None;
        }
        let mut snapshot = Vec::with_capacity(self.snapshot_bytes + self.snapshot_bytes / 4);
        self.machine.snapshot(&mut snapshot);
        self.applied_bytes = 0;
        self.snapshot_bytes = snapshot.len();
        Some(snapshot)
    }

    // lab: 3B, helper
    /// A snapshot is due when Raft's state reaches three quarters of the limit, which leaves room
    /// for entries that arrive in the meantime. It must also free at least a quarter of the limit.
    /// Otherwise, a log full of unapplied entries would trigger a useless snapshot after every
    /// entry.
    fn snapshot_is_due(&self, bytes_max: usize) -> bool {
        self.applied_bytes >= bytes_max / 4 && self.persister.raft_state_size() >= bytes_max / 4 * 3
    }
}
