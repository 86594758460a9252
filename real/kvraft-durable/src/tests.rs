//! Tests of background snapshots, retried calls and local reads. Each uses a group of one server.

use std::{
    pin::pin,
    sync::{Arc, Mutex, OnceLock, mpsc},
    time::Duration,
};

use futures::poll;
use kvraft::{
    StateMachine,
    kv::{Command, Kv},
    session::{ExactlyOnce, Request},
};
use labgob::{DecodeError, Decoder, ENCODED_BYTES_MAX};
use labrpc::{Latency, Network};
use large_data::LARGE_DATA_THRESHOLD_BYTES;
use raft::{Index, install_snapshot::InstallSnapshotArgs};
use raft_disk::Storage;
use tempfile::TempDir;
use tokio::{runtime::Builder, time::timeout};

use crate::{DurableMachine, DurableRsm, Growth};

impl DurableMachine for Kv {
    fn copy(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn bytes(&self) -> Option<usize> {
        labgob::encoded_len(self).ok()
    }

    fn discardable_reply(output: &mut String) -> Option<&mut String> {
        Some(output)
    }

    fn discarded_reply() -> String {
        "discarded".into()
    }
}

/// A state machine that counts its commands. Encoding a snapshot blocks until the test allows it.
struct Counter {
    count: u64,
    allowed: Arc<Mutex<mpsc::Receiver<()>>>,
    /// A copy needs only one permit, although a server may encode it again to try the snapshot.
    permit: OnceLock<Option<()>>,
}

impl Counter {
    /// Returns a counter, and the sender of its permits. Dropping that allows all snapshots.
    fn with_permits() -> (Self, mpsc::Sender<()>) {
        let (allow, allowed) = mpsc::channel();
        (Self { count: 0, allowed: Arc::new(Mutex::new(allowed)), permit: OnceLock::new() }, allow)
    }

    fn new() -> Self {
        Self::with_permits().0
    }
}

impl StateMachine for Counter {
    type Command = String;
    type Output = u64;

