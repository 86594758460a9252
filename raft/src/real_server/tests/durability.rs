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
use raft_storage::gated::{Gate, Keeper, gated};
use tarpc::context;
use tempfile::TempDir;

use crate::{
    ApplyMsg, ApplyReceiver, Persister, Raft,
    append_entries::AppendEntriesArgs,
    apply_channel,
    install_snapshot::InstallSnapshotArgs,
    log::Entry,
    ready::{Head, Persist},
    request_vote::RequestVoteArgs,
    rpc::RaftService,
    state::Saved,
    storage,
};

fn folder() -> TempDir {
    tempfile::tempdir().expect("a temporary directory")
}

/// A server among `servers`, none of which can be reached, on a disk behind a gate that is open.
fn server(folder: &Path, servers: usize) -> (Raft, ApplyReceiver, Keeper) {
    server_on(&Network::new(1, Latency::None), folder, servers)
}

fn server_on(net: &Network, folder: &Path, servers: usize) -> (Raft, ApplyReceiver, Keeper) {
    let (persister, gate) = gated(folder);
    let peers = (0..servers).map(|peer| net.make_end(peer.to_string()).client()).collect();
    let (sender, receiver) = apply_channel();
    (Raft::make(peers, 0, persister, sender), receiver, gate)
}

/// What it has to say at this moment.
async fn now<F: Future + Unpin>(answer: &mut F) -> Poll<F::Output> {
    poll_fn(|context| Poll::Ready(Pin::new(&mut *answer).poll(context))).await
}

/// Asks with the gate closed: there must be no answer before it is open again.
async fn must_wait_for_the_disk<T>(gate: &Gate, answer: impl Future<Output = T>) -> T {
    let mut answer = std::pin::pin!(answer);
    gate.set_open(false);
    assert!(now(&mut answer).await.is_pending(), "an answer came before the save");
    gate.wait_for_one();
    assert!(now(&mut answer).await.is_pending(), "an answer came before the sync was over");
    gate.set_open(true);
    answer.await
}

