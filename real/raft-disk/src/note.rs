//! The *note*: a small value that is stored beside the log. Raft records in it which group the
//! server belongs to, and whether the server is still recovering from a loss of data.

use std::path::Path;

use bytes::Bytes;
use tokio::sync::oneshot;

use super::{
    Storage,
    files::{Folder, RealFolder},
    journal, origin,
};

/// The note, which is a small value that is stored beside the log, and the settings that control
/// recovery from a loss of data.
#[derive(Clone, Debug, Default)]
pub(crate) struct NoteAndRecoverySettings {
    pub(super) bytes: Bytes,
    pub(super) is_replaceable: bool,
    awaits_init: bool,
    /// Whether the files are copies, and no note has been saved since they were opened.
    pub(super) is_copy: bool,
    /// Whether the directory was restored from a copy, or its log was truncated.
    pub(super) may_have_forgotten: bool,
}

impl Storage {
    /// Declares that the disk may be replaced by an empty one or by an older copy. The server then
    /// asks the others in its group before it takes part, so all of them must be a
    /// `raft_durable::DurableRaft`.
    #[must_use]
    pub fn replaceable(self) -> Self {
        self.lock().note.is_replaceable = true;
        self
    }

    /// Keeps a [replaceable](Storage::replaceable) server from founding a new group until
    /// `DurableRaft::allow_founding` is called.
    #[must_use]
    pub fn awaiting_init(self) -> Self {
        self.lock().note.awaits_init = true;
        self
    }

    /// Declares that the directory was put back to an earlier state in a way that
    /// [`Storage::is_copy`] cannot notice, such as a snapshot of its volume. A
    /// [replaceable](Storage::replaceable) server then waits for all other servers before it
    /// votes.
    #[must_use]
    pub fn restored(self) -> Self {
        self.lock().note.may_have_forgotten = true;
        self
    }

    /// Prepares for a clean exit by recording the length of the log, so that the next start notices
    /// if any of it is missing. Then releases the directory, so that it can be opened again. From
    /// now on [`Storage::flushed`] and [`save`](crate::Persister::save) never return, so the server
    /// acknowledges nothing more. Never returns if the disk has failed.
    ///
    /// # Cancel safety
    /// If the future is dropped, the storage may already have stopped acknowledging. An exit is
    /// then like a crash.
    pub async fn close(&self) {
        let Some(disk) = self.disk() else { return };
        disk.flush_and_stop_acknowledging().await;
        // Hold the lock, so that this write cannot overwrite a newer note.
        let written = {
            let stored = self.lock();
            let is_due = stored.note.is_replaceable && !stored.note.is_copy;
            is_due.then(|| disk.queue_note(stored.note.bytes.clone()))
        };
        wait_until_note_is_durable(written).await;
        disk.release_directory().await;
    }

    /// Reads the note (a small value that is stored beside the log) in `directory` without changing
    /// any file. Returns `None` if the note cannot be read.
    pub fn note_in(directory: &Path) -> Option<Bytes> {
        let folder = RealFolder::new(directory);
        Some(journal::read_note(&folder, &folder.file_names().ok()?).ok()?.1)
    }

    /// Returns whether the files in `directory` record that they are copies. Unlike
    /// [`Storage::is_copy`], this does not read the log, so it misses a copy without that record.
    pub fn has_copied_files(directory: &Path) -> bool {
        origin::is_copy(&RealFolder::new(directory)).is_ok_and(|is_copy| is_copy == Some(true))
    }

    /// Returns whether the storage may lack changes that were once durable.
    pub fn may_have_forgotten(&self) -> bool {
        self.lock().note.may_have_forgotten
    }

    /// Returns whether the directory's files are copies of the ones that a server wrote. That
    /// remains so after a restart, until a note has been saved.
    pub fn is_copy(&self) -> bool {
        self.lock().note.is_copy
    }

    /// Returns whether [`Storage::awaiting_init`] was called.
    pub fn awaits_init(&self) -> bool {
        self.lock().note.awaits_init
    }

    /// Returns whether [`Storage::replaceable`] was called.
    pub fn is_replaceable(&self) -> bool {
        self.lock().note.is_replaceable
    }

    /// Returns the note, which is empty if none was saved. The note is a small value that is stored
    /// beside the log. Raft records in it which group the server belongs to, and whether the server
    /// is still recovering from a loss of data.
    pub fn note(&self) -> Bytes {
        self.lock().note.bytes.clone()
    }

    /// Replaces the note (a small value that is stored beside the log) immediately, and returns a
    /// future that completes when it is durable. As with `Storage::flushed`, the future never
    /// completes if the disk has failed.
    ///
    /// # Cancel safety
    /// The note is saved even if the future is dropped.
    pub fn save_note(&self, note: Bytes) -> impl Future<Output = ()> + Send + use<> {
        let mut stored = self.lock();
        (stored.note.bytes, stored.note.is_copy) = (note.clone(), false);
        wait_until_note_is_durable(self.disk().map(|disk| disk.queue_note(note)))
    }
}

/// Waits until a note is durable. Returns immediately if there is no disk, and never returns if the
/// disk has failed.
async fn wait_until_note_is_durable(written: Option<oneshot::Receiver<()>>) {
    if let Some(written) = written
        && written.await.is_err()
    {
        std::future::pending::<()>().await;
    }
}
