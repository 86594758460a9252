//! The size limit of a storage.

use crate::{Storage, storage::Settings};

/// The extra bytes that a full store allows for commands that free space.
const RESERVE_FOR_DELETIONS: usize = 64 << 20;

impl Storage {
    /// Limits the Raft state and the snapshot together to `bytes_max` bytes. A leader refuses a
    /// command that does not fit ([`Storage::has_room`]). All other saves ignore the limit.
    #[must_use]
    pub fn limited(self, bytes_max: usize) -> Self {
        self.lock().bytes_max = Some(bytes_max);
        self
    }

    /// Returns the storage limit in bytes, if there is one.
    pub fn bytes_max(&self) -> Option<usize> {
        self.lock().bytes_max
    }

    /// Sets the number of bytes that the service has stored, or `None` if the service does not know
    /// it. From now on this number counts against the limit instead of the size of the log and the
    /// snapshot, which keep overwritten values until the next snapshot.
    pub fn count(&self, bytes: Option<usize>) {
        self.lock().counted = bytes;
    }

    /// Declares that the service itself refuses the commands for which its data has no room. A
    /// leader then limits only the log, so that even an overfull store accepts deletions.
    pub fn leave_limit_to_service(&self) {
        self.lock().is_limited_by_service = true;
    }

    /// Returns the number of bytes that currently count against the limit.
    pub fn used_bytes(&self) -> usize {
        let counted = self.lock().counted;
        counted.unwrap_or_else(|| self.raft_state_size() + self.snapshot_size())
    }

    /// Returns whether `bytes` more bytes fit within the limit.
    pub fn has_room(&self, bytes: usize) -> bool {
        self.bytes_max().is_none_or(|limit| self.used_bytes() + bytes <= limit)
    }

    /// Returns whether a leader may accept a command of this size. If the service reports how much
    /// it has stored, a full store accepts a little more, because a command that deletes data must
    /// itself fit into the log. The limit then applies to the log and to the store separately.
    pub fn takes(&self, bytes: usize) -> bool {
        let Settings { bytes_max, counted, is_limited_by_service, .. } = *self.lock();
        let Some(limit) = bytes_max else { return true };
        let Some(counted) = counted else { return self.has_room(bytes) };
        let counted = if is_limited_by_service { 0 } else { counted };
        counted.max(self.raft_state_size()) + bytes <= limit + RESERVE_FOR_DELETIONS
    }
}
