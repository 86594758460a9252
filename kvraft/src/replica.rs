//! One server's copy of the state machine, and the decision when to take a snapshot of it.

use std::mem;

use labgob::{DecodeError, Decoder, VariantDigest};
use raft::Persister;

use crate::machine::StateMachine;

/// A function that appends a snapshot of a state machine to a buffer.
pub(crate) type WriteSnapshot<S> = fn(&mut S, &mut Vec<u8>);

/// A state machine together with its storage.
pub(crate) struct Replica<S> {
    pub(crate) machine: S,
    pub(crate) persister: Persister,
    pub(crate) raft_state_bytes_max: Option<usize>,
    /// The size of the commands that were applied since the last snapshot. The next snapshot would
    /// let Raft discard this many bytes of its log.
    pub(crate) applied_bytes: usize,
    /// The size of the last snapshot, used to estimate the size of the next.
    snapshot_bytes: usize,
    /// Calls [`StateMachine::snapshot`]. A [`Server`](crate::Server) also checks that the snapshot
    /// can be read, because it will replace the log.
    pub(crate) write_snapshot: WriteSnapshot<S>,
    /// Whether the next snapshot is restored on trial. That applies to the first one on a disk.
    is_trial_due: bool,
}

impl<S: StateMachine> Replica<S> {
    /// Creates a replica, and restores `machine` from the stored snapshot if there is one.
    pub(crate) fn from_stored_snapshot(
        machine: S,
        persister: Persister,
        raft_state_bytes_max: Option<usize>,
        write_snapshot: WriteSnapshot<S>,
    ) -> Self {
        let is_trial_due = !S::HAS_FROZEN_FORMAT && check_command_layout::<S>(&persister);
        let snapshot = persister.read_snapshot();
        let mut replica = Replica {
            machine,
            persister,
            raft_state_bytes_max,
            applied_bytes: 0,
            snapshot_bytes: 0,
            write_snapshot,
            is_trial_due,
        };
        if !snapshot.is_empty() {
            replica.install_snapshot(&snapshot);
        }
        replica.report_size();
        replica
    }

    pub(crate) fn machine(&self) -> &S {
        &self.machine
    }

    pub(crate) fn apply(&mut self, command: S::Command) -> S::Output {
        let output = self.machine.apply(command);
        // A real server must report the new size before it replies, because the client's next write
        // may need the space that this command has freed.
        self.report_size();
        output
    }

    // lab: 3B
    /// Replaces the state machine's state with a snapshot.
    pub(crate) fn install_snapshot(&mut self, snapshot: &[u8]) {
        restore(&mut self.machine, snapshot).unwrap_or_else(|error| unreadable("snapshot", &error));
        self.applied_bytes = 0;
        self.snapshot_bytes = snapshot.len();
        self.report_size();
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
    /// Returns a snapshot if Raft's state is approaching `bytes_max` and a snapshot would free
    /// enough of it (§7).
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
        self.next_snapshot_writer()(&mut self.machine, &mut snapshot);
        self.snapshot_bytes = snapshot.len();
        snapshot
    }

    /// Returns the function that writes the next snapshot into an empty buffer.
    pub(crate) fn next_snapshot_writer(&mut self) -> impl FnOnce(&mut S, &mut Vec<u8>) + use<S> {
        let (write_snapshot, is_trial) = (self.write_snapshot, mem::take(&mut self.is_trial_due));
        move |machine, out| {
            write_snapshot(machine, out);
            if is_trial {
                out.clear();
                let ((), written) = VariantDigest::of_values_encoded_by(|| machine.snapshot(out));
                restore_on_trial(machine, out, written);
            }
        }
    }

    /// Reports the state machine's size to a storage with a size limit. The lab's storage has none.
    pub(crate) fn report_size(&self) {
        #[cfg(feature = "programs")]
        if self.persister.bytes_max().is_some() {
            self.persister.count(self.machine.bytes());
        }
    }
}

/// Restores `machine` from a snapshot, of which no byte may be left over.
pub(crate) fn restore(machine: &mut impl StateMachine, snapshot: &[u8]) -> Result<(), DecodeError> {
    let mut decoder = Decoder::new(snapshot);
    machine.restore(&mut decoder).and_then(|()| decoder.finish())
}

/// Restores `machine` from a snapshot whose variants have the digest `written`, and panics if that
/// fails or gives other variants.
pub(crate) fn restore_on_trial<S: StateMachine>(
    machine: &mut S,
    snapshot: &[u8],
    written: VariantDigest,
) {
    const UNREADABLE: &str = "this service has written a snapshot that it cannot read";
    restore(machine, snapshot).expect(UNREADABLE);
    let mut again = Vec::with_capacity(snapshot.len());
    let ((), restored) = VariantDigest::of_values_encoded_by(|| machine.snapshot(&mut again));
    written.check_decoded::<S>(restored).expect(UNREADABLE);
}

/// Panics if the storage's directory has commands that the service could misread. Returns whether
/// there is a directory.
fn check_command_layout<S: StateMachine>(persister: &Persister) -> bool {
    let checked = persister.update_command_layout(|recorded| {
        labgob::check_layout_change::<S::Command>(recorded, S::SAME_BYTES_AS).map_err(|change| {
            format!(
                "{change}Undo the change, and add new variants only at the end. If the bytes mean \
                 the same, add the layout's number to `StateMachine::SAME_BYTES_AS`"
            )
        })
    });
    checked.unwrap_or_else(|error| panic!("this service refuses its log in {error}"))
}

/// Panics because the log or a snapshot cannot be decoded.
pub(crate) fn unreadable(data: &str, error: &DecodeError) -> ! {
    panic!(
        "this service cannot read its {data}, perhaps because a stored type has changed: {error}"
    )
}
