//! Tests one server of a group of three. The tests read its apply channel themselves.

use std::{future::pending, time::Duration};

use labgob::{DecodeError, Decoder};
use labrpc::{Latency, Network};
use raft::{ApplyMsg, ApplyReceiver, Persister, Raft, apply_channel};
use tokio::time::{sleep, timeout};

use super::{NotLeader, Rsm, Shared};
use crate::{machine::StateMachine, replica::Replica};

/// The state machine of all tests but those of `Kv`. A command is appended to the text, and its
/// output is the whole text. So an empty command is a read.
impl StateMachine for String {
    type Command = String;
    type Output = String;

    fn apply(&mut self, command: String) -> String {
        self.push_str(&command);
        self.clone()
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        labgob::encode_into(self, out).expect("a string can be encoded");
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        from.get().map(|text| *self = text)
    }

    fn is_read(command: &String) -> bool {
        command.is_empty()
    }
}

/// The simulated time within which Raft commits an entry.
const COMMIT_TIME: Duration = Duration::from_millis(500);

struct TestServer {
    rsm: Rsm<String>,
    committed: ApplyReceiver,
    persister: Persister,
    _network: Network,
}

impl TestServer {
    /// Starts three Rafts, and returns a server on the leader or on a follower.
    async fn new(is_leader: bool, raft_state_bytes_max: Option<usize>) -> Self {
        let network = Network::new(1, Latency::None);
        let mut rafts = Vec::new();
        for me in 0..3 {
            let end_to = |peer| {
                let name = format!("{me} to {peer}");
                let end = network.make_end(&name);
                network.connect(&name, peer);
                network.enable(&name, true);
                end.client()
            };
            let (persister, (sender, committed)) = (Persister::new(), apply_channel());
            let raft = Raft::make((0..3).map(end_to).collect(), me, persister.clone(), sender);
            network.add_server(me, labrpc::Server::new().with(raft.service()));
            rafts.push((raft, persister, committed));
        }
        sleep(Duration::from_secs(3)).await;
        let leader =
            rafts.iter().position(|(raft, ..)| raft.get_state().1).expect("Raft elects a leader");
        let (raft, persister, committed) = rafts.remove((leader + usize::from(!is_leader)) % 3);
        for (.., committed) in rafts {
            tokio::spawn(async move { while committed.recv().await.is_some() {} });
        }
        let replica =
            Replica::from_stored_snapshot(String::new(), persister.clone(), raft_state_bytes_max);
        let rsm = Rsm::spawn_tasks(raft, replica, |_| pending());
        TestServer { rsm, committed, persister, _network: network }
    }

    async fn next_message(&self) -> Option<ApplyMsg> {
        timeout(COMMIT_TIME, self.committed.recv()).await.ok().flatten()
    }

    async fn apply_committed_entries(&self) {
        while let Some(message) = self.next_message().await {
            self.rsm.apply_message(message);
        }
    }

    fn text(&self) -> String {
        self.rsm.inspect(String::clone)
    }
}

// milestone: 3A a-put-reaches-the-log: start, fail_callers_of_lost_leadership
/// The leader appends the command to its log, and registers the caller with that entry, its index
/// and its term.
#[tokio::test(start_paused = true)]
async fn the_leader_logs_a_command_and_registers_its_caller() {
    let server = TestServer::new(true, None).await;
    println!("input: the command \"a\", on the leader");
    let position = server.rsm.start("a".into()).map(|(position, _)| position);
    let registered = server.rsm.shared.lock_waiting_callers().registered_callers();
    let mut logged = Vec::new();
    while let Some(ApplyMsg::Command { index, command: entry }) = server.next_message().await {
        let command = Shared::<String>::decode_command(&entry);
        logged.extend(command.map(|command| (command, index, entry)));
    }
    let commands: Vec<_> = logged.iter().map(|(command, ..)| command).collect();
    assert_eq!(commands, ["a"], "the commands that Raft commits");
    let ((_, index, entry), (term, _)) = (&logged[0], server.rsm.raft().get_state());
    assert_eq!(position, Ok((*index, term)), "the returned index and term");
    let registered: Vec<_> = registered.iter().map(|it| (it.0, it.1, it.2 == entry)).collect();
    assert_eq!(
        registered,
        [(*index, term, true)],
        "each registered caller's index and term, and whether its entry is the one in the log"
    );
}

