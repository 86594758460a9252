//! The writer thread. Saves queue up while a sync is in progress, and the next sync makes all of
//! them durable (group commit).

use std::{
    io, mem,
    path::PathBuf,
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread::{self, JoinHandle},
    time::Duration,
};

use bytes::Bytes;
use tokio::sync::{oneshot, watch};

use super::{Change, NewSnapshot, Persister, Storage, journal::Journal, open::DirectoryLock};

/// How often an idle writer checks that its log still exists.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The number of durable saves, or the error that stopped the writer.
type DurableSaveCountOrError = Result<u64, Arc<io::Error>>;

/// The handle through which saves reach the writer. Dropping it waits for the last write.
#[derive(Debug)]
pub(crate) struct DiskWriterHandle {
    queue: Arc<WriteQueue>,
    progress: watch::Receiver<DurableSaveCountOrError>,
    thread: Option<JoinHandle<()>>,
    lock: Option<DirectoryLock>,
    /// The directory, unless the disk is simulated.
    pub(crate) directory: Option<PathBuf>,
    /// The simulated disk, if one is used.
    #[cfg(feature = "faults")]
    pub(super) simulated: Option<Arc<super::simulated::SimulatedDisk>>,
}

/// The changes, snapshots and notes that wait for the writer, and the signals that wake it.
#[derive(Debug, Default)]
struct WriteQueue {
    waiting: Mutex<QueueState>,
    changed: Condvar,
    /// Like `changed`, but for the writer of a simulated disk, which is a task.
    #[cfg(feature = "faults")]
    woken: tokio::sync::Notify,
}

#[derive(Debug, Default)]
struct QueueState {
    changes: Vec<Change>,
    /// The number of saves so far. The next field, `durable`, counts those that are durable.
    saves: u64,
    durable: u64,
    /// The newest snapshot that waits to be written, and the channel that reports its completion.
    snapshot: Option<(NewSnapshot, oneshot::Sender<Bytes>)>,
    /// The newest unwritten note. The next field, `note_done`, has the channels of all callers that
    /// wait for this note or for an earlier one.
    note: Option<Bytes>,
    note_done: Vec<oneshot::Sender<()>>,
    closed: bool,
    /// Once this is set, no later save is reported as durable. See [`Storage::close`].
    sealed: bool,
}

impl WriteQueue {
    fn lock(&self) -> MutexGuard<'_, QueueState> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn wait_while(
        &self,
        condition: impl FnMut(&mut QueueState) -> bool,
    ) -> MutexGuard<'_, QueueState> {
        self.changed.wait_while(self.lock(), condition).unwrap_or_else(PoisonError::into_inner)
    }

    /// Wakes the writer, because it has new work or the queue was closed.
    fn wake(&self) {
        self.changed.notify_all();
        #[cfg(feature = "faults")]
        self.woken.notify_one();
    }
}

impl Storage {
    /// Runs slow work on a separate thread, so that it does not delay heartbeats. With a simulated
    /// disk there is only one thread, so the work runs on it after a simulated delay.
    ///
    /// # Panics
    /// If `work` panics.
    ///
    /// # Cancel safety
    /// If the future is dropped, `work` may still run to its end.
    #[expect(clippy::disallowed_methods, reason = "only real disks use a thread")]
    pub async fn run_blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        #[cfg(feature = "faults")]
        if let Some(simulated) = self.disk().and_then(|disk| disk.simulated.as_ref()) {
            tokio::time::sleep(simulated.encoding_time()).await;
            return work();
        }
        let done = tokio::task::spawn_blocking(work).await;
        done.unwrap_or_else(|error| panic!("the service has failed: {error}"))
    }
}

impl DiskWriterHandle {
    pub(super) fn new(journal: Journal, memory: Persister) -> (DiskWriterHandle, Writer) {
        let queue = Arc::new(WriteQueue::default());
        let (progress_to, progress) = watch::channel(Ok(0));
        let writer = Writer {
            journal,
            memory,
            queue: queue.clone(),
            progress: progress_to,
            snapshot_done: None,
            note_done: Vec::new(),
        };
        let disk = DiskWriterHandle {
            queue,
            progress,
            thread: None,
            lock: None,
            directory: None,
            #[cfg(feature = "faults")]
            simulated: None,
        };
        (disk, writer)
    }

    /// Starts the writer thread. The directory's `lock` is held until it is released, or this value
    /// is dropped.
    #[expect(clippy::disallowed_methods, reason = "the labs' tests do not use a real disk")]
    pub(super) fn start(&mut self, writer: Writer, lock: Option<DirectoryLock>) {
        let directory = self.directory.clone();
        let thread =
            thread::Builder::new().name("raft-disk".into()).spawn(|| writer.run(directory));
        self.thread = Some(thread.expect("the writer thread can be spawned"));
        self.lock = lock;
    }

