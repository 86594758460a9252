//! Optional views into a Raft server that go beyond the course's interface. A solution may offer
//! them as methods of its `Raft` with these names. If it does not, whatever needs them is skipped
//! with a note.
//!
//! This compiles either way, because an inherent method takes precedence over a trait's method.
//! `raft.status()` below calls the solution's method if there is one, and otherwise the trait's.

#![allow(
    clippy::useless_conversion,
    reason = "the solution's method may or may not return an Option"
)]

use raft::{Index, Raft, Status, Term};
use tokio::sync::watch;

/// Default implementations of the optional methods, for a solution whose `Raft` lacks them.
#[allow(dead_code, reason = "the solution's own methods take precedence over these defaults")]
trait OptionalMethodDefaults {
    fn status(&self) -> Option<Status> {
        None
    }

    fn cond_install_snapshot(&self, _: Term, _: Index, _: &[u8]) -> bool {
        true
    }

    fn watch_state(&self) -> Option<watch::Receiver<(Term, bool)>> {
        None
    }
}

impl OptionalMethodDefaults for Raft {}

/// Returns a server's state from `Raft::status`, without blocking. Returns `None` if the server is
/// busy or lacks the method.
pub fn status(raft: &Raft) -> Option<Status> {
    raft.status()
}

/// Returns whether the service may install a leader's snapshot, according to
/// `Raft::cond_install_snapshot`. The method is a leftover from the course. Without it, the answer
/// is always true.
pub fn may_install_snapshot(raft: &Raft, term: Term, index: Index, snapshot: &[u8]) -> bool {
    raft.cond_install_snapshot(term, index, snapshot)
}

/// Returns a receiver for a server's term and whether it believes it is the leader, from
/// `Raft::watch_state`.
pub fn watch_state(raft: &Raft) -> Option<watch::Receiver<(Term, bool)>> {
    raft.watch_state().into()
}
