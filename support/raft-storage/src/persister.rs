//! Stable storage for the Raft state and the snapshot. Both are bytes, and are saved atomically.
//!
//! In the labs, the storage is memory that outlives a server. Real servers also keep a copy in a
//! directory (the feature `disk`).

use std::{
    collections::VecDeque,
    fmt,
    ops::Range,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::Bytes;

#[cfg(feature = "disk")]
use crate::disk;
#[cfg(feature = "disk")]
pub use crate::disk::{FORMAT, OpenError, Reason};

/// Holds two byte strings, Raft state and snapshot, both empty at first. Clones share the storage;
/// [`Persister::copy`] makes an independent one.
///
/// The Raft state can be saved as a whole, as in the course ([`Persister::save_raft_state`]), or as
/// a head and numbered records ([`Persister::save`]). The second form writes only new records, so
/// the cost of a save does not grow with the log. Both forms count towards the reported sizes.
#[derive(Clone, Debug, Default)]
pub struct Persister {
    pub(crate) stored: Arc<Mutex<StoredData>>,
    /// The storage limit in bytes, if there is one.
    pub(crate) bytes_max: Option<usize>,
    /// The disk to which changes are also written, if there is one.
    #[cfg(feature = "disk")]
    pub(crate) disk: Option<Arc<disk::DiskWriterHandle>>,
}

/// The Raft state as it is stored: a head, which every save replaces, and consecutively numbered
/// records, which a save can append or drop.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RaftState {
    /// The part that is saved whole each time.
    pub head: Bytes,
    /// Number of the first record.
    pub first: u64,
    /// The records `first`, `first + 1`, …
    pub records: VecDeque<Bytes>,
}

/// The in-memory contents of a persister, which its clones share.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoredData {
    pub(crate) state: RaftState,
    /// Sum of the lengths of all records.
    pub(crate) record_bytes: usize,
    pub(crate) snapshot: Bytes,
    /// The size of the service's data in bytes, if the service reports it.
    pub(crate) counted: Option<usize>,
    /// Whether the service itself refuses the commands for which its data has no room.
    pub(crate) is_limited_by_service: bool,
    #[cfg(feature = "disk")]
    pub(crate) note: disk::NoteAndRecoverySettings,
    pub(crate) saves: u64,
    pub(crate) watcher: Option<SaveCallback<Persister>>,
    pub(crate) listener: Option<SaveCallback<Change>>,
}

/// A callback that runs on each save.
pub(crate) struct SaveCallback<T>(Arc<dyn Fn(&T) + Send + Sync>);

impl<T> Clone for SaveCallback<T> {
    fn clone(&self) -> Self {
        SaveCallback(self.0.clone())
    }
}

impl<T> fmt::Debug for SaveCallback<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Watcher")
    }
}

/// One atomic change of the storage.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Change {
    /// The new head.
    pub head: Bytes,
    /// The numbers of the stored records to keep.
    pub keep: Range<u64>,
    /// The records to append, numbered from `keep.end`.
    pub append: Vec<Bytes>,
    /// The new snapshot, if it changes.
    pub snapshot: Option<Bytes>,
}

/// The extra bytes that a full store allows for commands that free space.
const RESERVE_FOR_DELETIONS: usize = 64 << 20;

/// How many times a server has started in this process.
static INCARNATIONS: AtomicU64 = AtomicU64::new(0);