    /// Queues a change. Call this with the persister's lock held, so that the disk sees the changes
    /// in the same order as the in-memory state.
    pub(crate) fn queue_change(&self, change: Change) {
        let mut waiting = self.queue.lock();
        waiting.changes.push(change);
        waiting.saves += 1;
        drop(waiting);
        self.queue.wake();
    }

    /// Queues a snapshot, which is written in slices between other saves. Once it is durable, the
    /// channel returns it, mapped from its file. The channel is closed if a newer snapshot replaces
    /// it.
    pub(crate) fn queue_snapshot(&self, snapshot: NewSnapshot) -> oneshot::Receiver<Bytes> {
        let (done, written) = oneshot::channel();
        self.queue.lock().snapshot = Some((snapshot, done));
        self.queue.wake();
        written
    }

    /// Queues a note that replaces the previous one. The channel reports when it is durable.
    pub(super) fn queue_note(&self, note: Bytes) -> oneshot::Receiver<()> {
        let (done, written) = oneshot::channel();
        let mut waiting = self.queue.lock();
        waiting.note = Some(note);
        waiting.note_done.push(done);
        drop(waiting);
        self.queue.wake();
        written
    }

    /// Blocks until all queued changes are durable. Never returns if the disk has failed.
    pub(crate) fn block_until_durable(&self) {
        assert!(
            self.thread.is_some(),
            "a simulated disk cannot block in `save`; call `save_later` and then `flushed`"
        );
        let saves = self.queue.lock().saves;
        drop(self.queue.wait_while(|waiting| waiting.durable < saves));
    }

    /// Returns the number of saves that are not durable yet.
    pub(crate) fn pending_save_count(&self) -> u64 {
        let waiting = self.queue.lock();
        waiting.saves - waiting.durable
    }

    /// Waits asynchronously until all saves so far are durable. Never returns once the storage has
    /// been closed.
    pub(crate) async fn wait_until_flushed(&self) {
        let (saves, sealed) = {
            let waiting = self.queue.lock();
            (waiting.saves, waiting.sealed)
        };
        self.wait_until_durable(if sealed { u64::MAX } else { saves }).await;
    }

    /// Waits until the saves so far are durable. Later calls of `wait_until_flushed` never return.
    pub(super) async fn flush_and_stop_acknowledging(&self) {
        let saves = {
            let mut waiting = self.queue.lock();
            waiting.sealed = true;
            waiting.saves
        };
        self.wait_until_durable(saves).await;
    }

    /// Ends the writer thread, and then unlocks the directory. Other handles to this storage may
    /// still exist, but nothing that they save is written.
    pub(super) async fn release_directory(&self) {
        let Some(lock) = &self.lock else { return };
        self.close_queue();
        // The channel is closed when the writer, and with it the journal, has been dropped.
        let mut progress = self.progress.clone();
        while progress.changed().await.is_ok() {}
        lock.release();
    }

    /// Tells the writer to end as soon as the queue is empty.
    fn close_queue(&self) {
        self.queue.lock().closed = true;
        self.queue.wake();
    }

