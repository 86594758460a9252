//! Runs Raft's tests on a [`DurableRaft`].

use std::{process::ExitCode, sync::Arc};

use bytes::Bytes;
use cluster_core::ServerControls;
use labrpc::{End, Server, Service};
use raft::{ApplySender, Index, Persister, ServerId, Status, Term};
use raft_durable::DurableRaft;
use raft_tests::{RaftHandle, RaftServer, Solution};
use tokio::sync::watch;

fn main() -> ExitCode {
    disk_suites::use_simulated_disks();
    simulator::suite_main(raft_tests::cases_for::<LinkedRaft>())
}

#[derive(Clone)]
struct LinkedRaft(DurableRaft);

impl Solution for LinkedRaft {
    type Raft = RaftHandle;

    fn make(peers: &[End], me: ServerId, persister: Persister, apply: ApplySender) -> RaftHandle {
        let peers = peers.iter().map(End::client).collect();
        Arc::new(LinkedRaft(DurableRaft::on_storage(peers, me, persister, apply)))
    }

    fn from_handle(handle: RaftHandle) -> RaftHandle {
        handle
    }
}

impl RaftServer for LinkedRaft {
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
        self.0.raft_service()
    }

    fn status(&self) -> Option<Status> {
        self.0.status()
    }

    fn may_install_snapshot(&self, term: Term, index: Index, snapshot: &[u8]) -> bool {
        cluster::views::may_install_snapshot(self.0.lab(), term, index, snapshot)
    }

    fn watch_state(&self) -> Option<watch::Receiver<(Term, bool)>> {
        Some(self.0.lab().watch_state())
    }

    fn controls(&self) -> ServerControls {
        let killed = self.0.clone();
        disk_suites::controls(&self.0, self.0.add_services(Server::new()), move || killed.kill())
    }
}
