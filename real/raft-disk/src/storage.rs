//! Adds a disk and the settings of a real server to the labs' [`Persister`].

use std::{
    any::Any,
    ops::Deref,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use raft_storage::persister::{Backing, Change, Persister};

use crate::{NewSnapshot, note::NoteAndRecoverySettings, writer::DiskWriterHandle};

/// The storage of a real server, in memory or on a disk. Clones share it. It can be converted to a
/// [`Persister`] and back without losing its disk or its settings.
#[derive(Clone, Debug)]
pub struct Storage {
    persister: Persister,
    /// The backing of `persister`.
    additions: Arc<Additions>,
}

/// The parts of a storage that a [`Persister`] lacks.
#[derive(Debug)]
struct Additions {
    /// The disk to which changes are also written, if there is one.
    disk: Option<DiskWriterHandle>,
    settings: Mutex<Settings>,
}

/// The size limit, the note and the settings for recovery.
#[derive(Clone, Debug, Default)]
pub(crate) struct Settings {
    /// The storage limit in bytes, if there is one.
    pub(crate) bytes_max: Option<usize>,
    /// The size of the service's data in bytes, if the service reports it.
    pub(crate) counted: Option<usize>,
    /// Whether the service itself refuses the commands for which its data has no room.
    pub(crate) is_limited_by_service: bool,
    pub(crate) note: NoteAndRecoverySettings,
}

/// The contents of a storage, without its disk.
#[derive(Debug)]
pub(crate) struct StoredData {
    /// A persister without a backing.
    pub(crate) memory: Persister,
    pub(crate) settings: Settings,
}

impl Storage {
    /// Creates empty storage without a disk.
    pub fn in_memory() -> Self {
        Persister::new().into()
    }

    /// Creates the storage that holds `stored`, and writes its changes to `disk`.
    pub(crate) fn assemble(stored: StoredData, disk: Option<DiskWriterHandle>) -> Self {
        let additions = Arc::new(Additions { disk, settings: Mutex::new(stored.settings) });
        Storage { persister: stored.memory.with_backing(additions.clone()), additions }
    }

    /// Returns an independent copy in memory. On a simulated disk, returns what a power failure
    /// would leave instead.
    #[must_use]
    pub fn copy(&self) -> Self {
        self.persister.copy().into()
    }

    /// Waits until everything saved so far is durable.
    ///
    /// # Cancel safety
    /// The future only waits, so it can be dropped at any time.
    pub async fn flushed(&self) {
        if let Some(disk) = self.disk() {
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
        self.prepared_from(NewSnapshot::Whole(snapshot)).await
    }

    /// Like [`Storage::prepared`], but also accepts a snapshot in parts.
    ///
    /// # Cancel safety
    /// The same as for [`Storage::prepared`].
    pub async fn prepared_from(&self, snapshot: NewSnapshot) -> Option<Bytes> {
        let snapshot = match (snapshot, self.disk()) {
            (snapshot, Some(disk)) if disk.directory.is_some() => {
                return disk.queue_snapshot(snapshot).await.ok();
            }
            (NewSnapshot::Whole(bytes), _) => bytes,
            (NewSnapshot::InParts { parts, bytes }, _) => {
                let mut whole = Vec::with_capacity(bytes);
                let join = move || {
                    parts.for_each(|part| whole.extend_from_slice(&part));
                    whole.into()
                };
                self.run_blocking(join).await
            }
        };
        let Some(disk) = self.disk() else { return Some(snapshot) };
        disk.queue_snapshot(NewSnapshot::Whole(snapshot)).await.ok()
    }

    pub(crate) fn disk(&self) -> Option<&DiskWriterHandle> {
        self.additions.disk.as_ref()
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Settings> {
        self.additions.lock()
    }
}

impl Additions {
    fn lock(&self) -> MutexGuard<'_, Settings> {
        self.settings.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Backing for Additions {
    fn record(&self, change: Change) {
        if let Some(disk) = &self.disk {
            disk.queue_change(change);
        }
    }

    fn block_until_durable(&self) {
        if let Some(disk) = &self.disk {
            disk.block_until_durable();
        }
    }

    fn pending_saves(&self) -> Option<u64> {
        self.disk.as_ref().map(DiskWriterHandle::pending_save_count)
    }

    fn copy(&self, memory: Persister) -> Persister {
        let settings = self.lock().clone();
        #[cfg(feature = "faults")]
        if let Some(disk) = self.disk.as_ref().and_then(|disk| disk.simulated.as_ref()) {
            return Storage::after_power_failure(disk, &settings, memory.saves()).into();
        }
        Storage::assemble(StoredData { memory, settings }, None).into()
    }
}

impl Default for Storage {
    fn default() -> Self {
        Storage::in_memory()
    }
}

impl From<Persister> for Storage {
    fn from(persister: Persister) -> Self {
        let Some(backing) = persister.backing() else {
            let stored = StoredData { memory: persister, settings: Settings::default() };
            return Storage::assemble(stored, None);
        };
        let backing: Arc<dyn Any + Send + Sync> = backing.clone();
        let additions = backing.downcast().expect("only this crate implements `Backing`");
        Storage { persister, additions }
    }
}

impl From<Storage> for Persister {
    fn from(storage: Storage) -> Self {
        storage.persister
    }
}

impl Deref for Storage {
    type Target = Persister;

    fn deref(&self) -> &Persister {
        &self.persister
    }
}
