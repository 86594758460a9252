//! How the tests reach a solution without depending on its crate.

use std::{
    any::Any,
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use cluster_core::ServerControls;
use labrpc::{End, Service};
use raft_storage::{
    Index, ServerId, Term, apply::ApplySender, persister::Persister, status::Status,
};
use tokio::sync::watch;

/// A server of the solution. `interface.rs` in the crate `raft-suite` describes the required
/// methods, and `cluster::views` the optional ones.
pub trait RaftServer: Any + Send + Sync {
    /// Calls `Raft::get_state`.
    fn get_state(&self) -> (Term, bool);
    /// Calls `Raft::start`.
    fn start(&self, command: Bytes) -> (Index, Term, bool);
    /// Calls `Raft::snapshot`.
    fn snapshot(&self, index: Index, snapshot: Bytes);
    /// Calls `Raft::service`.
    fn service(&self) -> Service;
    /// Calls `Raft::status`, or returns `None` if there is no such method.
    fn status(&self) -> Option<Status>;
    /// Calls `Raft::cond_install_snapshot`, or returns true if there is no such method.
    fn may_install_snapshot(&self, term: Term, index: Index, snapshot: &[u8]) -> bool;
    /// Calls `Raft::watch_state`, or returns `None` if there is no such method.
    fn watch_state(&self) -> Option<watch::Receiver<(Term, bool)>>;
    /// Returns the functions through which a cluster kills and queries this server.
    fn controls(&self) -> ServerControls;
}

/// A shared reference to a server of the solution.
pub type RaftHandle = Arc<dyn RaftServer>;

/// An implementation of Raft that a [`Harness`](crate::Harness) can start.
pub trait Solution: Clone + Send + Sync + 'static {
    /// The type in which the harness returns a server to a test.
    type Raft;

    /// Calls `Raft::make`.
    fn make(peers: &[End], me: ServerId, persister: Persister, apply: ApplySender) -> RaftHandle;
    /// Returns the server that [`Solution::make`] has created.
    fn from_handle(handle: RaftHandle) -> Self::Raft;
}

/// The type of [`Solution::make`].
pub(crate) type MakeRaft = fn(&[End], ServerId, Persister, ApplySender) -> RaftHandle;

/// A test is a plain function of its simulation, so it finds the solution here. A program has only
/// one crate `raft`.
static MAKE_RAFT: OnceLock<MakeRaft> = OnceLock::new();

/// The solution that was passed to [`cases_for`](crate::cases_for).
#[derive(Clone, Copy, Debug)]
pub(crate) struct RegisteredSolution;

impl RegisteredSolution {
    pub(crate) fn register<S: Solution>() {
        MAKE_RAFT.get_or_init(|| S::make);
    }
}

impl Solution for RegisteredSolution {
    type Raft = RaftHandle;

    fn make(peers: &[End], me: ServerId, persister: Persister, apply: ApplySender) -> RaftHandle {
        MAKE_RAFT.get().expect("every test comes from `cases_for`")(peers, me, persister, apply)
    }

    fn from_handle(handle: RaftHandle) -> RaftHandle {
        handle
    }
}
