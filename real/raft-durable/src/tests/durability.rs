//! Checks that a server never sends a message that depends on state which is not durable yet. The
//! server's disk blocks in each sync until the test lets it continue.

#![expect(clippy::disallowed_methods, reason = "these tests use a real disk and real time")]

use std::{
    future::{Future, poll_fn},
    path::Path,
    pin::Pin,
    sync::Arc,
    task::Poll,
    time::Duration,
};

use labrpc::{Latency, Network};
use raft::{
    ApplyMsg, ApplyReceiver,
    append_entries::AppendEntriesArgs,
    apply_channel,
    install_snapshot::InstallSnapshotArgs,
    log::{Entry, Log},
    request_vote::RequestVoteArgs,
    rpc::RaftService,
};
use raft_disk::Storage;
use raft_disk::gated::{GateGuard, SyncGate, open_gated_storage};
use tarpc::context;
use tempfile::TempDir;

use crate::DurableRaft;

fn temporary_folder() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

/// Starts server 0 of `servers`, whose peers are unreachable. Also returns the gate with which a
/// test can block the disk's syncs. The gate is open at first.
fn start_server(folder: &Path, servers: usize) -> (DurableRaft, ApplyReceiver, GateGuard) {
    start_server_on_network(&Network::new(1, Latency::None), folder, servers)
}

fn start_server_on_network(
    net: &Network,
    folder: &Path,
    servers: usize,
) -> (DurableRaft, ApplyReceiver, GateGuard) {
    let (persister, gate) = open_gated_storage(folder);
    let peers = (0..servers).map(|peer| net.make_end(peer.to_string()).client()).collect();
    let (sender, receiver) = apply_channel();
    (DurableRaft::on_storage(peers, 0, persister, sender), receiver, gate)
}

/// Polls a future once.
async fn poll_once<F: Future + Unpin>(answer: &mut F) -> Poll<F::Output> {
    poll_fn(|context| Poll::Ready(Pin::new(&mut *answer).poll(context))).await
}

/// Checks that `answer` does not complete while `gate` blocks the disk's syncs. Then unblocks the
/// disk, and returns the answer.
async fn assert_waits_for_the_disk<T>(gate: &SyncGate, answer: impl Future<Output = T>) -> T {
    let mut answer = std::pin::pin!(answer);
    gate.set_open(false);
    assert!(poll_once(&mut answer).await.is_pending(), "an answer came before the save");
    gate.wait_for_blocked_sync();
    assert!(poll_once(&mut answer).await.is_pending(), "an answer came before the sync was over");
    gate.set_open(true);
    answer.await
}

/// Returns the request in which the leader of term 10 sends its first entry.
fn first_append_request() -> AppendEntriesArgs {
    let entries = vec![Entry { term: 10, command: "x".into() }];
    AppendEntriesArgs {
        term: 10,
        leader_id: 1,
        prev_log_index: 0,
        prev_log_term: 0,
        entries,
        leader_commit: 0,
    }
}

/// A vote, an entry and a snapshot must each be durable before the reply is sent.
#[tokio::test]
async fn answers_wait_for_the_disk() {
    let folder = temporary_folder();
    let (raft, _applied, gate) = start_server(folder.path(), 3);
    let vote = RequestVoteArgs { term: 10, candidate_id: 1, last_log_index: 0, last_log_term: 0 };
    let asked = raft.clone().request_vote(context::current(), vote);
    assert!(assert_waits_for_the_disk(&gate, asked).await.vote_granted);

    let asked = raft.clone().append_entries(context::current(), first_append_request());
    assert!(assert_waits_for_the_disk(&gate, asked).await.success);

    let install = InstallSnapshotArgs {
        term: 11,
        leader_id: 2,
        last_included_index: 5,
        last_included_term: 10,
        data: "snapshot".into(),
    };
    let asked = raft.clone().install_snapshot(context::current(), install);
    assert_eq!(assert_waits_for_the_disk(&gate, asked).await.term, 11);
    raft.kill();
}

/// A duplicate request changes nothing, but its reply must still wait for the original's save.
#[tokio::test]
async fn the_reply_to_a_duplicate_vote_request_waits_for_the_disk() {
    let folder = temporary_folder();
    let (raft, _applied, gate) = start_server(folder.path(), 3);
    let vote = RequestVoteArgs { term: 10, candidate_id: 1, last_log_index: 0, last_log_term: 0 };
    let first = raft.clone().request_vote(context::current(), vote);
    let both = async {
        tokio::select! {
            biased;
            _ = first => panic!("the first answer must wait"),
            second = raft.clone().request_vote(context::current(), vote) => second,
        }
    };
    gate.set_open(false);
    let mut both = std::pin::pin!(both);
    assert!(poll_once(&mut both).await.is_pending(), "the second answer came before the save");
    gate.set_open(true);
    raft.kill();
}