    /// Waits until the first `saves` saves are durable.
    async fn wait_until_durable(&self, saves: u64) {
        let is_durable = |progress: &DurableSaveCountOrError| {
            progress.as_ref().is_ok_and(|durable| *durable >= saves)
        };
        if self.progress.clone().wait_for(is_durable).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

impl Drop for DiskWriterHandle {
    fn drop(&mut self) {
        self.close_queue();
        if let Some(Err(panic)) = self.thread.take().map(JoinHandle::join) {
            tracing::error!(target: "raft", ?panic, "the writer thread has panicked");
        }
    }
}

impl Storage {
    /// Waits until the disk fails, and returns the error. In-memory storage never fails.
    ///
    /// **The program must then exit.** The contents of the disk are unknown, and a retry may appear
    /// to succeed without writing anything.
    ///
    /// # Cancel safety
    /// The future only waits, so it can be dropped at any time.
    pub async fn failure(&self) -> Arc<io::Error> {
        if let Some(disk) = self.disk()
            && let Ok(failed) = disk.progress.clone().wait_for(Result::is_err).await
            && let Err(error) = &*failed
        {
            return error.clone();
        }
        std::future::pending().await
    }
}

/// Takes work from the queue, and writes it to the journal.
pub(super) struct Writer {
    /// Dropping the journal changes the log's file, so this field must come before `progress`.
    journal: Journal,
    /// The saved state. This handle has no backing, so it does not keep the disk open.
    memory: Persister,
    queue: Arc<WriteQueue>,
    progress: watch::Sender<DurableSaveCountOrError>,
    /// The channel that reports the completion of the snapshot being written, if there is one.
    snapshot_done: Option<oneshot::Sender<Bytes>>,
    /// The channels of the callers that wait for the note that was just written.
    note_done: Vec<oneshot::Sender<()>>,
}

impl Writer {
    fn run(mut self, directory: Option<PathBuf>) {
        while let Some(written) = self.write_next() {
            // Report durable saves before writing the next slice of a snapshot.
            let written = written.and_then(|saves| {
                self.report_durable(saves);
                self.write_slice()
            });
            match written {
                Ok(done) => report_snapshot(done),
                Err(error) => return self.report_failure(directory, error),
            }
        }
    }

    /// Reports that the first `saves` saves are durable, as is any note that was written with them.
    pub(super) fn report_durable(&mut self, saves: u64) {
        for done in self.note_done.drain(..) {
            // The receiver is gone if the server has stopped.
            done.send(()).ok();
        }
        self.queue.lock().durable = saves;
        self.queue.changed.notify_all();
        drop(self.progress.send_replace(Ok(saves)));
    }

    fn report_failure(&self, directory: Option<PathBuf>, mut error: io::Error) {
        if let Some(directory) = directory {
            error = io::Error::new(error.kind(), format!("{}: {error}", directory.display()));
        }
        tracing::error!(target: "raft", %error, "the disk has failed, so nothing more will be saved");
        drop(self.progress.send_replace(Err(Arc::new(error))));
    }

    /// Waits briefly for work, writes all queued changes, and returns the number of saves written so
    /// far. Returns `None` once the queue is closed and empty.
    #[expect(clippy::disallowed_methods, reason = "only the thread of a real disk waits here")]
    pub(super) fn write_next(&mut self) -> Option<io::Result<u64>> {
        let is_idle = |waiting: &mut QueueState| self.is_idle(waiting);
        let waited =
            self.queue.changed.wait_timeout_while(self.queue.lock(), IDLE_CHECK_INTERVAL, is_idle);
        let (mut waiting, _) = waited.unwrap_or_else(PoisonError::into_inner);
        let (changes, saves) = (mem::take(&mut waiting.changes), waiting.saves);
        let (note, note_done) = (waiting.note.take(), mem::take(&mut waiting.note_done));
        if changes.is_empty() && note.is_none() && waiting.closed {
            return None;
        }
        drop(waiting);
        self.note_done = note_done;
        if let Err(error) = self.journal.check_log_exists() {
            return Some(Err(error));
        }
        if let Some(Err(error)) = note.map(|note| self.journal.write_note(&note)) {
            return Some(Err(error));
        }
        if changes.is_empty() {
            return Some(Ok(saves));
        }
        if self.journal.needs_rewrite() || changes.iter().any(|change| change.snapshot.is_some()) {
            return Some(self.start_new_log(&changes));
        }
        Some(self.journal.append(&changes).map(|()| saves))
    }

    /// Waits until there is something to write, or the queue is closed.
    #[cfg(feature = "faults")]
    pub(super) async fn wait_for_work(&mut self) {
        while self.is_idle(&self.queue.lock()) {
            self.queue.woken.notified().await;
        }
    }

    /// Returns whether the writer has nothing to write and the queue is still open.
    fn is_idle(&self, waiting: &QueueState) -> bool {
        let has_snapshot = self.snapshot_done.is_some() || waiting.snapshot.is_some();
        waiting.changes.is_empty() && waiting.note.is_none() && !waiting.closed && !has_snapshot
    }

    /// Writes the next slice of a snapshot, if there is one. Returns the snapshot once it is
    /// complete.
    pub(super) fn write_slice(&mut self) -> io::Result<Option<WrittenSnapshot>> {
        if self.snapshot_done.is_none() {
            let Some((snapshot, done)) = self.queue.lock().snapshot.take() else { return Ok(None) };
            self.journal.start_snapshot(snapshot)?;
            self.snapshot_done = Some(done);
        }
        let is_last = self.journal.write_slice()?;
        Ok(if is_last {
            self.snapshot_done.take().zip(self.journal.snapshot_being_written())
        } else {
            None
        })
    }

    /// Starts a new log from the in-memory state. That state includes all queued changes, so they
    /// are removed from the queue. Holding the persister's lock keeps new ones out meanwhile.
    pub(super) fn start_new_log(&mut self, changes: &[Change]) -> io::Result<u64> {
        let (state, snapshot, more, saves) = self.memory.inspect(|state, snapshot| {
            let mut waiting = self.queue.lock();
            (state.clone(), snapshot.clone(), mem::take(&mut waiting.changes), waiting.saves)
        });
        let is_new = changes.iter().chain(&more).any(|change| change.snapshot.is_some());
        self.journal.start_new_log(&state, is_new.then_some::<&Bytes>(&snapshot))?;
        Ok(saves)
    }
}

/// A snapshot that is durable, and the sender that reports it.
type WrittenSnapshot = (oneshot::Sender<Bytes>, Bytes);

/// Sends a durable snapshot to the caller that waits for it.
pub(super) fn report_snapshot(written: Option<WrittenSnapshot>) {
    if let Some((done, snapshot)) = written {
        // The receiver is gone if the server has stopped.
        done.send(snapshot).ok();
    }
}
