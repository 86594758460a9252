//! Goal: the shell around the core keeps its order and its promises. Method: servers on the public interface and on virtual time, most of them alone: whatever they do
//! is their own doing.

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

/// An election takes 0.7 s at most. Virtual time costs nothing.
const SOON: Duration = Duration::from_secs(10);

/// Server 0 of so many; the others cannot be reached.
fn server(net: &Network, servers: usize, persister: &Persister) -> (Raft, ApplyReceiver) {
    let ends = (0..servers).map(|to| net.make_end(format!("0 to {to}")).client()).collect();
    let (sender, receiver) = apply_channel();
    (Raft::make(ends, 0, persister.clone(), sender), receiver)
}

/// One that is alone, and leads.
async fn leader(persister: &Persister) -> (Raft, ApplyReceiver) {
    let (raft, applied) = server(&Network::new(1, Latency::None), 1, persister);
    let mut state = raft.watch_state();
    let leads = timeout(SOON, state.wait_for(|(_, is_leader)| *is_leader)).await;
    leads.expect("it is elected").expect("it runs");
    (raft, applied)
}

/// Nobody may rely on it any more: neither a service that watches, nor a client with a command. And it lets go of its storage, which the next incarnation needs.
#[tokio::test(start_paused = true)]
async fn a_killed_leader_leads_no_more() {
    let (raft, applied) = leader(&Persister::new()).await;
    let (state, (term, _)) = (raft.watch_state(), raft.get_state());
    raft.kill();
    assert_eq!(*state.borrow(), (term, false));
    assert_eq!(raft.start("late"), (0, term, false));
    assert_eq!(timeout(SOON, applied.recv()).await, Ok(None), "the service waits for ever");
    sleep(SOON).await;
    assert_eq!(Handle::current().metrics().num_alive_tasks(), 0, "a task of its goes on");
}

/// A command that does not fit leaves no trace: the next one has its index. One that may free some room is taken all the same.
#[cfg(feature = "server")]
#[tokio::test(start_paused = true)]
async fn a_leader_takes_no_command_for_which_there_is_no_room() {
    let persister = Persister::new().limited(1000);
    let (raft, _applied) = leader(&persister).await;
    let (term, _) = raft.get_state();
    assert_eq!(raft.start(vec![0; 1000]), (0, term, false));
    assert_eq!(raft.start("short"), (1, term, true));
    persister.count(Some(1000));
    assert_eq!(raft.start("delete"), (2, term, true));
    raft.kill();
}

/// Goal: what an older leader has left in the log is committed even if the store is full. Method: the same server once more, with no room.
#[cfg(feature = "server")]
#[tokio::test(start_paused = true)]
async fn a_full_store_takes_the_entry_that_others_wait_for() {
    let persister = Persister::new();
    let (before, applied) = leader(&persister).await;
    before.start("a");
    applied.recv().await;
    before.kill();
    let (raft, applied) = leader(&persister.copy().limited(1)).await;
    assert!(raft.needs_entry_of_own());
    assert_eq!(raft.start("no-op").0, 2);
    let first = ApplyMsg::Command { index: 1, command: "a".into() };
    assert_eq!(timeout(SOON, applied.recv()).await, Ok(Some(first)));
    assert_eq!(raft.start("b").0, 0, "the next one has to wait for room");
    raft.kill();
}

/// A process that comes up has saved nothing itself; what it finds is its own memory all the same.
#[tokio::test(start_paused = true)]
async fn a_server_goes_on_with_what_another_process_has_saved() {
    let persister = Persister::new();
    let (raft, applied) = leader(&persister).await;
    raft.start("command");
    applied.recv().await;
    raft.kill();
    let RaftState { head, first, records } = persister.raft_state();
    // It may have done nothing but vote.
    for (records, last_index) in [(records.into(), 1), (Vec::new(), 0)] {
        let found = Persister::holding(head.clone(), first, records, persister.read_snapshot());
        assert_eq!(found.saves(), 0);
        let (again, _applied) = server(&Network::new(1, Latency::None), 1, &found);
        let status = again.status().expect("it is not busy");
        assert_eq!((status.term, status.voted_for), (raft.get_state().0, Some(0)));
        assert_eq!(status.last_index, last_index);
        again.kill();
    }
}

