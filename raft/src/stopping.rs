//! Stops a server when it is killed, or when a step panics. The lab provides this file.
//!
//! A stopped server may still be reachable. An RPC handler has to return something, so it replies
//! with a [refusal](RefusableReply::REFUSAL), which the leader treats like a lost reply.

use std::{
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::atomic::Ordering,
};

use crate::{
    Raft,
    append_entries::AppendEntriesReply,
    install_snapshot::InstallSnapshotReply,
    node::{LockedState, Shared},
    request_vote::RequestVoteReply,
    state::{Core, Role},
};

impl Raft {
    /// Stops the server. After this returns, it is not the leader, saves and delivers nothing, and
    /// refuses every RPC. Its tasks end.
    pub fn kill(&self) {
        self.shared.stop(&mut self.shared.lock().core);
    }

    /// Returns whether the server has been killed, or has stopped after a panic.
    pub fn is_killed(&self) -> bool {
        self.shared.is_killed()
    }

    /// Waits until the server has been killed, or has stopped after a panic. A service on `kvraft`
    /// kills its Raft if its state machine panics. A program should then exit, so that its
    /// supervisor can restart it.
    ///
    /// # Cancel safety
    /// The future only waits, so it can be dropped at any time.
    pub async fn stopped(&self) {
        let mut state = self.watch_state();
        state.wait_for(|_| self.shared.is_killed()).await.expect("`self` has the sender");
    }
}

impl Shared {
    pub(crate) fn is_killed(&self) -> bool {
        self.is_killed.load(Ordering::Acquire)
    }

    /// Calls `work` with the server's lock held, or returns `None` if the server has been killed.
    ///
    /// If `work` panics, the server stops, because the core may then hold a change that was never
    /// saved, and must not acknowledge it.
    pub(crate) fn lock_unless_killed<T>(
        &self,
        work: impl FnOnce(&mut LockedState) -> T,
    ) -> Option<T> {
        let mut guarded = self.lock();
        if self.is_killed() {
            return None;
        }
        let result = catch_unwind(AssertUnwindSafe(|| work(&mut guarded)));
        if result.is_err() {
            self.stop(&mut guarded.core);
        }
        Some(result.unwrap_or_else(|panic| resume_unwind(panic)))
    }

    /// Kills the server. The caller holds the lock, so no other thread is in the middle of a step.
    fn stop(&self, core: &mut Core) {
        self.is_killed.store(true, Ordering::Release);
        core.role = Role::Follower;
        self.state.send_replace(core.state());
        self.apply.close();
        self.ticker.notify_one();
        self.applier.notify_one();
    }
}

/// A reply that can say that a server takes no part, for example because it was killed.
pub trait RefusableReply: Sized + PartialEq {
    /// The refusal. Its term is 0, which no candidate or leader has.
    const REFUSAL: Self;
}

impl RefusableReply for RequestVoteReply {
    const REFUSAL: Self = Self { term: 0, vote_granted: false };
}

impl RefusableReply for AppendEntriesReply {
    const REFUSAL: Self = Self { term: 0, success: false, conflict: None };
}

impl RefusableReply for InstallSnapshotReply {
    const REFUSAL: Self = Self { term: 0 };
}

/// Returns a follower's reply, or `None` if the call has failed or was refused.
pub(crate) fn answer_of<T: RefusableReply, E>(reply: Result<T, E>) -> Option<T> {
    reply.ok().filter(|reply| *reply != T::REFUSAL)
}
