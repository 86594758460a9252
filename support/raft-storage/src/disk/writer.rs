//! The thread that writes. Saves are grouped: while one sync is under way, others queue up, and the next one makes
//! all of them durable.

use std::{
    fs, io, mem,
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread::{self, JoinHandle},
};

use bytes::Bytes;
use tokio::sync::{oneshot, watch};

use super::{Change, Persister, Stored, journal::Journal};

/// How many saves are durable, or why there will never be more.
type Progress = Result<u64, Arc<io::Error>>;

/// A folder that is being written to. Dropping it waits for the last write.
#[derive(Debug)]
pub(crate) struct Disk {
    queue: Arc<Queue>,
    progress: watch::Receiver<Progress>,
    thread: Option<JoinHandle<()>>,
    lock: Option<fs::File>,
    /// The disk itself, if it is a simulated one.
    #[cfg(feature = "faults")]
    pub(super) machine: Option<Arc<super::simulated::Machine>>,
}

#[derive(Debug, Default)]
struct Queue {
    waiting: Mutex<Waiting>,
    changed: Condvar,
    /// The same for a task that writes.
    #[cfg(feature = "faults")]
    woken: tokio::sync::Notify,
}

#[derive(Debug, Default)]
struct Waiting {
    changes: Vec<Change>,
    /// How many changes there have been, and how many of them are durable.
    saves: u64,
    durable: u64,
    /// The newest snapshot that is to be written in slices, and the sender that reports it.
    snapshot: Option<(Bytes, oneshot::Sender<Bytes>)>,
    /// The newest note, if it is not written, and the senders that report it or earlier ones.
    note: Option<Bytes>,
    note_done: Vec<oneshot::Sender<()>>,
    closed: bool,
    /// No later save is reported as durable, see [`Persister::close`].
    sealed: bool,
}

impl Queue {
    fn lock(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn wait_while(&self, condition: impl FnMut(&mut Waiting) -> bool) -> MutexGuard<'_, Waiting> {
        self.changed.wait_while(self.lock(), condition).unwrap_or_else(PoisonError::into_inner)
    }

    /// There is something to write, or there will be nothing more.
    fn wake(&self) {
        self.changed.notify_all();
        #[cfg(feature = "faults")]
        self.woken.notify_one();
    }
}

impl Persister {
    /// Has a thread of its own do what takes long: heartbeats need those of the runtime. A run on simulated disks has
    /// only one thread, so it does that itself, after a while.
    ///
    /// # Panics
    /// If `work` does.
    #[expect(clippy::disallowed_methods, reason = "only real disks come that far")]
    pub async fn aside<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        #[cfg(feature = "faults")]
        if let Some(machine) = self.disk.as_ref().and_then(|disk| disk.machine.as_ref()) {
            tokio::time::sleep(machine.encoding_time()).await;
            return work();
        }
        let done = tokio::task::spawn_blocking(work).await;
        done.unwrap_or_else(|error| panic!("the service has failed: {error}"))
    }
}

impl Disk {
    pub(super) fn new(journal: Journal, stored: Arc<Mutex<Stored>>) -> (Disk, Writer) {
        let queue = Arc::new(Queue::default());
        let (progress_to, progress) = watch::channel(Ok(0));
        let writer = Writer {
            journal,
            stored,
            queue: queue.clone(),
            progress: progress_to,
            snapshot_done: None,
            note_done: Vec::new(),
        };
        let disk = Disk {
            queue,
            progress,
            thread: None,
            lock: None,
            #[cfg(feature = "faults")]
            machine: None,
        };
        (disk, writer)
    }

    /// From now on, what is put is written. `lock` is held as long as that goes on.
    #[expect(clippy::disallowed_methods, reason = "no test of a lab has a disk")]
    pub(super) fn start(&mut self, writer: Writer, lock: Option<fs::File>) {
        let thread = thread::Builder::new().name("raft-disk".into()).spawn(|| writer.run());
        self.thread = Some(thread.expect("the machine has a thread for us"));
        self.lock = lock;
    }