/// The leader of term 10 sends its first entry.
fn first_entry() -> AppendEntriesArgs {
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

/// A vote, entries and a snapshot are on disk before the peer hears of them.
#[tokio::test]
async fn answers_wait_for_the_disk() {
    let folder = folder();
    let (raft, _applied, gate) = server(folder.path(), 3);
    let vote = RequestVoteArgs { term: 10, candidate_id: 1, last_log_index: 0, last_log_term: 0 };
    let asked = raft.clone().request_vote(context::current(), vote);
    assert!(must_wait_for_the_disk(&gate, asked).await.vote_granted);

    let asked = raft.clone().append_entries(context::current(), first_entry());
    assert!(must_wait_for_the_disk(&gate, asked).await.success);

    let install = InstallSnapshotArgs {
        term: 11,
        leader_id: 2,
        last_included_index: 5,
        last_included_term: 10,
        data: "snapshot".into(),
    };
    let asked = raft.clone().install_snapshot(context::current(), install);
    assert_eq!(must_wait_for_the_disk(&gate, asked).await.term, 11);
    raft.kill();
}

/// A request that comes twice is answered twice, and neither time too early: the second one changes nothing, but the
/// save is still under way.
#[tokio::test]
async fn a_repeated_request_waits_too() {
    let folder = folder();
    let (raft, _applied, gate) = server(folder.path(), 3);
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
    assert!(now(&mut both).await.is_pending(), "the second answer came before the save");
    gate.set_open(true);
    raft.kill();
}

/// The same with entries, of which nothing has to be saved again.
#[tokio::test]
async fn repeated_entries_wait_too() {
    let folder = folder();
    let (raft, _applied, gate) = server(folder.path(), 3);
    let ask = || Box::pin(raft.clone().append_entries(context::current(), first_entry()));
    let (mut first, mut second) = (ask(), ask());
    gate.set_open(false);
    assert!(now(&mut first).await.is_pending(), "the first answer came before the save");
    assert!(now(&mut second).await.is_pending(), "the second answer came before the save");
    gate.set_open(true);
    assert!(first.await.success && second.await.success);
    raft.kill();
}

/// A large request in pieces may repeat what has just come in another one, and is not yet on the disk.
#[tokio::test]
async fn a_repetition_in_pieces_waits_too() {
    let folder = folder();
    let (raft, _applied, gate) = server(folder.path(), 3);
    let args = first_entry();
    gate.set_open(false);
    let mut first = std::pin::pin!(raft.clone().append_entries(context::current(), args.clone()));
    assert!(now(&mut first).await.is_pending(), "the first answer came before the save");
    let mut second = std::pin::pin!(raft.take_in_one_piece(args));
    assert!(now(&mut second).await.is_pending(), "the second answer came before the save");
    gate.set_open(true);
    assert!(second.await.success && first.await.success);
    raft.kill();
}

/// What comes in pieces is no less a promise.
#[tokio::test]
async fn the_answer_to_the_last_piece_waits_too() {
    let folder = folder();
    let (raft, _applied, gate) = server(folder.path(), 3);
    let asked = Box::pin(raft.take_in_one_piece(first_entry()));
    assert!(must_wait_for_the_disk(&gate, asked).await.success);
    raft.kill();
}

/// A candidate that forgot its own vote could vote for another one in the same term.
#[tokio::test]
async fn a_candidate_asks_when_its_own_vote_is_on_its_disk() {
    let (folder, net) = (folder(), Network::new(1, Latency::None));
    let (raft, _applied, gate) = server_on(&net, folder.path(), 3);
    gate.set_open(false);
    let waiting = Arc::clone(&gate);
    tokio::task::spawn_blocking(move || waiting.wait_for_one()).await.expect("no panic");
    // All tasks have their turn: those that would send something have done so.
    for _ in 0..100 {
        tokio::task::yield_now().await;
    }
    assert!(raft.get_state().0 > 0, "it stands for no election");
    assert_eq!(net.total_count(), 0, "it asks for votes before its own is on its disk");
    gate.set_open(true);
    while net.total_count() == 0 {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    raft.kill();
}

/// A server that is alone is its own majority: when its disk has the command.
#[tokio::test]
async fn a_lone_leader_commits_what_is_on_its_disk() {
    let folder = folder();
    let (raft, applied, gate) = server(folder.path(), 1);
    let mut state = raft.watch_state();
    state.wait_for(|(_, is_leader)| *is_leader).await.expect("it runs");
    gate.set_open(false);
    raft.start("command");
    tokio::task::spawn_blocking({
        let gate = Arc::clone(&gate);
        move || gate.wait_for_one()
    })
    .await
    .expect("no panic");
    assert_eq!(raft.status().expect("it is not busy").commit_index, 0);
    gate.set_open(true);
    let command = applied.recv().await;
    assert_eq!(command, Some(ApplyMsg::Command { index: 1, command: "command".into() }));
    raft.kill();
}

/// A leader that counts itself does so up to what its disk has: a command that has come during the sync of another
/// one is not committed by that.
#[tokio::test]
async fn a_lone_leader_commits_no_more_than_was_synced() {
    let (folder, net) = (folder(), Network::new(1, Latency::None));
    let (persister, gate) = gated(folder.path());
    let (sender, applied) = apply_channel();
    let raft = Raft::make(vec![net.make_end("0").client()], 0, persister.clone(), sender);
    raft.watch_state().wait_for(|(_, is_leader)| *is_leader).await.expect("it runs");
    persister.flushed().await;
    gate.set_open(false);
    for command in ["first", "second"] {
        let saves = persister.saves();
        raft.start(command);
        while persister.saves() == saves {
            tokio::task::yield_now().await;
        }
        gate.wait_for_one();
    }
    gate.let_one_pass();
    assert_eq!(applied.recv().await, Some(ApplyMsg::Command { index: 1, command: "first".into() }));
    assert_eq!(
        raft.status().expect("it is not busy").commit_index,
        1,
        "the second one is not on the disk"
    );
    gate.set_open(true);
    assert_eq!(
        applied.recv().await,
        Some(ApplyMsg::Command { index: 2, command: "second".into() })
    );
    raft.kill();
}

/// A service may save an older snapshot while its newest one waits for the disk: the newest one stays.
#[tokio::test]
async fn an_older_snapshot_does_not_take_the_place_of_the_newest() {
    let folder = folder();
    let (raft, applied, gate) = server(folder.path(), 1);
    raft.watch_state().wait_for(|(_, is_leader)| *is_leader).await.expect("it runs");
    for index in 1..=3 {
        assert_eq!(raft.start("command").0, index);
        applied.recv().await;
    }
    // That is refused, and takes nobody's place.
    raft.save_snapshot(99, "99".into()).await;
    gate.set_open(false);
    raft.start("keeps the disk at work");
    let waiting = Arc::clone(&gate);
    tokio::task::spawn_blocking(move || waiting.wait_for_one()).await.expect("no panic");
    let save = |index: u64| {
        let raft = raft.clone();
        tokio::spawn(async move { raft.save_snapshot(index, index.to_string().into()).await })
    };
    let both = [save(3), save(2)];
    // Both have their turn before the disk is free.
    for _ in 0..10 {
        tokio::task::yield_now().await;
    }
    gate.set_open(true);
    for saved in both {
        saved.await.expect("no panic");
    }
    assert_eq!(
        raft.status().expect("it is not busy").first_index,
        4,
        "the snapshot up to entry 3 is gone"
    );
    raft.kill();
}

/// Goal: a crash finds the log as long as it does not find the snapshot. Method: a snapshot that the disk has not
/// taken yet.
#[tokio::test]
async fn the_log_stays_until_its_snapshot_is_on_the_disk() {
    let folder = folder();
    let (raft, applied, gate) = server(folder.path(), 1);
    raft.watch_state().wait_for(|(_, is_leader)| *is_leader).await.expect("it runs");
    raft.start("command");
    applied.recv().await;
    let first_index = || raft.status().map(|status| status.first_index);
    gate.set_open(false);
    raft.snapshot(1, "state");
    let waiting = Arc::clone(&gate);
    tokio::task::spawn_blocking(move || waiting.wait_for_one()).await.expect("no panic");
    assert_eq!(first_index(), Some(1));
    gate.set_open(true);
    while first_index() != Some(2) {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    raft.kill();
}

/// Goal: a server comes up with its whole memory. Method: save one of each as Raft does, and open the folder again.
#[test]
fn a_server_comes_up_with_all_that_it_has_saved() {
    let folder = folder();
    let open = |path| Persister::open(path, "server 1").expect("the directory opens");
    let head =
        Head { current_term: 3, voted_for: Some(2), last_included_index: 5, last_included_term: 1 };
    let entries = vec![Entry { term: 2, command: "command".into() }];
    let persist =
        Persist { head, from: 6, entries: entries.clone(), snapshot: Some("state".into()) };
    storage::save(&open(folder.path()), persist);
    assert_eq!(
        storage::restore(&open(folder.path())),
        Saved { head, entries, snapshot: "state".into() }
    );
}
