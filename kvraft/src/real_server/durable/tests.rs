//! Snapshots that are made while the service goes on, repeated calls, and the reports of both. Method: the leader of
//! a group of one.

use std::{
    any::Any,
    pin::pin,
    sync::{Once, mpsc},
    task::Poll,
    thread,
    time::Duration,
};

use futures::{FutureExt, poll};
use labgob::{DecodeError, Decoder};
use labrpc::{Latency, Network};
use tempfile::TempDir;
use tokio::{runtime::Builder, time::timeout};

use super::*;
use crate::{
    Rsm,
    kv::{Command, Kv},
    session::{ExactlyOnce, Request},
};

/// How many commands it has carried out. A snapshot is only made when the test allows it.
struct Counter {
    count: u64,
    allowed: Arc<Mutex<mpsc::Receiver<()>>>,
}

impl StateMachine for Counter {
    type Command = String;
    type Output = u64;

    fn apply(&mut self, _: String) -> u64 {
        self.count += 1;
        self.count
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        // An error: the test has ended.
        self.allowed.lock().expect("nobody panics").recv().ok();
        labgob::encode_into(&self.count, out).expect("a number can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.count = from.get()?;
        Ok(())
    }

    fn copy(&self) -> Option<Self> {
        Some(Counter { count: self.count, allowed: self.allowed.clone() })
    }
}

/// Goal: a snapshot holds up no command, and is the state at its index. Method: a real disk; commands while a
/// snapshot is kept from being encoded; then let it go on.
#[test]
fn commands_are_answered_while_a_snapshot_is_made() {
    let runtime =
        Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime");
    let folder = tempfile::tempdir().expect("a folder");
    let (allow, allowed) = mpsc::channel();
    let machine = Counter { count: 0, allowed: Arc::new(Mutex::new(allowed)) };
    runtime.block_on(async {
        let persister = Persister::open(folder.path(), "me").expect("a new folder");
        let server = leader_with(&persister, Some(1000), machine).await;
        let submit = || async {
            let answer = timeout(Duration::from_secs(20), server.submit("x".repeat(100))).await;
            answer.expect("no snapshot holds it up").expect("it leads")
        };
        for count in 1..=100 {
            assert_eq!(submit().await, count);
        }
        assert_eq!(persister.snapshot_size(), 0);
        let copies = server.inspect(|counter| Arc::strong_count(&counter.allowed)) - 1;
        assert_eq!(copies, 1, "each may be as large as the store");
        allow.send(()).expect("it waits");
        while persister.snapshot_size() == 0 {
            submit().await;
        }
        let count: u64 = labgob::decode(&persister.read_snapshot()).expect("a number");
        assert!((4..100).contains(&count), "made at entry {count}");
        let status = || server.raft().status();
        let first_index = std::iter::from_fn(|| Some(status()))
            .flatten()
            .next()
            .expect("it is busy for moments")
            .first_index;
        assert_eq!(first_index, count + 1, "the log goes on behind the snapshot");
        server.kill();
    });
}

/// Goal: storage does not keep what has been deleted until somebody writes again. Method: commands while a snapshot
/// is kept from being encoded, and none after them.
#[test]
fn what_is_applied_during_a_snapshot_goes_into_the_next() {
    let runtime =
        Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime");
    let folder = tempfile::tempdir().expect("a folder");
    let (allow, allowed) = mpsc::channel();
    let machine = Counter { count: 0, allowed: Arc::new(Mutex::new(allowed)) };
    runtime.block_on(async {
        let persister = Persister::open(folder.path(), "me").expect("a new folder");
        let server = leader_with(&persister, Some(1000), machine).await;
        for count in 1..=100 {
            assert_eq!(server.submit("x".repeat(100)).await, Ok(count));
        }
        // From now on, none has to wait.
        drop(allow);
        let saved = async {
            while persister.snapshot_size() == 0
                || labgob::decode::<u64>(&persister.read_snapshot()) != Ok(100)
            {
                tokio::task::yield_now().await;
            }
        };
        timeout(Duration::from_secs(20), saved).await.expect("the last command is in a snapshot");
        server.kill();
    });
}

/// Goal: a log that may be longer than the store does not fill it for ever. Method: writes without end to a small
/// store.
#[test]
fn a_small_store_has_a_short_log() {
    let runtime =
        Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime");
    let folder = tempfile::tempdir().expect("a folder");
    let machine = Counter { count: 0, allowed: Arc::new(Mutex::new(mpsc::channel().1)) };
    runtime.block_on(async {
        let persister = Persister::open(folder.path(), "me").expect("a new folder").limited(10_000);
        let server = leader_with(&persister, Some(usize::MAX), machine).await;
        let saved = Arc::new(tokio::sync::Notify::new());
        let notify = saved.clone();
        persister.watch(move |_| notify.notify_one());
        for _ in 0..1000 {
            // It is full until its next snapshot is on the disk.
            while !persister.has_room(1000) {
                let next =
                    tokio::time::timeout(std::time::Duration::from_secs(60), saved.notified())
                        .await;
                next.expect("the log is never forgotten");
            }
            server.submit("x".repeat(100)).await.expect("it leads");
        }
        assert!(persister.raft_state_size() < 50_000, "the log is never forgotten");
        server.kill();
    });
}

async fn leader(persister: &Persister) -> Rsm<Counter> {
    leader_of(persister, Counter { count: 0, allowed: Arc::new(Mutex::new(mpsc::channel().1)) })
        .await
}

async fn leader_of<S: StateMachine>(persister: &Persister, machine: S) -> Rsm<S> {
    leader_with(persister, None, machine).await
}

/// The leader of a group of one.
async fn leader_with<S: StateMachine>(
    persister: &Persister,
    bytes_max: Option<usize>,
    machine: S,
) -> Rsm<S> {
    let end = Network::new(1, Latency::None).make_end("me").client();
    let server = Rsm::make(vec![end], 0, persister.clone(), bytes_max, machine);
    let mut state = server.raft().watch_state();
    state.wait_for(|(_, is_leader)| *is_leader).await.expect("it lives");
    server
}

/// Goal: the applier cannot come to an entry before its command waits there, or that would wait for ever. Method:
/// hold up Raft while it takes the command, which asks the storage for room, and look whether the table is locked.
#[tokio::test]
#[expect(clippy::disallowed_methods, reason = "two threads are what this is about")]
async fn a_command_waits_before_its_entry_can_be_applied() {
    let persister = Persister::new();
    let server = leader(&persister).await;
    let (shared, once, (sender, receiver)) = (server.shared.clone(), Once::new(), mpsc::channel());
    // The storage is locked while it tells of a save.
    persister.listen(move |_| {
        once.call_once(|| {
            let starting = shared.clone();
            thread::spawn(move || starting.start("x".into()).map(drop));
            while shared.raft.status().is_some() {
                thread::yield_now();
            }
            sender.send(shared.waiting.try_lock().is_err()).expect("the test goes on");
        });
    });
    persister.save_raft_state(b"");
    assert_eq!(receiver.recv(), Ok(true), "Raft has the command, and nobody waits for it");
    server.kill();
}

/// Goal: a read sees all that was answered before it. Method: a server that has applied less than is committed, as it
/// seems.
#[cfg(feature = "read-index")]
#[tokio::test(start_paused = true)]
async fn a_read_waits_until_its_index_is_applied() {
    let server = leader(&Persister::new()).await;
    for count in 1..=2 {
        assert_eq!(server.submit("x".into()).await, Ok(count));
    }
    server.shared.backend.applied_index().send_replace(1);
    let mut read = pin!(server.read(|counter| counter.count));
    timeout(Duration::from_secs(1), &mut read)
        .await
        .expect_err("entry 2 is committed, and not applied yet");
    server.shared.backend.applied_index().send_replace(2);
    assert_eq!(read.await, Some(2));
    server.kill();
}

/// Goal: a caller that waits is answered, also if its entry has come in a snapshot.
#[tokio::test(start_paused = true)]
async fn a_snapshot_that_jumps_over_an_entry_ends_the_wait() {
    let server = leader(&Persister::new()).await;
    let waiter = server.shared.waiting().wait((5, 1), "entry".into(), None);
    let snapshot = labgob::encode(&9_u64).expect("a number can be encoded").into();
    server.shared.install(ApplyMsg::Snapshot { index: 7, term: 1, snapshot });
    assert_eq!(waiter.now_or_never(), Some(Ok(Err(NotLeader))));
    #[cfg(feature = "read-index")]
    assert_eq!(
        *server.shared.backend.applied_index().borrow(),
        7,
        "reads up to there would wait for ever"
    );
    assert_eq!(server.inspect(|counter| counter.count), 9);
    server.kill();
}

/// Goal: a client whose server has been given up asks another one.
#[tokio::test]
async fn a_killed_server_answers_everybody() {
    let folder = tempfile::tempdir().expect("a folder");
    let server = leader(&Persister::open(folder.path(), "me").expect("a new folder")).await;
    let waiter = server.shared.waiting().wait((5, 1), "entry".into(), None);
    server.kill();
    let answer = timeout(Duration::from_secs(20), waiter).await.expect("it comes at once");
    assert_eq!(answer, Ok(Err(NotLeader)));
}

/// A counter that makes no copies, like the controller of Lab 4.
struct Plain(Counter);

impl StateMachine for Plain {
    type Command = String;
    type Output = u64;

