//! Stable storage: Raft state and snapshot, as bytes, saved together or not at all.
//!
//! The labs' storage is memory that outlives a server. Real servers keep a copy in a folder (`server/disk`).

#[cfg(feature = "disk")]
#[path = "../server/disk/mod.rs"]
mod disk;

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
pub use disk::{FORMAT, OpenError, Reason};

/// Holds two byte strings, Raft state and snapshot, both empty at first. Clones share the storage;
/// [`Persister::copy`] makes an independent one.
///
/// The Raft state can be saved whole ([`Persister::save_raft_state`], the course's way), or as a head and numbered
/// records ([`Persister::save`]): then only what is new is written, so that a save costs no more in a long log
/// than in a short one. The sizes count either way.
#[derive(Clone, Debug, Default)]
pub struct Persister {
    stored: Arc<Mutex<Stored>>,
    /// How much there may be.
    bytes_max: Option<usize>,
    /// Where changes go, too, if not only into memory.
    #[cfg(feature = "disk")]
    disk: Option<Arc<disk::Disk>>,
}

/// The Raft state as it is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RaftState {
    /// The part that is saved whole each time.
    pub head: Bytes,
    /// Number of the first record.
    pub first: u64,
    /// The records `first`, `first + 1`, …
    pub records: VecDeque<Bytes>,
}

#[derive(Clone, Debug, Default)]
struct Stored {
    state: RaftState,
    /// Sum of the lengths of all records.
    record_bytes: usize,
    snapshot: Bytes,
    /// How much the service has stored, if it counts.
    counted: Option<usize>,
    #[cfg(feature = "disk")]
    note: disk::Note,
    saves: u64,
    watcher: Option<Watcher<Persister>>,
    listener: Option<Watcher<Change>>,
}

/// Is called with each save.
struct Watcher<T>(Arc<dyn Fn(&T) + Send + Sync>);

impl<T> Clone for Watcher<T> {
    fn clone(&self) -> Self {
        Watcher(self.0.clone())
    }
}

impl<T> fmt::Debug for Watcher<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Watcher")
    }
}

/// One atomic change of the storage.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Change {
    /// The new head.
    pub head: Bytes,
    /// Of the stored records, those with these numbers stay.
    pub keep: Range<u64>,
    /// Records from number `keep.end` on.
    pub append: Vec<Bytes>,
    /// The new snapshot, if it changes.
    pub snapshot: Option<Bytes>,
}

/// How much room a full store has for commands that free some.
const FREEING_BYTES_MAX: usize = 64 << 20;

/// How many times a server has started in this process.
static INCARNATIONS: AtomicU64 = AtomicU64::new(0);

impl Persister {
    /// The same as [`Persister::next_incarnation`].
    #[doc(hidden)]
    pub fn next_life() -> u64 {
        Self::next_incarnation()
    }

