//! The single steps of an [`Rsm`], for a program that has its own apply loop. Such a program takes
//! and restores its snapshots itself. The lab provides this file.

use raft::{ApplyMsg, Persister, Raft};

use crate::{
    NotLeader, Rsm, StateMachine,
    replica::Replica,
    rsm::StartedCommand,
    session::{ExactlyOnce, Sessions},
};

impl<S: StateMachine> Rsm<S> {
    /// Starts a server on a running Raft. The task that `applier` returns reads the apply channel.
    /// It ends when the server is killed, and kills the server if it panics.
    pub fn with_applier<F>(raft: Raft, machine: S, applier: impl FnOnce(Self) -> F) -> Self
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let replica = Replica::from_stored_snapshot(machine, Persister::new(), None);
        Rsm::spawn_tasks(raft, replica, applier)
    }

    /// Like [`Rsm::submit`], but returns as soon as the command is in this server's log.
    ///
    /// # Errors
    /// Fails if this server is not the leader.
    pub fn start(&self, command: S::Command) -> Result<StartedCommand<S::Output>, NotLeader> {
        self.shared.start(command)
    }

    /// Applies one message from the apply channel, and answers the callers that wait for it.
    pub fn apply_message(&self, message: ApplyMsg) {
        self.shared.apply_message(message);
    }

    /// Like [`Rsm::inspect`], but `change` may modify the state. Only this server sees the change.
    pub fn inspect_mut<T>(&self, change: impl FnOnce(&mut S) -> T) -> T {
        change(&mut self.shared.lock_replica().machine)
    }
}

impl<S: StateMachine> ExactlyOnce<S> {
    /// Returns both parts for a change that is not a command, such as discarding a stored reply.
    pub fn parts_mut(&mut self) -> (&mut S, &mut Sessions<S::Output>) {
        (&mut self.machine, &mut self.sessions)
    }
}
