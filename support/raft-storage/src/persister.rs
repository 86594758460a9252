//! Stable storage for the Raft state and the snapshot. Both are bytes, and are saved atomically.
//!
//! The storage is memory that outlives a server. The labs need nothing from `backing.rs`, through
//! which a real server adds a disk.

mod backing;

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

pub use backing::Backing;

/// Holds two byte strings, Raft state and snapshot, both empty at first. Clones share the storage;
/// [`Persister::copy`] makes an independent one.
///
/// The Raft state can be saved as a whole, as in the course ([`Persister::save_raft_state`]), or as
/// a head and numbered records ([`Persister::save`]). The second form writes only new records, so
/// the cost of a save does not grow with the log. Both forms count towards the reported sizes. In
/// a design of your own, start with the first form.
#[derive(Clone, Debug, Default)]
pub struct Persister {
    stored: Arc<Mutex<StoredData>>,
    /// Always `None` in the labs.
    backing: Option<Arc<dyn Backing>>,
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
struct StoredData {
    state: RaftState,
    /// Sum of the lengths of all records.
    record_bytes: usize,
    snapshot: Bytes,
    saves: u64,
    watcher: Option<SaveCallback<Persister>>,
    listener: Option<SaveCallback<Change>>,
}

/// A callback that runs on each save.
struct SaveCallback<T>(Arc<dyn Fn(&T) + Send + Sync>);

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

/// One atomic change of the storage. For example, if the records 1 to 5 are stored, `keep: 1..4`
/// drops 4 and 5, and `append` then starts at 4. `keep: 8..8` drops all, and appends from 8.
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

/// How many times a server has started in this process.
static INCARNATIONS: AtomicU64 = AtomicU64::new(0);

impl Persister {
    /// Creates empty storage.
    pub fn new() -> Self {
        Self::default()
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

    /// Saves one change atomically. The change survives a crash once this method has returned.
    ///
    /// # Panics
    /// If the change would leave a gap in the numbering of the records.
    pub fn save(&self, change: Change) {
        self.store_and_notify(change);
        if let Some(backing) = &self.backing {
            backing.block_until_durable();
        }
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

    /// Applies a change, and reports it to the listener, the backing and the watcher.
    fn store_and_notify(&self, change: Change) {
        let watcher = {
            let mut stored = self.lock();
            stored.saves += 1;
            stored.apply(&change);
            if let Some(SaveCallback(notify)) = &stored.listener {
                notify(&change);
            }
            if let Some(backing) = &self.backing {
                backing.record(change);
            }
            stored.watcher.clone()
        };
        // The lock is released first, because the watcher may read the storage.
        if let Some(SaveCallback(notify)) = watcher {
            notify(self);
        }
    }

    fn lock(&self) -> MutexGuard<'_, StoredData> {
        self.stored.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The methods for tests and tools, which a solution does not need.
impl Persister {
    /// Returns a new number for each start of a server. Traces use the number to tell a restarted
    /// server from its crashed predecessor, whose tasks may still write to the trace.
    pub fn next_incarnation() -> u64 {
        INCARNATIONS.fetch_add(1, Ordering::Relaxed) + 1
    }

    /// Creates storage that holds the given snapshot and Raft state. See [`RaftState`] for the
    /// meaning of the other arguments.
    pub fn holding(head: Bytes, first: u64, records: Vec<Bytes>, snapshot: Bytes) -> Self {
        let persister = Self::new();
        let change = Change { head, keep: first..first, append: records, snapshot: Some(snapshot) };
        persister.lock().apply(&change);
        persister
    }

    /// Returns an independent copy without a watcher or a listener. Saves to either storage do not
    /// affect the other.
    #[must_use]
    pub fn copy(&self) -> Self {
        let stored = StoredData { watcher: None, listener: None, ..self.lock().clone() };
        let memory = Persister { stored: Arc::new(Mutex::new(stored)), backing: None };
        match &self.backing {
            Some(backing) => backing.copy(memory),
            None => memory,
        }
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

    /// Returns the number of saves, including those to the storage that this one was copied from.
    pub fn saves(&self) -> u64 {
        self.lock().saves
    }
}

impl StoredData {
    /// Returns the size of the Raft state in bytes: the head and all records.
    fn log_bytes(&self) -> usize {
        self.state.head.len() + self.record_bytes
    }

    fn apply(&mut self, change: &Change) {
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
