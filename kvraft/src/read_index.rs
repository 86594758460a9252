//! Reads that a leader answers from its own state, without a log entry (section 6.4 of Ongaro's
//! dissertation). The labs do not use this, because their tests expect reads in the log.

use crate::{machine::StateMachine, rsm::Rsm, session::ExactlyOnce};

impl<S: StateMachine> Rsm<S> {
    /// Answers a read from the local state machine, without a log entry. Before it calls `read`, it
    /// ensures that the state reflects every operation that has already completed (section 6.4 of
    /// Ongaro's dissertation). Returns `None` if this server cannot ensure that. The caller should
    /// then pass the read to [`Rsm::submit`].
    ///
    /// # Cancel safety
    /// If the future is dropped, `read` is not called.
    pub async fn read<T>(&self, read: impl FnOnce(&mut S) -> T) -> Option<T> {
        let index = self.shared.raft.read_index().await?;
        let mut applied = self.shared.applied_index.subscribe();
        let is_applied = applied.wait_for(|applied| *applied >= index);
        self.shared.killed.run_until_cancelled(is_applied).await?.ok()?;
        Some(read(&mut self.shared.lock_replica().machine))
    }
}

impl<S: StateMachine> ExactlyOnce<S> {
    /// Executes a read without updating the session table.
    pub fn read(&mut self, command: S::Command) -> S::Output {
        debug_assert!(
            S::is_read(&command),
            "this command changes the state, and must go through the log"
        );
        self.machine.apply(command)
    }
}
