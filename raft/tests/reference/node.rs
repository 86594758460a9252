//! Tests `node.rs`, the driver around the core, through the public interface and in virtual time.
//! Most tests use a single server.

use std::{
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, Mutex, mpsc},
    thread,
    time::Duration,
};

use bytes::Bytes;
use labrpc::{Latency, Network, Server};
use raft::{ApplyMsg, ApplyReceiver, Persister, Raft, apply_channel, persister::RaftState};
use tokio::{
    runtime::Handle,
    time::{sleep, timeout},
};

/// A long timeout. It does not slow the tests down, because they run in virtual time. An election
/// takes at most 0.7 s.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Starts server 0 of `servers`. Its peers are unreachable.
fn start_server(net: &Network, servers: usize, persister: &Persister) -> (Raft, ApplyReceiver) {
    let ends = (0..servers).map(|to| net.make_end(format!("0 to {to}")).client()).collect();
    let (sender, receiver) = apply_channel();
    (Raft::make(ends, 0, persister.clone(), sender), receiver)
}

/// Starts a single server, and waits until it is the leader.
async fn start_lone_leader(persister: &Persister) -> (Raft, ApplyReceiver) {
    let (raft, applied) = start_server(&Network::new(1, Latency::None), 1, persister);
    let mut state = raft.watch_state();
    let leads = timeout(TIMEOUT, state.wait_for(|(_, is_leader)| *is_leader)).await;
    leads.expect("the server is elected").expect("the server is running");
    (raft, applied)
}

/// A killed server must not report that it is the leader or accept commands. It must also release
/// its storage, which the next instance needs.
#[tokio::test(start_paused = true)]
async fn a_killed_leader_is_no_longer_the_leader() {
    let (raft, applied) = start_lone_leader(&Persister::new()).await;
    let (state, (term, _)) = (raft.watch_state(), raft.get_state());
    raft.kill();
    assert_eq!(*state.borrow(), (term, false));
    assert_eq!(raft.start("late"), (0, term, false));
    assert_eq!(
        timeout(TIMEOUT, applied.recv()).await,
        Ok(None),
        "the apply channel must close without delivering the command"
    );
    sleep(TIMEOUT).await;
    assert_eq!(
        Handle::current().metrics().num_alive_tasks(),
        0,
        "a task of the killed server is still running"
    );
}

/// A new process has a persister that has counted no saves yet, but the server must still restore
/// the state that an earlier process saved.
#[tokio::test(start_paused = true)]
async fn a_server_restores_state_saved_by_another_process() {
    let persister = Persister::new();
    let (raft, applied) = start_lone_leader(&persister).await;
    raft.start("command");
    applied.recv().await;
    raft.kill();
    let RaftState { head, first, records } = persister.raft_state();
    // The saved state may consist only of a term and a vote.
    for (records, last_index) in [(records.into(), 1), (Vec::new(), 0)] {
        let found = Persister::holding(head.clone(), first, records, persister.read_snapshot());
        assert_eq!(found.saves(), 0);
        let (again, _applied) = start_server(&Network::new(1, Latency::None), 1, &found);
        let status = again.status().expect("the server's lock is free");
        assert_eq!((status.term, status.voted_for), (raft.get_state().0, Some(0)));
        assert_eq!(status.last_index, last_index);
        again.kill();
    }
}

/// A server must refuse undecodable state, or it could vote twice or lose a committed entry.
#[tokio::test(start_paused = true)]
async fn a_server_refuses_partly_undecodable_state() {
    let persister = Persister::new();
    let (raft, applied) = start_lone_leader(&persister).await;
    raft.start("command");
    applied.recv().await;
    raft.kill();
    let RaftState { head, first, records } = persister.raft_state();
    for (head, record) in [("damaged".into(), records[0].clone()), (head, "damaged".into())] {
        let found = Persister::holding(head, first, vec![record], Bytes::new());
        let begin = || drop(start_server(&Network::new(1, Latency::None), 1, &found));
        catch_unwind(AssertUnwindSafe(begin)).expect_err("the server started from damaged state");
    }
}

