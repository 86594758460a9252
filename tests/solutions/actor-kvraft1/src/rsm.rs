//! The replicated state machine: the layer between Raft and any service.

use std::{collections::BTreeMap, time::Duration};

use labgob::{DecodeError, Decoder};
use raft::{ApplyMsg, ApplyReceiver, Index, Persister, Raft, RaftEnd, ServerId, Term};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::sync::{mpsc, oneshot};

/// The state of a service, and the effect of a command on it. Every server applies the same
/// commands in the same order, so results must not depend on a clock, on randomness, or on the
/// iteration order of a hash map. The tests implement this trait too, so do not change it.
pub trait StateMachine: Send + 'static {
    /// An operation that a client requests. Commands are stored in the log.
    type Command: Clone + Serialize + DeserializeOwned + Send + 'static;
    /// The result of a command.
    type Output: Clone + Serialize + DeserializeOwned + Send + 'static;

    /// Executes one committed command. The course calls this `DoOp`.
    fn apply(&mut self, command: Self::Command) -> Self::Output;

    /// Appends the whole state to `out`, for example with
    /// `labgob::encode_into(&state, out).expect("the state can be encoded")`.
    fn snapshot(&self, out: &mut Vec<u8>);

    /// Replaces the whole state with one that `snapshot` has written. The caller wraps those bytes
    /// with `Decoder::new(&bytes)`, and `from.get()` decodes the next value.
    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError>;
}

/// The course's `ErrWrongLeader`. This server is not the leader, or it stopped being the leader
/// before the command was applied. In the second case, the command may still be executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotLeader;

type Reply<S> = oneshot::Sender<<S as StateMachine>::Output>;

/// A log entry. The nonce identifies the call that submitted the command.
#[derive(Serialize, Deserialize)]
struct Tagged<C> {
    nonce: u64,
    command: C,
}

/// A call of `submit`. Dropping it answers `NotLeader`.
struct Waiter<S: StateMachine> {
    nonce: u64,
    term: Term,
    reply: Reply<S>,
}

/// Proposes a command. Returns its index and its waiter, or `None` if this server does not lead.
fn start<S: StateMachine>(
    raft: &Raft,
    command: S::Command,
    reply: Reply<S>,
) -> Option<(Index, Waiter<S>)> {
    let nonce = rand::random();
    let (index, term, leader) =
        raft.start(labgob::encode(&Tagged { nonce, command }).expect("a command can be encoded"));
    leader.then_some((index, Waiter { nonce, term, reply }))
}

/// The task that owns the state machine.
struct Driver<S: StateMachine> {
    raft: Raft,
    persister: Persister,
    limit: Option<usize>,
    machine: S,
    waiters: BTreeMap<Index, Waiter<S>>,
}

impl<S: StateMachine> Driver<S> {
    async fn run(
        mut self,
        mut requests: mpsc::Receiver<(S::Command, Reply<S>)>,
        committed: ApplyReceiver,
    ) {
        let mut check = tokio::time::interval(Duration::from_millis(20));
        loop {
            tokio::select! {
                message = committed.recv() => match message {
                    Some(message) => self.on_commit(message),
                    None => return,
                },
                Some((command, reply)) = requests.recv() => {
                    self.waiters.extend(start(&self.raft, command, reply));
                }
                _ = check.tick(), if !self.waiters.is_empty() => {
                    let (term, leader) = self.raft.get_state();
                    self.waiters.retain(|_, waiter| leader && waiter.term == term);
                }
            }
        }
    }

    fn restore(&mut self, snapshot: &[u8]) {
        self.machine.restore(&mut Decoder::new(snapshot)).expect("a snapshot of this machine");
    }

    fn on_commit(&mut self, message: ApplyMsg) {
        match message {
            ApplyMsg::Command { index, command } => {
                let Tagged { nonce, command } = labgob::decode(&command).expect("our own entry");
                let output = self.machine.apply(command);
                if let Some(waiter) = self.waiters.remove(&index)
                    && waiter.nonce == nonce
                {
                    waiter.reply.send(output).ok();
                }
                if self.limit.is_some_and(|limit| self.persister.raft_state_size() >= limit) {
                    let mut snapshot = Vec::new();
                    self.machine.snapshot(&mut snapshot);
                    self.raft.snapshot(index, snapshot);
                }
            }
            ApplyMsg::Snapshot { index, snapshot, .. } => {
                self.restore(&snapshot);
                self.waiters.retain(|&at, _| at > index);
            }
        }
    }
}

/// A handle to one server of a replicated state machine.
pub struct Rsm<S: StateMachine> {
    raft: Raft,
    requests: mpsc::Sender<(S::Command, Reply<S>)>,
}

impl<S: StateMachine> Clone for Rsm<S> {
    fn clone(&self) -> Self {
        Rsm { raft: self.raft.clone(), requests: self.requests.clone() }
    }
}

impl<S: StateMachine> Rsm<S> {
    /// Starts a server, which takes a snapshot whenever Raft's state reaches `maxraftstate` bytes.
    pub fn make(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
        machine: S,
    ) -> Rsm<S> {
        let snapshot = persister.read_snapshot();
        let (apply, committed) = raft::apply_channel();
        let raft = Raft::make(peers, me, persister.clone(), apply);
        let waiters = BTreeMap::new();
        let mut driver =
            Driver { raft: raft.clone(), persister, limit: maxraftstate, machine, waiters };
        if !snapshot.is_empty() {
            driver.restore(&snapshot);
        }
        let (requests, inbox) = mpsc::channel(32);
        tokio::spawn(driver.run(inbox, committed));
        Rsm { raft, requests }
    }

    /// Replicates a command, and returns its result once it has been applied.
    pub async fn submit(&self, command: S::Command) -> Result<S::Output, NotLeader> {
        let (reply, output) = oneshot::channel();
        self.requests.send((command, reply)).await.map_err(|_| NotLeader)?;
        output.await.map_err(|_| NotLeader)
    }

    /// Returns this server's Raft.
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// Stops Raft. It closes the apply channel, which ends the driver and drops its waiters.
    pub fn kill(&self) {
        self.raft.kill();
    }
}
