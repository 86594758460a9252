//! Tests of the size limit of a store. Each uses a group of one server.

use std::time::Duration;

use futures::future::join_all;
use kvraft::{
    NotLeader,
    session::{ExactlyOnce, Request},
};
use labrpc::{Latency, Network};
use raft_disk::Storage;
use tempfile::TempDir;
use tokio::time::sleep;

use super::*;

type Rsm = kvraft_durable::DurableRsm<ExactlyOnce<Kv>>;

const LIMIT: usize = 10_000;

fn open(folder: &TempDir, limit: usize) -> Storage {
    Storage::open(folder.path(), "me").expect("the folder is free").limited(limit)
}

/// Starts a group of one server that enforces its limit, and waits until it leads.
async fn start_leader(persister: &Storage) -> Rsm {
    let end = Network::new(1, Latency::None).make_end("me").client();
    let server = Rsm::on_storage(vec![end], 0, persister.clone(), None, ExactlyOnce::default());
    let mut state = server.raft().lab().watch_state();
    state.wait_for(|(_, is_leader)| *is_leader).await.expect("Raft is running");
    server
}

fn set(client: u64, bytes: usize) -> Request<Command> {
    let command = Command::Steps(Steps::put(client.to_string(), "v".repeat(bytes)));
    Request { client, serial: 1, command }
}

/// Submits a request like a clerk, and returns the message with which it is refused, if any.
async fn refusal_of(server: &Rsm, request: Request<Command>) -> Option<String> {
    loop {
        if let Ok(Some(output)) = server.submit(request.clone()).await {
            return Steps::refusal(&output);
        }
        sleep(Duration::from_millis(20)).await;
    }
}

#[tokio::test]
async fn concurrent_writes_fill_the_store_but_do_not_exceed_its_limit() {
    let folder = tempfile::tempdir().expect("a folder");
    let persister = open(&folder, LIMIT);
    let server = start_leader(&persister).await;
    let results = join_all((0..30).map(|client| refusal_of(&server, set(client, 1000)))).await;
    let refusals: Vec<_> = results.into_iter().flatten().collect();
    assert!(refusals.iter().all(|message| message.starts_with("OOM ")), "{refusals:?}");
    let keys = server.inspect(|kv| kv.machine().values.len());
    assert_eq!((keys, refusals.len()), (9, 21));
}

#[tokio::test]
async fn every_attempt_at_a_request_has_the_same_outcome() {
    let folder = tempfile::tempdir().expect("a folder");
    let persister = open(&folder, LIMIT);
    let server = start_leader(&persister).await;
    let put = |client, value| Request {
        client,
        serial: 1,
        command: Command::Put { key: "k".into(), value },
    };
    for _ in 0..2 {
        assert_eq!(refusal_of(&server, set(1, 4000)).await, None);
        assert!(server.submit(put(2, "v".repeat(4000))).await.is_ok());
        assert!(refusal_of(&server, set(3, 4000)).await.is_some());
        assert_eq!(server.submit(put(4, "v".repeat(4000))).await, Err(NotLeader));
    }
    assert!(server.submit(put(5, String::new())).await.is_ok());
    assert!(refusal_of(&server, set(3, 4000)).await.is_some(), "it was refused before");
    assert!(server.submit(put(4, "v".repeat(4000))).await.is_ok(), "there is room now");
}

/// The restarted server leads before it has replayed its log, so its store looks empty.
#[tokio::test]
async fn a_new_leader_counts_the_entries_that_it_has_not_applied() {
    let folder = tempfile::tempdir().expect("a folder");
    let persister = open(&folder, LIMIT);
    let server = start_leader(&persister).await;
    assert_eq!(refusal_of(&server, set(1, 4000)).await, None);
    server.kill();
    persister.close().await;
    let server = start_leader(&open(&folder, LIMIT)).await;
    assert!(refusal_of(&server, set(2, 7000)).await.is_some());
}

/// A store that panics if its snapshot is encoded as a whole.
#[derive(Default)]
struct OnlyInParts(Kv);

impl StateMachine for OnlyInParts {
    const SESSIONS: Option<Tag> = Kv::SESSIONS;

    type Command = Command;
    type Output = String;

    fn apply(&mut self, command: Command) -> String {
        self.0.apply(command)
    }

    fn snapshot(&self, _: &mut Vec<u8>) {
        panic!("a large snapshot must be encoded in parts");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.0.restore(from)
    }
}

impl DurableMachine for OnlyInParts {
    const HAS_FROZEN_FORMAT: bool = true;

    fn copy(&self) -> Option<Self> {
        self.0.copy().map(OnlyInParts)
    }

    fn take_snapshot_parts(&mut self) -> Option<SnapshotParts> {
        self.0.take_snapshot_parts()
    }

    fn bytes(&self) -> Option<usize> {
        self.0.bytes()
    }
}

#[tokio::test]
async fn a_large_snapshot_is_saved_in_parts_with_the_same_bytes() {
    let folder = tempfile::tempdir().expect("a folder");
    let (persister, end) = (open(&folder, 1 << 30), Network::new(1, Latency::None).make_end("me"));
    let machine = ExactlyOnce::<OnlyInParts>::default();
    let server = kvraft_durable::DurableRsm::on_storage(
        vec![end.client()],
        0,
        persister.clone(),
        Some(1 << 20),
        machine,
    );
    let mut state = server.raft().lab().watch_state();
    state.wait_for(|(_, is_leader)| *is_leader).await.expect("Raft is running");
    server.submit(set(1, 3 << 20)).await.expect("the server is the leader");
    while persister.snapshot_size() == 0 {
        assert!(server.raft().get_state().1, "the server has stopped");
        sleep(Duration::from_millis(20)).await;
    }
    let (mut expected, mut whole) = (ExactlyOnce::<Kv>::default(), Vec::new());
    expected.apply(set(1, 3 << 20));
    expected.snapshot(&mut whole);
    assert!(persister.read_snapshot() == whole);
    server.kill();
}