/// Commits more entries at once than fit in one batch on the apply channel. All of them must be
/// applied, although no later event prompts the server to deliver the remaining batches.
#[tokio::test(start_paused = true)]
async fn commands_that_are_committed_together_are_all_applied() {
    const COMMAND_COUNT: u64 = 5000;
    let (raft, applied) = start_lone_leader(&Persister::new()).await;
    for index in 1..=COMMAND_COUNT {
        assert_eq!(raft.start("x").0, index);
    }
    for index in 1..=COMMAND_COUNT {
        let message = timeout(TIMEOUT, applied.recv()).await.expect("all commands are delivered");
        assert_eq!(message, Some(ApplyMsg::Command { index, command: "x".into() }));
    }
    raft.kill();
}

/// A candidate saves its new term before anything else. At the moment of the save, no task for
/// sending a vote request may exist yet, and `watch_state` must still show the old term.
#[tokio::test(start_paused = true)]
async fn nothing_is_sent_before_it_is_saved() {
    let (persister, seen) = (Persister::new(), Arc::new(Mutex::new(Vec::new())));
    let (raft, _applied) = start_server(&Network::new(1, Latency::None), 3, &persister);
    let tasks = || Handle::current().metrics().num_alive_tasks();
    let (mut state, before) = (raft.watch_state(), tasks());
    let (watching, see) = (state.clone(), seen.clone());
    persister.watch(move |_| see.lock().expect("no panic").push((*watching.borrow(), tasks())));
    timeout(TIMEOUT, state.wait_for(|(term, _)| *term == 1))
        .await
        .expect("the server becomes a candidate")
        .expect("the server is running");
    assert_eq!(*seen.lock().expect("no panic"), [((0, false), before)]);
    assert!(tasks() > before, "the test needs the server to request votes");
    raft.kill();
}

/// `status` must not block, or the report of a hung server would hang too.
#[tokio::test(start_paused = true)]
async fn status_does_not_wait_for_a_busy_server() {
    let (persister, seen) = (Persister::new(), Arc::new(Mutex::new(Vec::new())));
    let (raft, applied) = start_lone_leader(&persister).await;
    let (busy, see) = (raft.clone(), seen.clone());
    persister.watch(move |_| {
        let (busy, (sender, receiver)) = (busy.clone(), mpsc::channel());
        thread::spawn(move || sender.send(busy.status()));
        see.lock().expect("no panic").push(receiver.recv_timeout(TIMEOUT));
    });
    raft.start("command");
    applied.recv().await;
    assert_eq!(*seen.lock().expect("no panic"), [Ok(None)]);
    raft.kill();
}

/// A lost vote request is retried within the same election (§5.1).
#[tokio::test(start_paused = true)]
async fn a_lost_request_for_a_vote_is_repeated() {
    let net = Network::new(1, Latency::None);
    let (raft, _applied) = start_server(&net, 2, &Persister::new());
    raft.watch_state().wait_for(|(term, _)| *term == 1).await.expect("the server is running");
    // A call to an unreachable server fails within 100 ms.
    sleep(Duration::from_millis(350)).await;
    assert_eq!(raft.get_state().0, 1, "the next election has started too early");
    assert!(net.total_count() >= 3, "{} requests in 350 ms", net.total_count());
    raft.kill();
}

/// A new leader sends heartbeats immediately, so that no follower starts another election.
#[tokio::test(start_paused = true)]
async fn followers_receive_a_heartbeat_before_their_election_timeout() {
    let net = Network::new(1, Latency::None);
    let make = |me: usize| {
        let end = |to: usize| {
            let (name, end) = (format!("{me} to {to}"), net.make_end(format!("{me} to {to}")));
            net.connect(&name, to);
            net.enable(&name, true);
            end.client()
        };
        let raft = Raft::make([0, 1, 2].map(end).into(), me, Persister::new(), apply_channel().0);
        net.add_server(me, Server::new().with(raft.service()));
        raft
    };
    let servers = [0, 1, 2].map(make);
    let states = || servers.each_ref().map(Raft::get_state);
    while !states().iter().any(|(_, is_leader)| *is_leader) {
        sleep(Duration::from_millis(1)).await;
    }
    let (elected, count) = (states(), net.total_count());
    sleep(Duration::from_millis(950)).await;
    assert_eq!(states(), elected);
    let heartbeats = net.total_count() - count;
    assert!((18..=22).contains(&heartbeats), "{heartbeats} heartbeats for two followers in 950 ms");
    servers.iter().for_each(Raft::kill);
}
