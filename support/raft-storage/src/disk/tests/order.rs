//! Goal: what is put is written, whatever comes between, and a task that waits for it learns it then, and not before.
//! Method: a writer that takes its turns by hand, or a disk whose syncs wait for the test.

#![expect(clippy::disallowed_methods, reason = "no test of a lab has a disk")]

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
    super::gated::{PATIENCE, gated},
    *,
};

/// One step; `None` stands for "not yet".
fn step<F: Future>(future: &mut Pin<&mut F>) -> Option<F::Output> {
    match future.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(output) => Some(output),
        Poll::Pending => None,
    }
}

fn on(folder: &Path) -> Forgetful {
    forgetful(folder, &mut SmallRng::seed_from_u64(1), u64::MAX).expect("an empty folder")
}

/// A server that has to end has acknowledged what it has saved: that is written before its storage is given up.
#[test]
fn what_waits_at_the_end_is_written() {
    let folder = folder();
    let Forgetful { persister, mut writer } = on(folder.path());
    persister.save_later(change("last", 0..0, &[]));
    drop(persister);
    assert!(matches!(writer.write_next(), Some(Ok(1))), "the last save is forgotten");
    assert!(writer.write_next().is_none());
    assert_eq!(look(folder.path()).expect("it is whole").raft_state().head, "last");
}

/// The folder is free when its storage has gone, and not before: nobody writes there any more.
#[test]
fn who_gives_up_storage_waits_for_its_thread() {
    let folder = folder();
    let (persister, gate) = gated(folder.path());
    let stored = persister.stored.clone();
    gate.set_open(false);
    persister.save_later(change("last", 0..0, &[]));
    gate.wait_for_one();
    let (begins, has_begun) = mpsc::channel();
    let ends = thread::spawn(move || {
        begins.send(()).expect("the test goes on");
        drop(persister);
    });
    has_begun.recv().expect("it begins");
    // A drop that does not wait has returned by then.
    (0..1000).for_each(|_| thread::yield_now());
    assert!(matches!(refusal(folder.path()), Reason::InUse));
    gate.set_open(true);
    ends.join().expect("no panic");
    assert_eq!(Arc::strong_count(&stored), 1, "the thread that writes still has its part");
}

/// Of two snapshots that wait for the disk, the newer one is written, and who brought the other hears that it is not
/// there.
#[test]
fn a_newer_snapshot_takes_the_place_of_one_that_waits() {
    let folder = folder();
    let Forgetful { persister, mut writer } = on(folder.path());
    let (mut older, mut newer) =
        (pin!(persister.prepared("old".into())), pin!(persister.prepared("new".into())));
    assert_eq!((step(&mut older), step(&mut newer)), (None, None));
    assert_eq!(step(&mut older), Some(None), "the newer one has its place");
    let written = loop {
        writer.write_next().expect("it has work").expect("room");
        report(writer.write_slice().expect("room"));
        if let Some(written) = step(&mut newer) {
            break written;
        }
    };
    assert_eq!(written, Some("new".into()));
}

/// A new log holds all that was saved until it was begun, and so makes it durable.
#[test]
fn a_new_log_makes_all_saves_before_it_durable() {
    let folder = folder();
    let Forgetful { persister, mut writer } = on(folder.path());
    for head in ["taken", "waits", "waits, too"] {
        persister.save_later(change(head, 0..0, &[]));
    }
    assert_eq!(writer.begin(&[change("taken", 0..0, &[])]).expect("room"), 3);
    assert_eq!(look(folder.path()).expect("it is whole").raft_state().head, "waits, too");
}

/// A task that waits when the disk fails never learns that its save is durable.
#[test]
fn nobody_hears_of_a_save_without_a_writer() {
    let folder = folder();
    let Forgetful { persister, writer } = on(folder.path());
    persister.save_later(change("lost", 0..0, &[]));
    let mut flushed = pin!(persister.flushed());
    assert!(step(&mut flushed).is_none());
    drop(writer);
    assert!(step(&mut flushed).is_none(), "it was never written");
}