    /// To be called under the lock of what is stored: the order there is the order here.
    pub(crate) fn put(&self, change: Change) {
        let mut waiting = self.queue.lock();
        waiting.changes.push(change);
        waiting.saves += 1;
        drop(waiting);
        self.queue.wake();
    }

    /// Has a snapshot written in slices, while saves go on. The answer comes when it is durable, and has its bytes
    /// from there; there is none if a newer snapshot has taken its place.
    pub(crate) fn put_snapshot(&self, snapshot: Bytes) -> oneshot::Receiver<Bytes> {
        let (done, written) = oneshot::channel();
        self.queue.lock().snapshot = Some((snapshot, done));
        self.queue.wake();
        written
    }

    /// Has a note written in the place of the one before. The answer comes when it is durable.
    pub(super) fn put_note(&self, note: Bytes) -> oneshot::Receiver<()> {
        let (done, written) = oneshot::channel();
        let mut waiting = self.queue.lock();
        waiting.note = Some(note);
        waiting.note_done.push(done);
        drop(waiting);
        self.queue.wake();
        written
    }

    /// Blocks until all that has been put by now is durable; for ever if the disk has failed.
    pub(crate) fn wait(&self) {
        assert!(
            self.thread.is_some(),
            "only a thread writes while the caller waits: save_later, then flushed"
        );
        let saves = self.queue.lock().saves;
        drop(self.queue.wait_while(|waiting| waiting.durable < saves));
    }

    /// How many saves are not durable yet.
    pub(crate) fn waiting_saves(&self) -> u64 {
        let waiting = self.queue.lock();
        waiting.saves - waiting.durable
    }

    /// The same for tasks.
    pub(crate) async fn flushed(&self) {
        let (saves, sealed) = {
            let waiting = self.queue.lock();
            (waiting.saves, waiting.sealed)
        };
        self.durable(if sealed { u64::MAX } else { saves }).await;
    }

    /// Waits until the saves so far are durable. Later calls of [`Disk::flushed`] never return.
    pub(super) async fn seal(&self) {
        let saves = {
            let mut waiting = self.queue.lock();
            waiting.sealed = true;
            waiting.saves
        };
        self.durable(saves).await;
    }

    /// Waits until the first `saves` saves are durable.
    async fn durable(&self, saves: u64) {
        let is_durable =
            |progress: &Progress| progress.as_ref().is_ok_and(|durable| *durable >= saves);
        if self.progress.clone().wait_for(is_durable).await.is_err() {
            std::future::pending::<()>().await;
        }
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.queue.lock().closed = true;
        self.queue.wake();
        if let Some(Err(panic)) = self.thread.take().map(JoinHandle::join) {
            tracing::error!(target: "raft", ?panic, "the thread that writes has panicked");
        }
    }
}

impl Persister {
    /// Returns when the disk has failed, with the reason: never in memory. **The program must end then.** What the
    /// disk holds is unknown, and a second try may succeed without having written anything.
    pub async fn failure(&self) -> Arc<io::Error> {
        if let Some(disk) = &self.disk
            && let Ok(failed) = disk.progress.clone().wait_for(Result::is_err).await
            && let Err(error) = &*failed
        {
            return error.clone();
        }
        std::future::pending().await
    }
}

/// Who writes.
pub(super) struct Writer {
    journal: Journal,
    stored: Arc<Mutex<Stored>>,
    queue: Arc<Queue>,
    progress: watch::Sender<Progress>,
    /// Reports the snapshot that is being written in slices, if there is one.
    snapshot_done: Option<oneshot::Sender<Bytes>>,
    /// Report the note that has just been written.
    note_done: Vec<oneshot::Sender<()>>,
}

impl Writer {
    fn run(mut self) {
        while let Some(written) = self.write_next() {
            // Who has saved something hears of it before the snapshot goes on.
            let written = written.and_then(|saves| {
                self.note_durable(saves);
                self.write_slice()
            });
            match written {
                Ok(done) => report(done),
                Err(error) => return self.note_failure(error),
            }
        }
    }

