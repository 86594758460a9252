//! Looks into a Raft server that the course's interface does not know. A solution may offer them, as methods of its `Raft` under these names;
//! where it has none, what needs them is skipped, and says so.
//!
//! This compiles either way, because a type's own method comes before one that a trait brings along: `raft.status()` below is the solution's,
//! and the trait's only where the solution has none.

#![allow(clippy::useless_conversion, reason = "what the solution returns need not be an option")]

use raft::{Index, Raft, Status, Term};
use tokio::sync::watch;

/// What is true of a solution without views.
#[allow(dead_code, reason = "the solution's own methods come first")]
trait Absent {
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

impl Absent for Raft {}

/// What a server is doing: `Raft::status`. Does not block. `None` if it is busy, or does not say.
pub fn status(raft: &Raft) -> Option<Status> {
    raft.status()
}

/// Whether the service may take a snapshot that has come from the leader: `Raft::cond_install_snapshot`. A leftover of the course; a solution without it says
/// yes.
pub fn may_install(raft: &Raft, term: Term, index: Index, snapshot: &[u8]) -> bool {
    raft.cond_install_snapshot(term, index, snapshot)
}

/// A server's term, whether it believes that it leads, and every change of that: `Raft::watch_state`.
pub fn watch_state(raft: &Raft) -> Option<watch::Receiver<(Term, bool)>> {
    raft.watch_state().into()
}