// milestone: 3A a-put-reaches-the-log: start
/// A server that is not the leader refuses a command.
#[tokio::test(start_paused = true)]
async fn a_follower_starts_no_command() {
    let server = TestServer::new(false, None).await;
    println!("input: the command \"a\", on a follower");
    let position = server.rsm.start("a".into()).map(|(position, _)| position);
    assert_eq!(position, Err(NotLeader), "the result");
}

// milestone: 3A a-put-reaches-the-log: apply_entry, start, answer_caller_at, fail_callers_up_to, fail_callers_of_lost_leadership
/// A committed command is applied once, and its caller gets the output.
#[tokio::test(start_paused = true)]
async fn an_applied_entry_answers_its_caller() {
    let server = TestServer::new(true, None).await;
    println!("input: the leader commits \"a\" and \"b\", for a machine that appends to a text");
    let started = ["a", "b"].map(|command| server.rsm.start(command.into()));
    server.apply_committed_entries().await;
    assert_eq!(server.text(), "ab", "the machine's text");
    let answers = started.map(|started| started.ok()?.1.try_recv().ok());
    assert_eq!(answers, [Some(Ok("a".into())), Some(Ok("ab".into()))], "the callers' answers");
}

// milestone: 3A a-put-reaches-the-log: submit, start
/// A server that is not the leader returns `NotLeader`.
#[tokio::test(start_paused = true)]
async fn a_follower_refuses_a_submitted_command() {
    let server = TestServer::new(false, None).await;
    println!("input: the command \"a\", on a follower");
    let result = timeout(COMMIT_TIME, server.rsm.submit("a".into())).await;
    assert_eq!(result, Ok(Err(NotLeader)), "the result, unless the call times out");
}

// milestone: 3A a-put-reaches-the-log: submit, start, apply_entry, answer_caller_at, fail_callers_up_to, fail_callers_of_lost_leadership
/// The leader waits until it has applied the command, and returns its output.
#[tokio::test(start_paused = true)]
async fn the_leader_returns_the_output_of_a_submitted_command() {
    let server = TestServer::new(true, None).await;
    println!("input: the command \"a\" on the leader, for a machine that appends to a text");
    let submit = timeout(COMMIT_TIME, server.rsm.submit("a".into()));
    let (result, ()) = tokio::join!(submit, server.apply_committed_entries());
    assert_eq!(result, Ok(Ok("a".into())), "the result, unless the call times out");
    assert_eq!(server.text(), "a", "the machine's text");
}

// milestone: 3A clients-survive-a-change-of-leader: apply_entry, answer_caller_at
/// A follower applies every committed command too, and a no-op changes nothing.
#[tokio::test(start_paused = true)]
async fn a_follower_applies_commands_and_skips_a_no_op() {
    let server = TestServer::new(false, None).await;
    println!("input: a follower receives \"a\", a no-op and \"b\", which it appends to a text");
    for (index, command) in [(1, Some("a")), (2, None), (3, Some("b"))] {
        let entry = server.rsm.shared.encode_entry(command.map(String::from));
        server.rsm.shared.apply_entry(index, &entry.expect("a string can be encoded"));
    }
    assert_eq!(server.text(), "ab", "the machine's text");
}

// milestone: 3B the-log-stays-short: apply_entry, snapshot_if_due
/// When a snapshot is due, Raft gets it with the index of the applied entry, whose effect it
/// contains.
#[tokio::test(start_paused = true)]
async fn raft_gets_a_snapshot_that_is_due() {
    let server = TestServer::new(true, Some(1000)).await;
    println!("input: the limit is 1000 bytes, and a command appends 2000 bytes to an empty text");
    let _caller = server.rsm.start("x".repeat(2000));
    server.apply_committed_entries().await;
    let saved = Decoder::new(&server.persister.read_snapshot()).get::<String>().ok();
    assert_eq!(saved.map(|text| text.len()), Some(2000), "the text's length in Raft's snapshot");
}