    /// All saves up to this one are on the disk, and the note that came with them.
    pub(super) fn note_durable(&mut self, saves: u64) {
        for done in self.note_done.drain(..) {
            // A server that has been given up does not wait any more.
            done.send(()).ok();
        }
        self.queue.lock().durable = saves;
        self.queue.changed.notify_all();
        drop(self.progress.send_replace(Ok(saves)));
    }

    fn note_failure(&self, error: io::Error) {
        tracing::error!(target: "raft", %error, "the disk has failed: nothing more will be saved");
        drop(self.progress.send_replace(Err(Arc::new(error))));
    }

    /// Writes all that waits, and says up to which save. `None` when nothing more will come.
    pub(super) fn write_next(&mut self) -> Option<io::Result<u64>> {
        let mut waiting = self.queue.wait_while(|waiting| self.is_idle(waiting));
        let (changes, saves) = (mem::take(&mut waiting.changes), waiting.saves);
        let (note, note_done) = (waiting.note.take(), mem::take(&mut waiting.note_done));
        if changes.is_empty() && note.is_none() {
            return (!waiting.closed).then_some(Ok(saves));
        }
        drop(waiting);
        self.note_done = note_done;
        if let Some(Err(error)) = note.map(|note| self.journal.write_note(&note)) {
            return Some(Err(error));
        }
        if changes.is_empty() {
            return Some(Ok(saves));
        }
        if self.journal.is_long() || changes.iter().any(|change| change.snapshot.is_some()) {
            return Some(self.begin(&changes));
        }
        Some(self.journal.append(&changes).map(|()| saves))
    }

    /// Returns when there is something to write, or nothing will come any more.
    #[cfg(feature = "faults")]
    pub(super) async fn has_work(&mut self) {
        while self.is_idle(&self.queue.lock()) {
            self.queue.woken.notified().await;
        }
    }

    fn is_idle(&self, waiting: &Waiting) -> bool {
        let has_snapshot = self.snapshot_done.is_some() || waiting.snapshot.is_some();
        waiting.changes.is_empty() && waiting.note.is_none() && !waiting.closed && !has_snapshot
    }

    /// Writes the next slice of a snapshot, if there is one. After the last one, returns what to report.
    pub(super) fn write_slice(&mut self) -> io::Result<Option<Written>> {
        if self.snapshot_done.is_none() {
            let Some((snapshot, done)) = self.queue.lock().snapshot.take() else { return Ok(None) };
            self.journal.begin_snapshot(snapshot)?;
            self.snapshot_done = Some(done);
        }
        let is_last = self.journal.write_slice()?;
        Ok(if is_last {
            self.snapshot_done.take().zip(self.journal.sliced_snapshot())
        } else {
            None
        })
    }

    /// Begins a new log with what is stored now. That has all changes in it that wait by now: nothing is put while we
    /// look.
    pub(super) fn begin(&mut self, changes: &[Change]) -> io::Result<u64> {
        let (state, snapshot, more, saves) = {
            let stored = self.stored.lock().unwrap_or_else(PoisonError::into_inner);
            let mut waiting = self.queue.lock();
            (
                stored.state.clone(),
                stored.snapshot.clone(),
                mem::take(&mut waiting.changes),
                waiting.saves,
            )
        };
        let is_new = changes.iter().chain(&more).any(|change| change.snapshot.is_some());
        self.journal.begin(&state, is_new.then_some::<&Bytes>(&snapshot))?;
        Ok(saves)
    }
}

/// A snapshot that is durable, and the sender that reports it.
type Written = (oneshot::Sender<Bytes>, Bytes);

/// A snapshot is durable.
pub(super) fn report(written: Option<Written>) {
    if let Some((done, snapshot)) = written {
        // A server that has been given up does not wait any more.
        done.send(snapshot).ok();
    }
}