    fn apply(&mut self, _: String) -> u64 {
        self.count += 1;
        self.count
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        self.permit.get_or_init(|| self.allowed.lock().expect("not poisoned").recv().ok());
        labgob::encode_into(&self.count, out).expect("a number can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.count = from.get()?;
        Ok(())
    }
}

impl DurableMachine for Counter {
    fn copy(&self) -> Option<Self> {
        Some(Counter { count: self.count, allowed: self.allowed.clone(), permit: OnceLock::new() })
    }
}

/// A snapshot must not block commands, and must contain the state at its own index.
#[test]
fn commands_are_answered_while_a_snapshot_is_made() {
    let runtime =
        Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime");
    let folder = tempfile::tempdir().expect("a folder");
    let (machine, allow) = Counter::with_permits();
    runtime.block_on(async {
        let persister = Storage::open(folder.path(), "me").expect("a new folder");
        let server = start_leader_with_log_limit(&persister, Some(1000), machine).await;
        let submit = || async {
            let answer = timeout(Duration::from_secs(20), server.submit("x".repeat(100))).await;
            answer.expect("the snapshot must not block commands").expect("the server is the leader")
        };
        for count in 1..=100 {
            assert_eq!(submit().await, count);
        }
        assert_eq!(persister.snapshot_size(), 0);
        let copies = server.inspect(|counter| Arc::strong_count(&counter.allowed)) - 1;
        assert_eq!(copies, 1, "only one copy may exist, because it can be as large as the store");
        // Allow only this snapshot, so that no later one replaces it before it is read.
        allow.send(()).expect("the machine has the receiver");
        while persister.snapshot_size() == 0 {
            submit().await;
        }
        let count: u64 = labgob::decode(&persister.read_snapshot()).expect("a number");
        assert!((4..100).contains(&count), "made at entry {count}");
        let status = || server.raft().status();
        let first_index = std::iter::from_fn(|| Some(status()))
            .flatten()
            .next()
            .expect("Raft is locked only briefly")
            .first_index;
        assert_eq!(first_index, count + 1, "the log must start right after the snapshot");
        drop(allow);
        server.kill();
    });
}

/// If commands are applied during a snapshot, another snapshot must follow even without further
/// commands. Otherwise deleted data would stay on disk until the next write.
#[test]
fn entries_applied_during_a_snapshot_trigger_another_snapshot() {
    let runtime =
        Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime");
    let folder = tempfile::tempdir().expect("a folder");
    let (machine, allow) = Counter::with_permits();
    runtime.block_on(async {
        let persister = Storage::open(folder.path(), "me").expect("a new folder");
        let server = start_leader_with_log_limit(&persister, Some(1000), machine).await;
        for count in 1..=100 {
            assert_eq!(server.submit("x".repeat(100)).await, Ok(count));
        }
        // Stop blocking snapshots.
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

/// The log must be compacted even if its size limit is larger than the size limit of the store.
#[test]
fn the_log_is_compacted_when_the_store_limit_is_small() {
    let runtime =
        Builder::new_multi_thread().worker_threads(2).enable_all().build().expect("a runtime");
    let folder = tempfile::tempdir().expect("a folder");
    let machine = Counter::new();
    runtime.block_on(async {
        let persister = Storage::open(folder.path(), "me").expect("a new folder").limited(10_000);
        let server = start_leader_with_log_limit(&persister, Some(usize::MAX), machine).await;
        let saved = Arc::new(tokio::sync::Notify::new());
        let notify = saved.clone();
        persister.watch(move |_| notify.notify_one());
        for _ in 0..1000 {
            // The storage is full until the next snapshot has been saved.
            while !persister.has_room(1000) {
                let next =
                    tokio::time::timeout(std::time::Duration::from_secs(60), saved.notified())
                        .await;
                next.expect("the log was never compacted");
            }
            server.submit("x".repeat(100)).await.expect("the server is the leader");
        }
        assert!(persister.raft_state_size() < 50_000, "the log was never compacted");
        server.kill();
    });
}

/// Starts a group of one server that runs a `Counter`, and waits until that server is the leader.
async fn start_counter_leader(persister: &Storage) -> DurableRsm<Counter> {
    start_leader(persister, Counter::new()).await
}

/// Like `start_leader_with_log_limit`, but without a limit on the log's size.
async fn start_leader<S: DurableMachine>(persister: &Storage, machine: S) -> DurableRsm<S> {
    start_leader_with_log_limit(persister, None, machine).await
}

/// Starts a group of one server, and waits until that server is the leader.
async fn start_leader_with_log_limit<S: DurableMachine>(
    persister: &Storage,
    bytes_max: Option<usize>,
    machine: S,
) -> DurableRsm<S> {
    let end = Network::new(1, Latency::None).make_end("me").client();
    let server = DurableRsm::on_storage(vec![end], 0, persister.clone(), bytes_max, machine);
    let mut state = server.raft().lab().watch_state();
    state.wait_for(|(_, is_leader)| *is_leader).await.expect("Raft is running");
    server
}

/// A read must see every completed write. The test pretends that a committed entry has not been
/// applied yet.
#[tokio::test(start_paused = true)]
async fn a_read_waits_until_its_index_is_applied() {
    let server = start_counter_leader(&Storage::in_memory()).await;
    for count in 1..=2 {
        assert_eq!(server.submit("x".into()).await, Ok(count));
    }
    server.shared.applied_index.send_replace(1);
    let mut read = pin!(server.read(|counter| counter.count));
    timeout(Duration::from_secs(1), &mut read)
        .await
        .expect_err("the read must wait, because entry 2 is committed but not applied yet");
    server.shared.applied_index.send_replace(2);
    assert_eq!(read.await, Some(2));
    server.kill();
}

/// A killed server must answer its callers, so that they try another server.
#[tokio::test]
async fn a_killed_server_answers_all_callers() {
    let folder = tempfile::tempdir().expect("a folder");
    let (_, server) = server_with_pending_append(&folder).await;
    let mut retry = pin!(server.submit(append_request()));
    assert!(poll!(&mut retry).is_pending());
    server.kill();
    let answer = timeout(Duration::from_secs(20), retry).await.expect("the answer arrives");
    assert_eq!(answer, Err(kvraft::NotLeader));
}

/// A counter that cannot be copied, like the controller of Lab 4.
struct UncopyableCounter(Counter);

impl StateMachine for UncopyableCounter {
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

impl DurableMachine for UncopyableCounter {}

/// A state machine that cannot be copied must still take snapshots and install them.
#[tokio::test]
async fn an_uncopyable_state_machine_takes_and_installs_snapshots() {
    let folder = tempfile::tempdir().expect("a folder");
    let persister = Storage::open(folder.path(), "me").expect("a new folder");
    let counter = Counter::new();
    let server =
        start_leader_with_log_limit(&persister, Some(1000), UncopyableCounter(counter)).await;
    while persister.snapshot_size() == 0 {
        let count = server.submit("x".repeat(100)).await.expect("the server is the leader");
        assert!(count < 1000, "the log was never compacted");
    }
    let snapshot = labgob::encode(&9999_u64).expect("a number can be encoded");
    server.install_snapshot_from_leader(&snapshot);
    assert_eq!(server.inspect(|plain| plain.0.count), 9999);
    server.kill();
}

/// A follower may never take a snapshot of its own, but must still notice a later change of type.
#[tokio::test]
async fn the_types_in_a_snapshot_from_the_leader_are_recorded() {
    let folder = tempfile::tempdir().expect("a folder");
    let persister = Storage::open(folder.path(), "me").expect("a new folder");
    let counter = Counter::new();
    let server = start_leader(&persister, counter).await;
    server.install_snapshot_from_leader(&labgob::encode(&7_u64).expect("it can be encoded"));
    assert_eq!(persister.recorded_layout("snapshot"), Ok(Some("0xa373c3b8\nu64\n\n".into())));
    server.kill();
}

/// Starts a server on disk, with one append that has been started but not applied.
async fn server_with_pending_append(folder: &TempDir) -> (Storage, DurableRsm<ExactlyOnce<Kv>>) {
    let persister = Storage::open(folder.path(), "me").expect("a new folder");
    let server = start_leader(&persister, ExactlyOnce::new(Kv::default())).await;
    assert!(poll!(pin!(server.submit(append_request()))).is_pending());
    (persister, server)
}

/// Returns the append request that these tests send and retry.
fn append_request() -> Request<Command> {
    let command = Command::Append { key: "k".into(), value: "a".into() };
    Request { client: 1, serial: 1, command }
}

/// A retry of a pending command must not add a second log entry.
#[tokio::test]
async fn a_retry_waits_for_the_log_entry_of_the_first_attempt() {
    let folder = tempfile::tempdir().expect("a folder");
    let (persister, server) = server_with_pending_append(&folder).await;
    assert_eq!(server.submit(append_request()).await, Ok(Some(String::new())));
    assert_eq!(persister.raft_state().records.len(), 1);
    server.kill();
}

/// A large command takes long to send, so its first attempt may be applied before the retry
/// arrives.
#[tokio::test]
async fn a_retry_of_an_applied_large_command_adds_no_second_log_entry() {
    let folder = tempfile::tempdir().expect("a folder");
    let persister = Storage::open(folder.path(), "me").expect("a new folder");
    let server = start_leader(&persister, ExactlyOnce::new(Kv::default())).await;
    let command = Command::Put { key: "k".into(), value: "v".repeat(LARGE_DATA_THRESHOLD_BYTES) };
    let request = Request { command, ..append_request() };
    let saved_entries = || server.raft().status().expect("the lock is free").last_index;
    for _ in 0..2 {
        assert_eq!(server.submit(request.clone()).await, Ok(Some(String::new())));
        assert_eq!(saved_entries(), 1);
    }
    server.kill();
}

/// A client that got its reply from another server may send its next call while the first is still
/// pending here. It must not receive the first call's result.
#[tokio::test]
async fn a_new_call_does_not_get_the_previous_result() {
    let folder = tempfile::tempdir().expect("a folder");
    let (_, server) = server_with_pending_append(&folder).await;
    let next = Request { serial: 2, command: Command::Get { key: "k".into() }, ..append_request() };
    assert_eq!(server.submit(next).await, Ok(Some("a".into())));
    server.kill();
}

/// All attempts at a call must wait for the original log entry instead of adding a new one.
#[tokio::test]
async fn repeated_retries_add_no_second_log_entry() {
    let folder = tempfile::tempdir().expect("a folder");
    let (persister, server) = server_with_pending_append(&folder).await;
    let mut second = pin!(server.submit(append_request()));
    assert!(poll!(&mut second).is_pending());
    assert_eq!(server.submit(append_request()).await, Ok(Some(String::new())));
    assert_eq!(second.await, Ok(Some(String::new())));
    assert_eq!(persister.raft_state().records.len(), 1);
    server.kill();
}

/// A retry of the client's latest call is recognised even while an older call is pending.
#[tokio::test]
async fn a_retry_is_recognised_while_an_older_call_is_pending() {
    let folder = tempfile::tempdir().expect("a folder");
    let (persister, server) = server_with_pending_append(&folder).await;
    let next = Request { serial: 2, ..append_request() };
    assert!(poll!(pin!(server.submit(next.clone()))).is_pending());
    assert_eq!(server.submit(next).await, Ok(Some(String::new())));
    assert_eq!(persister.raft_state().records.len(), 2);
    server.kill();
}

/// After it has installed a snapshot, a server must immediately know how full the store is.
#[tokio::test(start_paused = true)]
async fn an_installed_snapshot_counts_towards_the_size_limit() {
    let persister = Storage::in_memory().limited(100);
    let server = start_leader(&persister, ExactlyOnce::new(Kv::default())).await;
    let (mut other, mut snapshot) = (ExactlyOnce::new(Kv::default()), Vec::new());
    other.apply(Request {
        command: Command::Put { key: "k".into(), value: "v".repeat(80) },
        ..append_request()
    });
    other.snapshot(&mut snapshot);
    assert!(persister.has_room(50));
    server.install_snapshot_from_leader(&snapshot);
    assert!(!persister.has_room(50), "the snapshot contains 80 bytes");
    server.kill();
}

/// A state machine that records, whenever it is modified, which applied index the server has
/// published to readers at that moment.
#[derive(Clone, Default)]
struct AppliedIndexRecorder {
    applied: Arc<std::sync::OnceLock<tokio::sync::watch::Receiver<Index>>>,
    seen: Arc<Mutex<Vec<Index>>>,
}

impl AppliedIndexRecorder {
    fn record_applied_index(&self) {
        let applied = *self.applied.get().expect("the test has set the receiver").borrow();
        self.seen.lock().expect("not poisoned").push(applied);
    }
}

impl StateMachine for AppliedIndexRecorder {
    type Command = ();
    type Output = ();

    fn apply(&mut self, (): ()) {
        self.record_applied_index();
    }

    fn snapshot(&self, _: &mut Vec<u8>) {}

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.record_applied_index();
        from.get()
    }
}

impl DurableMachine for AppliedIndexRecorder {
    fn copy(&self) -> Option<Self> {
        Some(self.clone())
    }
}

/// The applied index must be published only after the state has changed. Otherwise, a read on
/// another thread could see stale state.
#[tokio::test(start_paused = true)]
async fn the_applied_index_is_published_after_the_entry_is_applied() {
    let witness = AppliedIndexRecorder::default();
    let server = start_leader(&Storage::in_memory(), witness.clone()).await;
    witness.applied.set(server.shared.applied_index.subscribe()).expect("it is set only once");
    for _ in 0..2 {
        server.submit(()).await.expect("the server is the leader");
    }
    // Raft delivers a snapshot that a leader of a later term has sent.
    let data = labgob::encode(&()).expect("it can be encoded").into();
    let args = InstallSnapshotArgs {
        term: 9,
        leader_id: 0,
        last_included_index: 7,
        last_included_term: 9,
        data,
    };
    server.raft().lab().step(|core, now| core.install_snapshot(args, now));
    let mut applied = server.shared.applied_index.subscribe();
    applied.wait_for(|index| *index == 7).await.expect("the server is running");
    assert_eq!(*witness.seen.lock().expect("not poisoned"), [0, 1, 2]);
    server.kill();
}

/// A store that consists only of its sizes. A command adds to the size of the data, and a
/// snapshot panics where that of a real store would.
#[derive(Clone)]
struct Sizes {
    data: usize,
    sessions: usize,
}

impl StateMachine for Sizes {
    type Command = i64;
    type Output = usize;

    fn apply(&mut self, bytes: i64) -> usize {
        self.data = self.data.saturating_add_signed(bytes as isize);
        self.data
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        assert!(self.data + self.sessions <= ENCODED_BYTES_MAX, "the snapshot is too large");
        out.push(0);
    }

    fn restore(&mut self, _: &mut Decoder<'_>) -> Result<(), DecodeError> {
        unreachable!("the server is never restarted")
    }
}

impl DurableMachine for Sizes {
    const HAS_FROZEN_FORMAT: bool = true;
    const ENFORCES_LIMIT: bool = true;

    fn copy(&self) -> Option<Self> {
        Some(self.clone())
    }

    fn bytes(&self) -> Option<usize> {
        Some(self.data)
    }

    fn growth(bytes: &i64) -> Growth {
        Growth::Client((*bytes).try_into().unwrap_or(0))
    }

    fn refusal(_: i64) -> Option<i64> {
        Some(0)
    }

    fn session_bytes(&self) -> usize {
        self.sessions
    }
}

#[tokio::test]
async fn a_store_that_exceeds_a_snapshot_accepts_only_deletions_and_recovers() {
    let (limit, half) = (ENCODED_BYTES_MAX - (64 << 20), ENCODED_BYTES_MAX / 2);
    for (data, sessions) in [(ENCODED_BYTES_MAX + 10_000, 0), (half + 10_000, half)] {
        let folder = tempfile::tempdir().expect("a folder");
        let persister = Storage::open(folder.path(), "me").expect("a new folder").limited(limit);
        let server =
            start_leader_with_log_limit(&persister, Some(1000), Sizes { data, sessions }).await;
        for deleted in 1..=100 {
            assert_eq!(server.submit(-1).await, Ok(data - deleted));
        }
        assert_eq!(server.submit(1).await, Ok(data - 100), "the write must be refused");
        assert_eq!(persister.snapshot_size(), 0);
        assert_eq!(server.submit(-(data as i64)).await, Ok(0));
        let mut added = 0;
        while persister.snapshot_size() == 0 {
            added += 1;
            assert_eq!(server.submit(1).await, Ok(added));
        }
    }
}
