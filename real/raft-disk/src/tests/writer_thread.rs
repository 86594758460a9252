//! Checks that every queued save is written, and that its caller is told only once it is durable.
//! The tests either drive the writer step by step, or block its syncs.

#![expect(clippy::disallowed_methods, reason = "the labs' tests do not use a real disk")]

use std::{
    pin::{Pin, pin},
    sync::{
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    task::{Context, Poll, Waker},
    thread,
};

use super::{
    super::{
        gated::{TIMEOUT, open_gated_storage},
        open::lock_directory,
    },
    *,
};

/// Polls a future once, and returns `None` if it is pending.
fn poll_once<F: Future>(future: &mut Pin<&mut F>) -> Option<F::Output> {
    match future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => Some(output),
        Poll::Pending => None,
    }
}

fn open_forgetful(folder: &Path) -> ForgetfulStorage {
    open_with_power_failure_after(folder, &mut SmallRng::seed_from_u64(1), u64::MAX)
        .expect("the directory is empty")
}

/// Saves that are still queued when the storage is dropped must be written.
#[test]
fn queued_saves_are_written_after_drop() {
    let folder = temporary_folder();
    let ForgetfulStorage { persister, mut writer } = open_forgetful(folder.path());
    persister.save_later(change("last", 0..0, &[]));
    drop(persister);
    assert!(matches!(writer.write_next(), Some(Ok(1))), "the queued save must still be written");
    assert!(writer.write_next().is_none());
    assert_eq!(
        open_without_syncs(folder.path()).expect("the data is valid").raft_state().head,
        "last"
    );
}

/// The directory must stay locked until the writer thread has finished.
#[test]
fn dropping_storage_waits_for_the_writer_thread() {
    let folder = temporary_folder();
    let (persister, gate) = open_gated_storage(folder.path());
    // The listener lives as long as the saved state, to which the writer thread has a handle.
    let stored = Arc::new(());
    let held = stored.clone();
    persister.listen(move |_| drop(held.clone()));
    gate.set_open(false);
    persister.save_later(change("last", 0..0, &[]));
    gate.wait_for_blocked_sync();
    let (begins, has_begun) = mpsc::channel();
    let ends = thread::spawn(move || {
        begins.send(()).expect("the test is still running");
        drop(persister);
    });
    has_begun.recv().expect("the thread starts");
    // If `drop` had a bug and did not wait, this pause would let it return.
    (0..1000).for_each(|_| thread::yield_now());
    assert!(matches!(expect_open_error(folder.path()), Reason::InUse));
    gate.set_open(true);
    ends.join().expect("no panic");
    assert_eq!(Arc::strong_count(&stored), 1, "the writer thread must have ended");
}

/// A child process inherits the lock file until it calls `exec`. The clone stands for that copy.
#[test]
fn a_copy_of_the_lock_file_does_not_keep_the_directory_locked() {
    let folder = temporary_folder();
    let lock = lock_directory(folder.path()).expect("the directory is not in use");
    let _copy = lock.0.try_clone().expect("the file can be duplicated");
    assert!(matches!(expect_open_error(folder.path()), Reason::InUse));
    drop(lock);
    open_persister(folder.path());
}

/// If two snapshots are queued, only the newer one is written. The other's caller gets `None`.
#[test]
fn a_newer_snapshot_replaces_a_queued_one() {
    let folder = temporary_folder();
    let ForgetfulStorage { persister, mut writer } = open_forgetful(folder.path());
    let (mut older, mut newer) =
        (pin!(persister.prepared("old".into())), pin!(persister.prepared("new".into())));
    assert_eq!((poll_once(&mut older), poll_once(&mut newer)), (None, None));
    assert_eq!(poll_once(&mut older), Some(None), "the newer snapshot replaces the older one");
    let written = loop {
        writer.write_next().expect("the writer has work").expect("the write succeeds");
        report_snapshot(writer.write_slice().expect("the write succeeds"));
        if let Some(written) = poll_once(&mut newer) {
            break written;
        }
    };
    assert_eq!(written, Some("new".into()));
}

/// A new log contains all saves so far, including those that are still queued.
#[test]
fn starting_a_new_log_makes_all_earlier_saves_durable() {
    let folder = temporary_folder();
    let ForgetfulStorage { persister, mut writer } = open_forgetful(folder.path());
    for head in ["taken", "waits", "waits, too"] {
        persister.save_later(change(head, 0..0, &[]));
    }
    assert_eq!(writer.start_new_log(&[change("taken", 0..0, &[])]).expect("the write succeeds"), 3);
    assert_eq!(
        open_without_syncs(folder.path()).expect("the data is valid").raft_state().head,
        "waits, too"
    );
}

/// After the writer has stopped, `flushed` must not report an unwritten save as durable.
#[test]
fn flushed_never_returns_for_an_unwritten_save() {
    let folder = temporary_folder();
    let ForgetfulStorage { persister, writer } = open_forgetful(folder.path());
    persister.save_later(change("lost", 0..0, &[]));
    let mut flushed = pin!(persister.flushed());
    assert!(poll_once(&mut flushed).is_none());
    drop(writer);
    assert!(poll_once(&mut flushed).is_none(), "it was never written");
}

