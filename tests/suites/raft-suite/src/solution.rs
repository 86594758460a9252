//! Puts the solution's servers behind the trait through which the tests call them.

use std::{any::Any, sync::Arc};

use bytes::Bytes;
use cluster::views;
use cluster_core::ServerControls;
use labrpc::{End, Server, Service};
use raft::{ApplySender, Index, Persister, Raft, ServerId, Term};
use raft_storage::status::Status;
use raft_tests::{RaftHandle, RaftServer, Solution};
use tokio::sync::watch;

/// The solution in the crate `raft`.
#[derive(Clone, Copy, Debug)]
pub struct LinkedSolution;

impl Solution for LinkedSolution {
    type Raft = Raft;

    fn make(peers: &[End], me: ServerId, persister: Persister, apply: ApplySender) -> RaftHandle {
        let peers = peers.iter().map(End::client).collect();
        Arc::new(LinkedServer(Raft::make(peers, me, persister, apply)))
    }

    fn from_handle(handle: RaftHandle) -> Raft {
        let server: &dyn Any = &*handle;
        server.downcast_ref::<LinkedServer>().expect("`make` has created the handle").0.clone()
    }
}

struct LinkedServer(Raft);

impl RaftServer for LinkedServer {
    fn get_state(&self) -> (Term, bool) {
        self.0.get_state()
    }

    fn start(&self, command: Bytes) -> (Index, Term, bool) {
        self.0.start(command)
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        self.0.snapshot(index, snapshot);
    }

    fn service(&self) -> Service {
        self.0.service()
    }

    fn status(&self) -> Option<Status> {
        views::status(&self.0)
    }

    fn may_install_snapshot(&self, term: Term, index: Index, snapshot: &[u8]) -> bool {
        views::may_install_snapshot(&self.0, term, index, snapshot)
    }

    fn watch_state(&self) -> Option<watch::Receiver<(Term, bool)>> {
        views::watch_state(&self.0)
    }

    fn controls(&self) -> ServerControls {
        let (services, killed) = (Server::new().with(self.service()), self.0.clone());
        cluster::ServerControls::new(&self.0, services, move || killed.kill()).into()
    }
}