    /// A new number for each start of a server. Traces need it: tasks of a crashed server may still write to them.
    pub fn next_incarnation() -> u64 {
        INCARNATIONS.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Empty storage.
    pub fn new() -> Self {
        Self::default()
    }

    /// Storage that holds this Raft state, as [`RaftState`] has it, and this snapshot.
    pub fn holding(head: Bytes, first: u64, records: Vec<Bytes>, snapshot: Bytes) -> Self {
        let persister = Self::new();
        let change = Change { head, keep: first..first, append: records, snapshot: Some(snapshot) };
        persister.lock().apply(&change);
        persister
    }

    /// An independent copy: what is saved to one is not seen by the other, and it has no listener.
    #[must_use]
    pub fn copy(&self) -> Self {
        #[cfg(feature = "faults")]
        if let Some(left) = self.after_power_failure() {
            return left;
        }
        let stored = Stored { watcher: None, listener: None, ..self.lock().clone() };
        let copy = Persister { bytes_max: self.bytes_max, ..Persister::new() };
        *copy.lock() = stored;
        copy
    }

    /// The same with room for so many bytes, Raft state and snapshot together. A leader takes no command for which
    /// there is no room ([`Persister::has_room`]); whatever else is saved, is saved all the same.
    #[must_use]
    pub fn limited(self, bytes_max: usize) -> Self {
        Persister { bytes_max: Some(bytes_max), ..self }
    }

    /// How much room there is in all, in bytes, if it is limited.
    pub fn bytes_max(&self) -> Option<usize> {
        self.bytes_max
    }

    /// How many bytes the service has stored. From now on, these need room, and not log and snapshot: there, a value
    /// that has been replaced is kept until the next snapshot. `None`: the service does not know.
    pub fn count(&self, bytes: Option<usize>) {
        self.lock().counted = bytes;
    }

    /// How many bytes need room now.
    pub fn used_bytes(&self) -> usize {
        let stored = self.lock();
        stored.counted.unwrap_or_else(|| stored.log_bytes() + stored.snapshot.len())
    }

    /// Whether there is room for so many bytes more.
    pub fn has_room(&self, bytes: usize) -> bool {
        self.bytes_max.is_none_or(|most| self.used_bytes() + bytes <= most)
    }

    /// Whether a leader takes a command of so many bytes. If the service says how much it has stored, a full store
    /// takes a little more: a command that deletes something must itself fit into the log. Log and store may have
    /// the limit each.
    pub fn takes(&self, bytes: usize) -> bool {
        let (Some(most), Some(counted)) = (self.bytes_max, self.lock().counted) else {
            return self.has_room(bytes);
        };
        counted.max(self.raft_state_size()) + bytes <= most + FREEING_BYTES_MAX
    }

    /// From now on, `watcher` is called after each save, by the task that saves: a test can crash the server between
    /// two saves.
    pub fn watch(&self, watcher: impl Fn(&Persister) + Send + Sync + 'static) {
        self.lock().watcher = Some(Watcher(Arc::new(watcher)));
    }

    /// From now on, `listener` is called first with each change, for a server in a process of its own whose storage
    /// is elsewhere. It must not use this storage.
    pub fn listen(&self, listener: impl Fn(&Change) + Send + Sync + 'static) {
        self.lock().listener = Some(Watcher(Arc::new(listener)));
    }

    /// Saves one change, as one atomic step. On a disk it is durable when this returns.
    ///
    /// # Panics
    /// If records would be missing in the middle: the records must stay numbered without gaps.
    pub fn save(&self, change: Change) {
        self.save_later(change);
        #[cfg(feature = "disk")]
        if let Some(disk) = &self.disk {
            disk.wait();
        }
    }

    /// Like [`Persister::save`], but does not wait for a disk: **no message may depend on the change before
    /// [`Persister::flushed`] has returned.** In memory there is nothing to wait for.
    ///
    /// # Panics
    /// As [`Persister::save`].
    pub fn save_later(&self, change: Change) {
        let watcher = {
            let mut stored = self.lock();
            stored.saves += 1;
            stored.apply(&change);
            if let Some(Watcher(notify)) = &stored.listener {
                notify(&change);
            }
            #[cfg(feature = "disk")]
            if let Some(disk) = &self.disk {
                disk.put(change);
            }
            stored.watcher.clone()
        };
        // After the lock: the watcher may read what there is.
        if let Some(Watcher(notify)) = watcher {
            notify(self);
        }
    }

    /// Waits until all that has been saved by now is durable.
    pub async fn flushed(&self) {
        #[cfg(feature = "disk")]
        if let Some(disk) = &self.disk {
            disk.flushed().await;
        }
    }

    /// Writes a snapshot to the disk while saves go on, and returns it when it is there: then a [`Change`] that
    /// brings the returned bytes is no more to write than others, and they take no memory that the machine needs.
    /// `None` if a newer one has taken its place. In memory there is nothing to do.
    pub async fn prepared(&self, snapshot: Bytes) -> Option<Bytes> {
        #[cfg(feature = "disk")]
        if let Some(disk) = &self.disk {
            return disk.put_snapshot(snapshot).await.ok();
        }
        Some(snapshot)
    }

    /// The same, and whether it is there. A [`Change`] that brings `snapshot` itself writes it once more.
    #[deprecated(note = "use prepared")]
    pub async fn prepare(&self, snapshot: Bytes) -> bool {
        self.prepared(snapshot).await.is_some()
    }

    /// Whether there is a disk, so that a save takes its time.
    pub fn is_on_disk(&self) -> bool {
        #[cfg(feature = "disk")]
        return self.disk.is_some();
        #[cfg(not(feature = "disk"))]
        false
    }

    /// Saves the Raft state as one byte string, and leaves the snapshot as it is.
    pub fn save_raft_state(&self, state: &[u8]) {
        self.save(Change { head: Bytes::copy_from_slice(state), ..Change::default() });
    }

    /// Saves both, as one atomic step.
    pub fn save_state_and_snapshot(&self, state: &[u8], snapshot: &[u8]) {
        let snapshot = Some(Bytes::copy_from_slice(snapshot));
        self.save(Change { head: Bytes::copy_from_slice(state), snapshot, ..Change::default() });
    }

    /// The Raft state as head and records.
    pub fn raft_state(&self) -> RaftState {
        self.lock().state.clone()
    }

    /// The Raft state as one byte string; empty if nothing was saved.
    pub fn read_raft_state(&self) -> Vec<u8> {
        let state = self.raft_state();
        let mut bytes = state.head.to_vec();
        state.records.iter().for_each(|record| bytes.extend_from_slice(record));
        bytes
    }

    /// The snapshot; empty if none was saved.
    pub fn read_snapshot(&self) -> Bytes {
        self.lock().snapshot.clone()
    }

    /// Size of the Raft state in bytes, log included, snapshot excluded.
    pub fn raft_state_size(&self) -> usize {
        self.lock().log_bytes()
    }

    /// Size of the snapshot in bytes.
    pub fn snapshot_size(&self) -> usize {
        self.lock().snapshot.len()
    }

    /// How many times something has been saved here, and in what this is a copy of.
    pub fn saves(&self) -> u64 {
        self.lock().saves
    }

    /// Of these, how many are durable. In memory a save is that at once.
    pub fn durable_saves(&self) -> u64 {
        // Nobody saves between the two looks: more could wait than there were.
        let stored = self.lock();
        #[cfg(feature = "disk")]
        if let Some(disk) = &self.disk {
            return stored.saves - disk.waiting_saves();
        }
        stored.saves
    }

    fn lock(&self) -> MutexGuard<'_, Stored> {
        self.stored.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Stored {
    fn log_bytes(&self) -> usize {
        self.state.head.len() + self.record_bytes
    }

    fn apply(&mut self, change: &Change) {
        self.keep(&change.keep);
        self.record_bytes += change.append.iter().map(Bytes::len).sum::<usize>();
        self.state.records.extend(change.append.iter().cloned());
        self.state.head = change.head.clone();
        if let Some(snapshot) = &change.snapshot {
            self.snapshot = snapshot.clone();
        }
    }

    fn keep(&mut self, keep: &Range<u64>) {
        let end = self.state.first + self.state.records.len() as u64;
        assert!(keep.is_empty() || keep.end <= end, "records {end}..{} are missing in storage", keep.end);
        let first = self.state.first;
        assert!(
            keep.is_empty() || keep.start >= first,
            "records {}..{first} are missing in storage",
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