    fn apply(&mut self, command: String) -> u64 {
        self.0.apply(command)
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        self.0.snapshot(out);
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.0.restore(from)
    }
}

/// Goal: a service that cannot be copied has a short log too, and takes snapshots from others.
#[tokio::test]
async fn a_machine_without_copies_has_snapshots() {
    let folder = tempfile::tempdir().expect("a folder");
    let persister = Persister::open(folder.path(), "me").expect("a new folder");
    let counter = Counter { count: 0, allowed: Arc::new(Mutex::new(mpsc::channel().1)) };
    let server = leader_with(&persister, Some(1000), Plain(counter)).await;
    while persister.snapshot_size() == 0 {
        let count = server.submit("x".repeat(100)).await.expect("it leads");
        assert!(count < 1000, "the log is never cut");
    }
    let snapshot = labgob::encode(&9999_u64).expect("a number can be encoded").into();
    server.shared.install(ApplyMsg::Snapshot { index: 9999, term: 1, snapshot });
    assert_eq!(server.inspect(|plain| plain.0.count), 9999);
    server.kill();
}

/// A server on a disk that its client has asked to append something, and that has not answered yet.
async fn asked(folder: &TempDir) -> (Persister, Rsm<ExactlyOnce<Kv>>) {
    let persister = Persister::open(folder.path(), "me").expect("a new folder");
    let server = leader_of(&persister, ExactlyOnce::new(Kv::default())).await;
    assert!(poll!(pin!(server.submit(append()))).is_pending());
    (persister, server)
}

fn append() -> Request<Command> {
    let command = Command::Append { key: "k".into(), value: "a".into() };
    Request { client: 1, serial: 1, command }
}

/// Goal: a large command that its client repeats while it is under way fills no second place in the log.
#[tokio::test]
async fn a_repeated_call_waits_for_the_first_entry() {
    let folder = tempfile::tempdir().expect("a folder");
    let (persister, server) = asked(&folder).await;
    assert_eq!(server.submit(append()).await, Ok(Some(String::new())));
    assert_eq!(persister.raft_state().records.len(), 1);
    let backend: &dyn Any = &*server.shared.backend;
    let calls = backend.downcast_ref::<Durable>().expect("the storage is on disk").pending_calls();
    assert!(calls.latest.is_empty() && calls.appended.is_empty(), "an answered call was kept");
    server.kill();
}

/// Goal: a client that was answered elsewhere does not get that answer for its next call. Method: the first call is
/// still under way here.
#[tokio::test]
async fn a_new_call_has_an_answer_of_its_own() {
    let folder = tempfile::tempdir().expect("a folder");
    let (_, server) = asked(&folder).await;
    let next = Request { serial: 2, command: Command::Get { key: "k".into() }, ..append() };
    assert_eq!(server.submit(next).await, Ok(Some("a".into())));
    server.kill();
}

/// Goal: an attempt that another one has replaced does not have the next one put into the log again. Method: it is
/// still waited for, and hears of that.
#[tokio::test]
async fn a_replaced_attempt_forgets_no_entry() {
    let folder = tempfile::tempdir().expect("a folder");
    let (persister, server) = asked(&folder).await;
    let [mut replaced, mut next] = [(); 2].map(|()| Box::pin(server.submit(append())));
    assert!(poll!(&mut replaced).is_pending() && poll!(&mut next).is_pending());
    assert_eq!(poll!(&mut replaced), Poll::Ready(Err(NotLeader)));
    assert_eq!(server.submit(append()).await, Ok(Some(String::new())));
    assert_eq!(persister.raft_state().records.len(), 1);
    server.kill();
}

/// Goal: the call that a server knows again is the client's newest. Method: the one before is still under way.
#[tokio::test]
async fn the_next_call_can_be_repeated_too() {
    let folder = tempfile::tempdir().expect("a folder");
    let (persister, server) = asked(&folder).await;
    let next = Request { serial: 2, ..append() };
    assert!(poll!(pin!(server.submit(next.clone()))).is_pending());
    assert_eq!(server.submit(next).await, Ok(Some(String::new())));
    assert_eq!(persister.raft_state().records.len(), 2);
    server.kill();
}

/// Goal: a server that has fallen behind knows how full the store is as soon as it has a snapshot.
#[tokio::test(start_paused = true)]
async fn what_comes_in_a_snapshot_takes_room() {
    let persister = Persister::new().limited(100);
    let server = leader_of(&persister, ExactlyOnce::new(Kv::default())).await;
    let (mut other, mut snapshot) = (ExactlyOnce::new(Kv::default()), Vec::new());
    other.apply(Request {
        command: Command::Put { key: "k".into(), value: "v".repeat(80) },
        ..append()
    });
    other.snapshot(&mut snapshot);
    assert!(persister.has_room(50));
    server.shared.install(ApplyMsg::Snapshot { index: 7, term: 1, snapshot: snapshot.into() });
    assert!(!persister.has_room(50), "it has just got 80 bytes");
    server.kill();
}

/// Writes down up to which entry reads may go on while it changes.
#[cfg(feature = "read-index")]
#[derive(Clone, Default)]
struct Witness {
    applied: Arc<std::sync::OnceLock<tokio::sync::watch::Receiver<Index>>>,
    seen: Arc<Mutex<Vec<Index>>>,
}

#[cfg(feature = "read-index")]
impl Witness {
    fn look(&self) {
        let applied = *self.applied.get().expect("it comes at once").borrow();
        self.seen.lock().expect("no panic").push(applied);
    }
}

#[cfg(feature = "read-index")]
impl StateMachine for Witness {
    type Command = ();
    type Output = ();

