//! Goal: nobody says anything that its disk does not know. Method: a server on a disk whose syncs wait for the test.

#![expect(clippy::disallowed_methods, reason = "no test of a lab has a disk")]

use std::{
    future::{Future, poll_fn},
    io,
    path::Path,
    pin::Pin,
    sync::{Arc, Condvar, Mutex},
    task::Poll,
    time::Duration,
};

use labrpc::{Latency, Network};
use tarpc::context;

use super::{
    super::{
        files::{File, Folder, RealFolder},
        open::lock,
    },
    *,
};
use crate::{
    ApplyMsg, ApplyReceiver, Raft, append_entries::AppendEntriesArgs, apply_channel,
    install_snapshot::InstallSnapshotArgs, log::Entry, request_vote::RequestVoteArgs,
    rpc::RaftService,
};

/// What has not come by then never will.
pub(super) const PATIENCE: Duration = Duration::from_secs(30);

/// How many syncs may go on, and how many wait.
#[derive(Default)]
pub(super) struct Gate {
    state: Mutex<(usize, usize)>,
    changed: Condvar,
}

impl Gate {
    fn pass(&self) {
        let mut state = self.state.lock().expect("no panic");
        state.1 += 1;
        self.changed.notify_all();
        state = self.changed.wait_while(state, |state| state.0 == 0).expect("no panic");
        *state = (state.0 - 1, state.1 - 1);
        self.changed.notify_all();
    }

    pub(super) fn set_open(&self, is_open: bool) {
        self.state.lock().expect("no panic").0 = if is_open { usize::MAX } else { 0 };
        self.changed.notify_all();
    }

    /// One that waits goes on. Returns when the next one waits.
    pub(super) fn let_one_pass(&self) {
        self.state.lock().expect("no panic").0 = 1;
        self.changed.notify_all();
        drop(self.changed.wait_while(self.state.lock().expect("no panic"), |state| state.0 == 1));
        self.wait_for_one();
    }

    /// Until somebody stands before it. A disk that is never synced would be waited for in vain.
    pub(super) fn wait_for_one(&self) {
        let state = self.state.lock().expect("no panic");
        let (_state, waited) = self
            .changed
            .wait_timeout_while(state, PATIENCE, |state| state.1 == 0)
            .expect("no panic");
        assert!(!waited.timed_out(), "nobody syncs the file");
    }
}

/// Opens a gate when a test ends, also when it fails: the test waits for the threads behind it.
pub(super) struct Keeper(Arc<Gate>);

impl std::ops::Deref for Keeper {
    type Target = Arc<Gate>;
    fn deref(&self) -> &Arc<Gate> {
        &self.0
    }
}

impl Drop for Keeper {
    fn drop(&mut self) {
        self.0.set_open(true);
    }
}

struct GatedFolder(RealFolder, Arc<Gate>);
struct GatedFile(Box<dyn File>, Arc<Gate>);

impl Folder for GatedFolder {
    fn names(&self) -> io::Result<Vec<String>> {
        self.0.names()
    }
    fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        self.0.read(name)
    }
    fn create(&mut self, name: &str) -> io::Result<Box<dyn File>> {
        Ok(Box::new(GatedFile(self.0.create(name)?, self.1.clone())))
    }
    fn rename(&mut self, from: &str, to: &str) -> io::Result<()> {
        self.0.rename(from, to)
    }
    fn remove(&mut self, name: &str) -> io::Result<()> {
        self.0.remove(name)
    }
    fn sync(&mut self) -> io::Result<()> {
        self.0.sync()
    }
}

impl File for GatedFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.write(bytes)
    }
    fn sync(&mut self) -> io::Result<()> {
        self.1.pass();
        self.0.sync()
    }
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

/// Storage behind such a gate.
pub(super) fn gated(folder: &Path) -> (Persister, Keeper) {
    let gate = Arc::new(Gate::default());
    gate.set_open(true);
    let disk = Box::new(GatedFolder(RealFolder::new(folder), gate.clone()));
    let (mut disk, stored, writer) = open_in(disk, "server 0").expect("an empty folder");
    disk.start(writer, Some(lock(folder).expect("nobody else uses it")));
    (Persister { stored, disk: Some(Arc::new(disk)), bytes_max: None }, Keeper(gate))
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