/// Without its vote a server could vote again, and without an entry a command would be lost that was promised.
#[tokio::test(start_paused = true)]
async fn a_server_does_not_go_on_with_half_its_memory() {
    let persister = Persister::new();
    let (raft, applied) = leader(&persister).await;
    raft.start("command");
    applied.recv().await;
    raft.kill();
    let RaftState { head, first, records } = persister.raft_state();
    for (head, record) in [("damaged".into(), records[0].clone()), (head, "damaged".into())] {
        let found = Persister::holding(head, first, vec![record], Bytes::new());
        let begin = || drop(server(&Network::new(1, Latency::None), 1, &found));
        catch_unwind(AssertUnwindSafe(begin)).expect_err("it has come up");
    }
}

/// More than the service is offered at once: nothing else happens here that would remind anybody of the rest.
#[tokio::test(start_paused = true)]
async fn commands_that_are_committed_together_are_all_applied() {
    const COUNT: u64 = 5000;
    let (raft, applied) = leader(&Persister::new()).await;
    for index in 1..=COUNT {
        assert_eq!(raft.start("x").0, index);
    }
    for index in 1..=COUNT {
        let message = timeout(SOON, applied.recv()).await.expect("the rest was forgotten");
        assert_eq!(message, Some(ApplyMsg::Command { index, command: "x".into() }));
    }
    raft.kill();
}

/// Goal: a term and a vote are saved before anybody can hear of them. Method: look at the moment of the save: no task has been started that could send
/// something, and who watches still sees the term before.
#[tokio::test(start_paused = true)]
async fn nothing_leaves_before_it_is_saved() {
    let (persister, seen) = (Persister::new(), Arc::new(Mutex::new(Vec::new())));
    let (raft, _applied) = server(&Network::new(1, Latency::None), 3, &persister);
    let tasks = || Handle::current().metrics().num_alive_tasks();
    let (mut state, before) = (raft.watch_state(), tasks());
    let (watching, see) = (state.clone(), seen.clone());
    persister.watch(move |_| see.lock().expect("no panic").push((*watching.borrow(), tasks())));
    timeout(SOON, state.wait_for(|(term, _)| *term == 1))
        .await
        .expect("it is a candidate")
        .expect("it runs");
    assert_eq!(*seen.lock().expect("no panic"), [((0, false), before)]);
    assert!(tasks() > before, "it asks nobody for a vote, or this test shows nothing");
    raft.kill();
}

/// Goal: a report of a server that hangs does not hang, too. Method: ask while it saves something: until that is done, it is busy.
#[tokio::test(start_paused = true)]
async fn a_busy_server_is_not_waited_for() {
    let (persister, seen) = (Persister::new(), Arc::new(Mutex::new(Vec::new())));
    let (raft, applied) = leader(&persister).await;
    let (busy, see) = (raft.clone(), seen.clone());
    persister.watch(move |_| {
        let (busy, (sender, receiver)) = (busy.clone(), mpsc::channel());
        thread::spawn(move || sender.send(busy.status()));
        see.lock().expect("no panic").push(receiver.recv_timeout(SOON));
    });
    raft.start("command");
    applied.recv().await;
    assert_eq!(*seen.lock().expect("no panic"), [Ok(None)]);
    raft.kill();
}

/// Servers retry (§5.1): a lost request for a vote is not made good by the next election only.
#[tokio::test(start_paused = true)]
async fn a_lost_request_for_a_vote_is_repeated() {
    let net = Network::new(1, Latency::None);
    let (raft, _applied) = server(&net, 2, &Persister::new());
    raft.watch_state().wait_for(|(term, _)| *term == 1).await.expect("it runs");
    // After 100 ms it is known that a server cannot be reached.
    sleep(Duration::from_millis(350)).await;
    assert_eq!(raft.get_state().0, 1, "that is the next election");
    assert!(net.total_count() >= 3, "{} requests in 350 ms", net.total_count());
    raft.kill();
}

/// Heartbeats begin with the leadership, and not when an election would have been due. So nobody else stands for one.
#[tokio::test(start_paused = true)]
async fn followers_hear_of_their_leader_in_time() {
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