impl Persister {
    /// Returns a new number for each start of a server. Traces use the number to tell a restarted
    /// server from its crashed predecessor, whose tasks may still write to the trace.
    pub fn next_incarnation() -> u64 {
        INCARNATIONS.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Creates empty storage.
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates storage that holds the given snapshot and Raft state. See [`RaftState`] for the
    /// meaning of the other arguments.
    pub fn holding(head: Bytes, first: u64, records: Vec<Bytes>, snapshot: Bytes) -> Self {
        let persister = Self::new();
        let change = Change { head, keep: first..first, append: records, snapshot: Some(snapshot) };
        persister.lock().apply(&change);
        persister
    }

    /// Returns an independent copy without a listener. Saves to either storage do not affect the
    /// other.
    #[must_use]
    pub fn copy(&self) -> Self {
        #[cfg(feature = "faults")]
        if let Some(left) = self.after_power_failure() {
            return left;
        }
        let stored = StoredData { watcher: None, listener: None, ..self.lock().clone() };
        let copy = Persister { bytes_max: self.bytes_max, ..Persister::new() };
        *copy.lock() = stored;
        copy
    }

    /// Limits the Raft state and the snapshot together to `bytes_max` bytes. A leader refuses a
    /// command that does not fit ([`Persister::has_room`]). All other saves ignore the limit.
    #[must_use]
    pub fn limited(self, bytes_max: usize) -> Self {
        Persister { bytes_max: Some(bytes_max), ..self }
    }

    /// Returns the storage limit in bytes, if there is one.
    pub fn bytes_max(&self) -> Option<usize> {
        self.bytes_max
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
        let stored = self.lock();
        stored.counted.unwrap_or_else(|| stored.log_bytes() + stored.snapshot.len())
    }

    /// Returns whether `bytes` more bytes fit within the limit.
    pub fn has_room(&self, bytes: usize) -> bool {
        self.bytes_max.is_none_or(|limit| self.used_bytes() + bytes <= limit)
    }

    /// Returns whether a leader may accept a command of this size. If the service reports how much
    /// it has stored, a full store accepts a little more, because a command that deletes data must
    /// itself fit into the log. The limit then applies to the log and to the store separately.
    pub fn takes(&self, bytes: usize) -> bool {
        let Some(limit) = self.bytes_max else { return true };
        let stored = self.lock();
        let Some(counted) = stored.counted else {
            return stored.log_bytes() + stored.snapshot.len() + bytes <= limit;
        };
        let counted = if stored.is_limited_by_service { 0 } else { counted };
        counted.max(stored.log_bytes()) + bytes <= limit + RESERVE_FOR_DELETIONS
    }

    /// Registers `watcher`, which the saving task calls after each save. This lets a test crash the
    /// server between two saves. The server may hold its locks, so `watcher` must not call it.
    pub fn watch(&self, watcher: impl Fn(&Persister) + Send + Sync + 'static) {
        self.lock().watcher = Some(SaveCallback(Arc::new(watcher)));
    }

    /// Registers `listener`, which is called with each change before any watcher. This is for a
    /// server that runs in a separate process from its storage. The listener must not use this
    /// storage.
    pub fn listen(&self, listener: impl Fn(&Change) + Send + Sync + 'static) {
        self.lock().listener = Some(SaveCallback(Arc::new(listener)));
    }

    /// Saves one change atomically. With a disk, the change is durable when this method returns.
    ///
    /// # Panics
    /// If the change would leave a gap in the numbering of the records.
    pub fn save(&self, change: Change) {
        self.save_later(change);
        #[cfg(feature = "disk")]
        if let Some(disk) = &self.disk {
            disk.block_until_durable();
        }
    }

    /// Like [`Persister::save`], but does not wait for a disk: **no message may depend on the
    /// change before [`Persister::flushed`] has returned.** In memory there is nothing to wait for.
    ///
    /// # Panics
    /// In the same cases as [`Persister::save`].
    pub fn save_later(&self, change: Change) {
        let watcher = {
            let mut stored = self.lock();
            stored.saves += 1;
            stored.apply(&change);
            if let Some(SaveCallback(notify)) = &stored.listener {
                notify(&change);
            }
            #[cfg(feature = "disk")]
            if let Some(disk) = &self.disk {
                disk.queue_change(change);
            }
            stored.watcher.clone()
        };
        // The lock is released first, because the watcher may read the storage.
        if let Some(SaveCallback(notify)) = watcher {
            notify(self);
        }
    }

    /// Waits until everything saved so far is durable.
    ///
    /// # Cancel safety
    /// The future only waits, so it can be dropped at any time.
    pub async fn flushed(&self) {
        #[cfg(feature = "disk")]
        if let Some(disk) = &self.disk {
            disk.wait_until_flushed().await;
        }
    }

    /// Writes a snapshot to the disk while other saves continue, and returns it once it is written.
    /// A [`Change`] that carries the returned bytes then costs no more to write than any other
    /// change, and the operating system can reclaim their memory. Returns `None` if a newer
    /// snapshot has replaced this one. Without a disk, the snapshot is returned at once.
    ///
    /// # Cancel safety
    /// If the future is dropped, the file may still be written, but the saved state does not
    /// change.
    pub async fn prepared(&self, snapshot: Bytes) -> Option<Bytes> {
        #[cfg(feature = "disk")]
        if let Some(disk) = &self.disk {
            return disk.queue_snapshot(snapshot).await.ok();
        }
        Some(snapshot)
    }

    /// Returns whether the storage uses a disk, in which case saves take time.
    pub fn is_on_disk(&self) -> bool {
        #[cfg(feature = "disk")]
        return self.disk.is_some();
        #[cfg(not(feature = "disk"))]
        false
    }

    /// Returns whether this is storage as in the labs: in memory, never replaced, and without a
    /// limit. Any other storage requires the crate `raft-durable`.
    pub fn is_plain_memory(&self) -> bool {
        #[cfg(feature = "disk")]
        if self.is_on_disk() || self.is_replaceable() {
            return false;
        }
        self.bytes_max.is_none()
    }

    /// Saves the Raft state as one byte string, and leaves the snapshot as it is.
    pub fn save_raft_state(&self, state: &[u8]) {
        self.save(Change { head: Bytes::copy_from_slice(state), ..Change::default() });
    }

    /// Saves the Raft state and the snapshot atomically.
    pub fn save_state_and_snapshot(&self, state: &[u8], snapshot: &[u8]) {
        let snapshot = Some(Bytes::copy_from_slice(snapshot));
        self.save(Change { head: Bytes::copy_from_slice(state), snapshot, ..Change::default() });
    }

    /// Returns the Raft state as a head and records.
    pub fn raft_state(&self) -> RaftState {
        self.lock().state.clone()
    }

    /// Returns the Raft state as one byte string, which is empty if nothing was saved.
    pub fn read_raft_state(&self) -> Vec<u8> {
        let state = self.raft_state();
        let mut bytes = state.head.to_vec();
        state.records.iter().for_each(|record| bytes.extend_from_slice(record));
        bytes
    }

    /// Returns the snapshot, which is empty if none was saved.
    pub fn read_snapshot(&self) -> Bytes {
        self.lock().snapshot.clone()
    }

    /// Returns the size of the Raft state in bytes, including the log but not the snapshot.
    pub fn raft_state_size(&self) -> usize {
        self.lock().log_bytes()
    }

    /// Returns the size of the snapshot in bytes.
    pub fn snapshot_size(&self) -> usize {
        self.lock().snapshot.len()
    }

    /// Returns the number of saves, including those to the storage that this one was copied from.
    pub fn saves(&self) -> u64 {
        self.lock().saves
    }

    /// Returns how many of the saves are durable. Without a disk, every save is durable at once.
    pub fn durable_saves(&self) -> u64 {
        // Hold the lock across both reads. A save in between could make the number of waiting saves
        // exceed the total.
        let stored = self.lock();
        #[cfg(feature = "disk")]
        if let Some(disk) = &self.disk {
            return stored.saves - disk.pending_save_count();
        }
        stored.saves
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, StoredData> {
        self.stored.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl StoredData {
    /// Returns the size of the Raft state in bytes: the head and all records.
    pub(crate) fn log_bytes(&self) -> usize {
        self.state.head.len() + self.record_bytes
    }

    pub(crate) fn apply(&mut self, change: &Change) {
        self.retain_records(&change.keep);
        self.record_bytes += change.append.iter().map(Bytes::len).sum::<usize>();
        self.state.records.extend(change.append.iter().cloned());
        self.state.head = change.head.clone();
        if let Some(snapshot) = &change.snapshot {
            self.snapshot = snapshot.clone();
        }
    }

    /// Drops all records whose numbers are outside `keep`. Panics if `keep` includes a record that
    /// is not stored.
    fn retain_records(&mut self, keep: &Range<u64>) {
        let end = self.state.first + self.state.records.len() as u64;
        assert!(
            keep.is_empty() || keep.end <= end,
            "the change keeps records {end}..{}, but they are missing in storage",
            keep.end
        );
        let first = self.state.first;
        assert!(
            keep.is_empty() || keep.start >= first,
            "the change keeps records {}..{first}, but they are missing in storage",
            keep.start
        );
        while self.state.first + (self.state.records.len() as u64) > keep.end
            && let Some(record) = self.state.records.pop_back()
        {
            self.record_bytes -= record.len();
        }
        while self.state.first < keep.start
            && let Some(record) = self.state.records.pop_front()
        {
            self.record_bytes -= record.len();
            self.state.first += 1;
        }
        if self.state.records.is_empty() {
            self.state.first = keep.end;
        }
    }
}
