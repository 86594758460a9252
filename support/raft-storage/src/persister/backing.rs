//! The interface through which a real server adds a disk to a [`Persister`]. No lab needs it.

use std::{any::Any, fmt, sync::Arc};

use bytes::Bytes;

use super::{Change, Persister, RaftState};

/// Storage that receives the changes of a [`Persister`] in addition to its memory, such as a disk.
pub trait Backing: Any + fmt::Debug + Send + Sync {
    /// Receives each change, in order. The persister is locked during the call.
    fn record(&self, change: Change);

    /// Blocks until all recorded changes are durable.
    fn block_until_durable(&self);

    /// Returns how many recorded changes are not durable yet, or `None` if there is no disk.
    fn pending_saves(&self) -> Option<u64>;

    /// Returns the result of [`Persister::copy`], given a copy of the memory alone.
    fn copy(&self, memory: Persister) -> Persister;
}

impl Persister {
    /// Like [`Persister::save`], but does not wait for a disk: **no message may depend on the
    /// change before it is durable.** In memory there is nothing to wait for.
    ///
    /// # Panics
    /// In the same cases as [`Persister::save`].
    pub fn save_later(&self, change: Change) {
        self.store_and_notify(change);
    }

    /// Returns whether the storage uses a disk, in which case saves take time.
    pub fn is_on_disk(&self) -> bool {
        self.backing.as_ref().is_some_and(|backing| backing.pending_saves().is_some())
    }

    /// Returns whether this is storage as in the labs, which has no backing. Any other storage
    /// requires the crate `raft-durable`.
    pub fn is_plain_memory(&self) -> bool {
        self.backing.is_none()
    }

    /// Returns a handle to the same memory that passes its changes to `backing`.
    #[must_use]
    pub fn with_backing(self, backing: Arc<dyn Backing>) -> Self {
        Persister { backing: Some(backing), ..self }
    }

    /// Returns the backing, if there is one.
    pub fn backing(&self) -> Option<&Arc<dyn Backing>> {
        self.backing.as_ref()
    }

    /// Calls `look` on the Raft state and the snapshot. No save happens during the call.
    pub fn inspect<T>(&self, look: impl FnOnce(&RaftState, &Bytes) -> T) -> T {
        let stored = self.lock();
        look(&stored.state, &stored.snapshot)
    }

    /// Sets the result of [`Persister::saves`], for storage that has been read from a disk.
    pub fn set_saves(&self, saves: u64) {
        self.lock().saves = saves;
    }

    /// Returns how many of the saves are durable. Without a disk, every save is durable at once.
    pub fn durable_saves(&self) -> u64 {
        // Hold the lock across both reads. A save in between could make the number of waiting saves
        // exceed the total.
        let stored = self.lock();
        stored.saves - self.backing.as_ref().and_then(|it| it.pending_saves()).unwrap_or(0)
    }
}