/// A save that is queued during a sync becomes durable only with the next sync.
#[test]
fn a_save_is_durable_after_its_own_sync() {
    let folder = temporary_folder();
    let (persister, gate) = open_gated_storage(folder.path());
    gate.set_open(false);
    persister.save_later(change("first", 0..0, &[]));
    gate.wait_for_blocked_sync();
    let mut flushed = pin!(persister.flushed());
    assert!(poll_once(&mut flushed).is_none());
    persister.save_later(change("second", 0..0, &[]));
    assert_eq!((persister.saves(), persister.durable_saves()), (2, 0));
    gate.let_one_sync_pass();
    assert_eq!((persister.saves(), persister.durable_saves()), (2, 1));
    assert!(poll_once(&mut flushed).is_some(), "`flushed` must not wait for a later save");
    gate.set_open(true);
    persister.save(change("third", 0..0, &[]));
    assert_eq!((persister.saves(), persister.durable_saves()), (3, 3));
}

/// A blocking wait must also cover a save that has left the queue but is not synced yet.
#[test]
fn a_blocking_save_returns_only_after_it_is_synced() {
    let folder = temporary_folder();
    let (persister, gate) = open_gated_storage(folder.path());
    gate.set_open(false);
    persister.save_later(change("first", 0..0, &[]));
    gate.wait_for_blocked_sync();
    let (opener, is_open) = (Arc::clone(&gate), Arc::new(AtomicBool::new(false)));
    let opens = is_open.clone();
    thread::spawn(move || {
        // If `wait` had a bug and did not block, this pause would let it return.
        (0..10).for_each(|_| thread::yield_now());
        opens.store(true, Ordering::Release);
        opener.set_open(true);
    });
    persister.disk().expect("a disk").block_until_durable();
    assert!(is_open.load(Ordering::Acquire), "`wait` returned before the save was synced");
}

/// One sync can complete many saves, and must wake all their callers.
#[test]
fn one_sync_wakes_all_waiting_callers() {
    const CALLER_COUNT: u64 = 5;
    let folder = temporary_folder();
    let (persister, gate) = open_gated_storage(folder.path());
    gate.set_open(false);
    let (returned, returns) = mpsc::channel();
    for _ in 0..CALLER_COUNT {
        let (persister, returned) = (persister.clone(), returned.clone());
        thread::spawn(move || {
            persister.save(change("head", 0..0, &[]));
            returned.send(()).expect("the test is still running");
        });
    }
    while persister.saves() < CALLER_COUNT {
        thread::yield_now();
    }
    gate.set_open(true);
    for _ in 0..CALLER_COUNT {
        returns.recv_timeout(TIMEOUT).expect("every caller is woken");
    }
}

/// Opens storage on a disk that loses unsynced writes, with a running writer thread.
fn open_with_writer_thread(folder: &Path) -> Storage {
    let folder =
        ForgetfulFolder::open(folder, 1, PowerFailureCountdown::after_operations(u64::MAX))
            .expect("the directory can be read");
    let (mut disk, stored, writer) =
        restore_from_folder(Box::new(folder), "server 1").expect("the directory is empty");
    disk.start(writer, None);
    Storage::assemble(stored, Some(disk))
}

/// After an error the disk's contents are unknown, even if the next sync succeeds. Nothing more may
/// be written or reported as durable.
#[tokio::test]
async fn nothing_is_written_after_a_disk_error() {
    for (fault, is_snapshot) in [("sync", false), ("full", false), ("sync", true), ("full", true)] {
        let folder = temporary_folder();
        let persister = open_with_writer_thread(folder.path());
        persister.save(change("durable", 0..0, &[]));
        fs::write(folder.path().join("fault"), fault).expect("the write succeeds");
        if is_snapshot {
            drop(
                persister
                    .disk()
                    .expect("a disk")
                    .queue_snapshot(NewSnapshot::Whole("uncertain".into())),
            );
        } else {
            persister.save_later(change("uncertain", 0..0, &[]));
        }
        tokio::time::timeout(TIMEOUT, persister.failure()).await.expect("the failure is reported");
        let record = fs::read_to_string(folder.path().join("fault")).expect("the file exists");
        assert!(record.starts_with(&format!("{fault}\ninjected")), "{record}");
        fs::remove_file(folder.path().join("fault")).expect("the file exists");
        persister.save_later(change("refused", 0..0, &[]));
        assert_eq!(persister.durable_saves(), 1, "no save is durable after a failure");
        assert!(
            poll_once(&mut pin!(persister.flushed())).is_none(),
            "flushed returned after a failure"
        );
        // Dropping the persister waits for the last write.
        drop(persister);
        let head = open_without_syncs(folder.path())
            .expect("the durable data is intact")
            .raft_state()
            .head;
        assert!(
            head == "durable" || head == "uncertain",
            "{head:?} was saved after the disk had failed"
        );
    }
}

/// Encoding a snapshot on the runtime's thread would delay heartbeats.
#[tokio::test]
async fn blocking_work_runs_on_another_thread() {
    let worker = Storage::in_memory().run_blocking(|| thread::current().id()).await;
    assert_ne!(worker, thread::current().id());
}