/// Duplicate entries need no new save, but the reply must wait for the original request's save.
#[tokio::test]
async fn repeated_entries_wait_for_the_disk() {
    let folder = temporary_folder();
    let (raft, _applied, gate) = start_server(folder.path(), 3);
    let ask = || Box::pin(raft.clone().append_entries(context::current(), first_append_request()));
    let (mut first, mut second) = (ask(), ask());
    gate.set_open(false);
    assert!(poll_once(&mut first).await.is_pending(), "the first answer came before the save");
    assert!(poll_once(&mut second).await.is_pending(), "the second answer came before the save");
    gate.set_open(true);
    assert!(first.await.success && second.await.success);
    raft.kill();
}

/// A request that arrives in pieces may duplicate an entry that is not durable yet.
#[tokio::test]
async fn the_reply_to_a_duplicate_request_in_pieces_waits_for_the_disk() {
    let folder = temporary_folder();
    let (raft, _applied, gate) = start_server(folder.path(), 3);
    let args = first_append_request();
    gate.set_open(false);
    let mut first = std::pin::pin!(raft.clone().append_entries(context::current(), args.clone()));
    assert!(poll_once(&mut first).await.is_pending(), "the first answer came before the save");
    let mut second = std::pin::pin!(raft.receive_as_single_piece(args));
    assert!(poll_once(&mut second).await.is_pending(), "the second answer came before the save");
    gate.set_open(true);
    assert!(second.await.success && first.await.success);
    raft.kill();
}

/// The reply to the last piece acknowledges the entry, so the entry must be durable.
#[tokio::test]
async fn the_answer_to_the_last_piece_waits_for_the_disk() {
    let folder = temporary_folder();
    let (raft, _applied, gate) = start_server(folder.path(), 3);
    let asked = Box::pin(raft.receive_as_single_piece(first_append_request()));
    assert!(assert_waits_for_the_disk(&gate, asked).await.success);
    raft.kill();
}