/// Goal: a save is counted when its own sync is over. Method: a second one comes while the first is on its way, and
/// waits for the next sync.
#[test]
fn a_save_is_durable_after_its_own_sync() {
    let folder = folder();
    let (persister, gate) = gated(folder.path());
    gate.set_open(false);
    persister.save_later(change("first", 0..0, &[]));
    gate.wait_for_one();
    let mut flushed = pin!(persister.flushed());
    assert!(step(&mut flushed).is_none());
    persister.save_later(change("second", 0..0, &[]));
    assert_eq!((persister.saves(), persister.durable_saves()), (2, 0));
    gate.let_one_pass();
    assert_eq!((persister.saves(), persister.durable_saves()), (2, 1));
    assert!(step(&mut flushed).is_some(), "it waits for a save that has come later");
    gate.set_open(true);
    persister.save(change("third", 0..0, &[]));
    assert_eq!((persister.saves(), persister.durable_saves()), (3, 3));
}

/// … and `save` returns after that, also if everything is on its way already, and nothing waits to be written.
#[test]
fn a_save_returns_after_its_own_sync() {
    let folder = folder();
    let (persister, gate) = gated(folder.path());
    gate.set_open(false);
    persister.save_later(change("first", 0..0, &[]));
    gate.wait_for_one();
    let (opener, is_open) = (Arc::clone(&gate), Arc::new(AtomicBool::new(false)));
    let opens = is_open.clone();
    thread::spawn(move || {
        // A call that does not wait has returned before that.
        (0..10).for_each(|_| thread::yield_now());
        opens.store(true, Ordering::Release);
        opener.set_open(true);
    });
    persister.disk.as_ref().expect("a disk").wait();
    assert!(is_open.load(Ordering::Acquire), "nothing has been synced yet");
}

/// One sync may be what many have waited for: all of them hear of it.
#[test]
fn all_who_wait_for_one_sync_return() {
    const COUNT: u64 = 5;
    let folder = folder();
    let (persister, gate) = gated(folder.path());
    gate.set_open(false);
    let (returned, returns) = mpsc::channel();
    for _ in 0..COUNT {
        let (persister, returned) = (persister.clone(), returned.clone());
        thread::spawn(move || {
            persister.save(change("head", 0..0, &[]));
            returned.send(()).expect("the test goes on");
        });
    }
    while persister.saves() < COUNT {
        thread::yield_now();
    }
    gate.set_open(true);
    for _ in 0..COUNT {
        returns.recv_timeout(PATIENCE).expect("somebody was forgotten");
    }
}

/// Storage on a forgetful disk, and a thread that writes there.
fn with_thread(folder: &Path) -> Persister {
    let folder = ForgetfulFolder::open(folder, 1, Power::lasting(u64::MAX)).expect("a folder");
    let (mut disk, stored, writer) =
        open_in(Box::new(folder), "server 1").expect("an empty folder");
    disk.start(writer, None);
    Persister { stored, disk: Some(Arc::new(disk)), bytes_max: None }
}

/// After an error nobody knows what the disk holds, and the next sync may succeed all the same: nothing more is
/// written, or promised.
#[tokio::test]
async fn a_disk_that_has_failed_is_not_asked_again() {
    for (fault, is_snapshot) in [("sync", false), ("full", false), ("sync", true), ("full", true)] {
        let folder = folder();
        let persister = with_thread(folder.path());
        persister.save(change("durable", 0..0, &[]));
        fs::write(folder.path().join("fault"), fault).expect("room");
        if is_snapshot {
            drop(persister.disk.as_ref().expect("a disk").put_snapshot("uncertain".into()));
        } else {
            persister.save_later(change("uncertain", 0..0, &[]));
        }
        tokio::time::timeout(PATIENCE, persister.failure()).await.expect("nobody hears of it");
        fs::remove_file(folder.path().join("fault")).expect("it is there");
        persister.save_later(change("refused", 0..0, &[]));
        assert_eq!(persister.durable_saves(), 1, "nothing is promised after a failure");
        assert!(
            step(&mut pin!(persister.flushed())).is_none(),
            "a task that waits believes that all is durable"
        );
        // This waits for the last write.
        drop(persister);
        let head = look(folder.path()).expect("what was durable is whole").raft_state().head;
        assert!(
            head == "durable" || head == "uncertain",
            "{head:?} was saved after the disk had failed"
        );
    }
}

/// Goal: heartbeats go on while a snapshot is made. Method: see which thread is at work.
#[tokio::test]
async fn long_work_has_a_thread_of_its_own() {
    let at_work = Persister::new().aside(|| thread::current().id()).await;
    assert_ne!(at_work, thread::current().id());
}