    fn apply(&mut self, (): ()) {
        self.look();
    }

    fn snapshot(&self, _: &mut Vec<u8>) {}

    fn restore(&mut self, _: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.look();
        Ok(())
    }

    fn copy(&self) -> Option<Self> {
        Some(self.clone())
    }
}

/// Goal: no read comes between the news of an entry and the entry, on however many threads. Method: a machine that
/// looks at the news while it changes.
#[cfg(feature = "read-index")]
#[tokio::test(start_paused = true)]
async fn an_entry_is_applied_before_reads_hear_of_it() {
    let witness = Witness::default();
    let server = leader_of(&Persister::new(), witness.clone()).await;
    witness
        .applied
        .set(server.shared.backend.applied_index().subscribe())
        .expect("nobody else sets it");
    for _ in 0..2 {
        server.submit(()).await.expect("it leads");
    }
    server.shared.install(ApplyMsg::Snapshot { index: 7, term: 1, snapshot: Bytes::new() });
    assert_eq!(*witness.seen.lock().expect("no panic"), [0, 1, 2]);
    server.kill();
}

#[test]
fn a_retry_receives_the_result_of_the_first_attempt() {
    let (mut waiting, entry) = (Waiting::<(), _>::new(), Bytes::from("entry"));
    let mut first = waiting.wait((5, 2), entry.clone(), None);
    assert!(waiting.redirect((5, 3)).is_none() && waiting.redirect((6, 2)).is_none());
    let mut retry = waiting.redirect((5, 2)).expect("the entry has not been applied");
    waiting.applied(5, &entry, "five");
    assert_eq!((first.try_recv().ok(), retry.try_recv()), (None, Ok(Ok("five"))));
    assert!(waiting.redirect((5, 2)).is_none());
}

#[test]
fn applying_an_older_call_keeps_the_clients_newer_one() {
    let mut calls = PendingCalls::default();
    calls.insert(7, 1, (4, 1));
    calls.insert(7, 2, (5, 1));
    calls.forget_up_to(4);
    assert_eq!((calls.entry_of(7, 1), calls.entry_of(7, 2)), (None, Some((5, 1))));
}
