//! The replicated state machine: the layer between Raft and any service (4A, and snapshots in 4C).

use std::marker::PhantomData;

use labgob::{DecodeError, Decoder};
use raft::{Persister, Raft, RaftEnd, ServerId};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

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
/// before the command was applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NotLeader;

/// One server of a replicated state machine. It must be `Send` and `Sync`, and clones must be
/// handles to the same server.
pub struct Rsm<S: StateMachine> {
    // Replace this with your fields.
    machine: PhantomData<fn() -> S>,
}

// `Clone` is implemented by hand, because `#[derive(Clone)]` would require `S: Clone`.
impl<S: StateMachine> Clone for Rsm<S> {
    fn clone(&self) -> Self {
        Rsm { machine: self.machine }
    }
}

impl<S: StateMachine> Rsm<S> {
    /// Starts a Raft server and a task that applies its committed commands to `machine`, and
    /// returns immediately. Use `raft::apply_channel` and `Raft::make`.
    ///
    /// For 4C, first restore `machine` from `persister.read_snapshot()` unless that is empty. Take
    /// a snapshot when `persister.raft_state_size()` approaches `maxraftstate`, or never if that is
    /// `None`.
    pub fn make(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
        machine: S,
    ) -> Rsm<S> {
        let _ = (peers, me, persister, maxraftstate, machine);
        todo!("Rsm::make")
    }

    /// Adds a command to the log, waits until this server has applied it, and returns its output.
    /// Many calls may be in progress at once. The future must be `Send`.
    ///
    /// Returns `NotLeader` if this server is not the leader, if it learns that it no longer is, or
    /// if it is killed. A leader that is cut off from the others keeps waiting, without a timeout.
    pub async fn submit(&self, command: S::Command) -> Result<S::Output, NotLeader> {
        let _ = command;
        todo!("Rsm::submit")
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        todo!("Rsm::raft")
    }

    /// Stops the server, including its Raft. Waiting calls of `submit` must return.
    pub fn kill(&self) {
        todo!("Rsm::kill")
    }
}