/// A candidate that forgot its own vote could vote for another candidate in the same term.
#[tokio::test]
async fn a_candidate_requests_votes_only_after_its_own_vote_is_durable() {
    let (folder, net) = (temporary_folder(), Network::new(1, Latency::None));
    let (raft, _applied, gate) = start_server_on_network(&net, folder.path(), 3);
    gate.set_open(false);
    let waiting = Arc::clone(&gate);
    tokio::task::spawn_blocking(move || waiting.wait_for_blocked_sync())
        .await
        .expect("the task does not panic");
    // Give every task the chance to send its request.
    for _ in 0..100 {
        tokio::task::yield_now().await;
    }
    assert!(raft.get_state().0 > 0, "the server has not started an election");
    assert_eq!(
        net.total_count(),
        0,
        "the candidate requested votes before its own vote was durable"
    );
    gate.set_open(true);
    while net.total_count() == 0 {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    raft.kill();
}

/// A single server is its own majority, but only once the command is on its disk.
#[tokio::test]
async fn a_lone_leader_commits_what_is_on_its_disk() {
    let folder = temporary_folder();
    let (raft, applied, gate) = start_server(folder.path(), 1);
    let mut state = raft.lab().watch_state();
    state.wait_for(|(_, is_leader)| *is_leader).await.expect("the server is running");
    gate.set_open(false);
    raft.start("command");
    tokio::task::spawn_blocking({
        let gate = Arc::clone(&gate);
        move || gate.wait_for_blocked_sync()
    })
    .await
    .expect("the task does not panic");
    assert_eq!(raft.status().expect("the server's lock is free").commit_index, 0);
    gate.set_open(true);
    let command = applied.recv().await;
    assert_eq!(command, Some(ApplyMsg::Command { index: 1, command: "command".into() }));
    raft.kill();
}

/// A command that arrives during another command's sync is not committed by that sync.
#[tokio::test]
async fn a_lone_leader_commits_no_more_than_was_synced() {
    let (folder, net) = (temporary_folder(), Network::new(1, Latency::None));
    let (persister, gate) = open_gated_storage(folder.path());
    let (sender, applied) = apply_channel();
    let raft =
        DurableRaft::on_storage(vec![net.make_end("0").client()], 0, persister.clone(), sender);
    raft.lab()
        .watch_state()
        .wait_for(|(_, is_leader)| *is_leader)
        .await
        .expect("the server is running");
    persister.flushed().await;
    gate.set_open(false);
    for command in ["first", "second"] {
        let saves = persister.saves();
        raft.start(command);
        while persister.saves() == saves {
            tokio::task::yield_now().await;
        }
        gate.wait_for_blocked_sync();
    }
    gate.let_one_sync_pass();
    assert_eq!(applied.recv().await, Some(ApplyMsg::Command { index: 1, command: "first".into() }));
    assert_eq!(
        raft.status().expect("the server's lock is free").commit_index,
        1,
        "the second command must not be committed before it is on the disk"
    );
    gate.set_open(true);
    assert_eq!(
        applied.recv().await,
        Some(ApplyMsg::Command { index: 2, command: "second".into() })
    );
    raft.kill();
}

/// An older snapshot must not replace a newer one that is still waiting for the disk.
#[tokio::test]
async fn an_older_snapshot_does_not_replace_the_newest() {
    let folder = temporary_folder();
    let (raft, applied, gate) = start_server(folder.path(), 1);
    raft.lab()
        .watch_state()
        .wait_for(|(_, is_leader)| *is_leader)
        .await
        .expect("the server is running");
    for index in 1..=3 {
        assert_eq!(raft.start("command").0, index);
        applied.recv().await;
    }
    // This index has not been applied, so the snapshot is ignored and must not block later ones.
    raft.save_snapshot(99, "99".into()).await;
    gate.set_open(false);
    raft.start("keeps the disk busy");
    let waiting = Arc::clone(&gate);
    tokio::task::spawn_blocking(move || waiting.wait_for_blocked_sync())
        .await
        .expect("the task does not panic");
    let save = |index: u64| {
        let raft = raft.clone();
        tokio::spawn(async move { raft.save_snapshot(index, index.to_string().into()).await })
    };
    let both = [save(3), save(2)];
    // Let both tasks run while the disk is still blocked.
    for _ in 0..10 {
        tokio::task::yield_now().await;
    }
    gate.set_open(true);
    for saved in both {
        saved.await.expect("the task does not panic");
    }
    assert_eq!(
        raft.status().expect("the server's lock is free").first_index,
        4,
        "the log must start after the newer snapshot, which ends at entry 3"
    );
    raft.kill();
}

/// The log must not be compacted before the snapshot is durable, or a crash would lose both.
#[tokio::test]
async fn the_log_stays_until_its_snapshot_is_on_the_disk() {
    let folder = temporary_folder();
    let (raft, applied, gate) = start_server(folder.path(), 1);
    raft.lab()
        .watch_state()
        .wait_for(|(_, is_leader)| *is_leader)
        .await
        .expect("the server is running");
    raft.start("command");
    applied.recv().await;
    let first_index = || raft.status().map(|status| status.first_index);
    gate.set_open(false);
    raft.snapshot(1, "state");
    let waiting = Arc::clone(&gate);
    tokio::task::spawn_blocking(move || waiting.wait_for_blocked_sync())
        .await
        .expect("the task does not panic");
    assert_eq!(first_index(), Some(1));
    gate.set_open(true);
    while first_index() != Some(2) {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    raft.kill();
}

/// Saves every kind of persistent state, and reads it back after reopening the directory.
#[tokio::test]
async fn all_persistent_state_survives_reopening() {
    let (folder, net) = (temporary_folder(), Network::new(1, Latency::None));
    let open = |name: &str| {
        let persister = Storage::open(folder.path(), "server 0").expect("the directory opens");
        let peers = (0..3).map(|to| net.make_end(format!("{name} to {to}")).client()).collect();
        DurableRaft::on_storage(peers, 0, persister, apply_channel().0)
    };
    let before = open("before");
    let first = AppendEntriesArgs { leader_commit: 1, ..first_append_request() };
    let second = AppendEntriesArgs { prev_log_index: 1, prev_log_term: 10, ..first.clone() };
    for args in [first, second] {
        assert!(before.clone().append_entries(context::current(), args).await.success);
    }
    before.lab().snapshot(1, "state");
    let vote = RequestVoteArgs { term: 11, candidate_id: 2, last_log_index: 2, last_log_term: 10 };
    assert!(before.clone().request_vote(context::current(), vote).await.vote_granted);
    before.kill();
    before.persister().close().await;
    let after = open("after");
    let status = after.status().expect("the server's lock is free");
    assert_eq!((status.term, status.voted_for), (11, Some(2)));
    let log = Log::restore(1, 10, first_append_request().entries);
    assert_eq!(after.lab().inspect(|core| core.log().clone()), log);
    assert_eq!(after.persister().read_snapshot(), "state");
    after.kill();
}
