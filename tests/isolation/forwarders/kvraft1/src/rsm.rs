//! The proxy for a replicated state machine.
//!
//! A state machine cannot be sent to another process, so the server's process creates the tests'
//! counter itself. The machine that the test passes in only mirrors the state of that counter.

use std::{
    marker::PhantomData,
    sync::{Mutex, PoisonError},
};

use labgob::{DecodeError, Decoder};
use isolation_protocol::spring_2026::Kvraft1Server;
use isolation_proxy::{Process, Setup};
use raft::{Persister, Raft, RaftEnd, ServerId};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::sync::watch;

use crate::HOST_PROGRAM;

/// The state of a service, and the effect of a command on it.
pub trait StateMachine: Send + 'static {
    /// An operation that a client requests.
    type Command: Clone + Serialize + DeserializeOwned + Send + 'static;
    /// The result of a command.
    type Output: Clone + Serialize + DeserializeOwned + Send + 'static;

    /// Executes one committed command.
    fn apply(&mut self, command: Self::Command) -> Self::Output;
    /// Appends the whole state to `out`.
    fn snapshot(&self, out: &mut Vec<u8>);
    /// Replaces the whole state with one that `snapshot` has written.
    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError>;
}

/// The course's `ErrWrongLeader`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotLeader;

/// A server. Clones are handles to the same server.
pub struct Rsm<S: StateMachine> {
    process: Process,
    raft: Raft,
    is_killed: watch::Sender<bool>,
    machine: PhantomData<fn() -> S>,
}

impl<S: StateMachine> Clone for Rsm<S> {
    fn clone(&self) -> Self {
        Rsm {
            process: self.process.clone(),
            raft: self.raft.clone(),
            is_killed: self.is_killed.clone(),
            machine: PhantomData,
        }
    }
}

impl<S: StateMachine> Rsm<S> {
    /// Starts a process from the state in `persister`.
    pub fn make(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
        machine: S,
    ) -> Rsm<S> {
        let lab = isolation_protocol::encode(&Kvraft1Server { is_counter: true, maxraftstate });
        let (mut setup, mirror) = (Setup::server(&peers, me, persister, lab), Mutex::new(machine));
        setup.ends.push(isolation_proxy::callback_end(move |state, _| {
            let mut mirror = mirror.lock().unwrap_or_else(PoisonError::into_inner);
            mirror.restore(&mut Decoder::new(&state)).expect("the machine is the tests' counter");
        }));
        let process = Process::start(HOST_PROGRAM, setup);
        let raft = Raft::of(process.clone());
        Rsm { process, raft, is_killed: watch::Sender::new(false), machine: PhantomData }
    }

    /// Submits a command in the server's process. The call fails if that process is killed.
    pub async fn submit(&self, command: S::Command) -> Result<S::Output, NotLeader> {
        let output = self.process.operate(isolation_protocol::encode(&command));
        let mut is_killed = self.is_killed.subscribe();
        tokio::select! {
            biased;
            output = output => isolation_proxy::decode::<Option<S::Output>>(&output).ok_or(NotLeader),
            _ = is_killed.wait_for(|&is_killed| is_killed) => Err(NotLeader),
        }
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        &self.raft
    }

    /// Kills the server's process.
    pub fn kill(&self) {
        self.process.kill();
        self.is_killed.send_replace(true);
    }
}
