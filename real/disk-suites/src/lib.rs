//! Connects the tests of Labs 2 to 4 to the real servers, which save to simulated disks. With
//! `DISK=1`, the programs in `src/bin` replace the suites of the same names.

#![warn(clippy::disallowed_methods)]

mod controller;
#[path = "../../../tests/suites/shardctrler-suite/src/inside/history.rs"]
mod history;

use std::{any::Any, sync::Arc};

use cluster::{ServerHandle, ServiceServer};
use cluster_core::ServerControls;
use labrpc::{Server, Service};
use raft::{Status, Term};
use raft_durable::DurableRaft;
use tokio::sync::watch;

pub use controller::Controller;
use controller::ShardCtrlerServer;

/// Gives every server of this program a simulated disk.
pub fn use_simulated_disks() {
    cluster_core::use_disks(|| raft_disk::Storage::simulated().replaceable().into());
}

/// Like [`cluster::link_server`], for a server that runs on a [`DurableRaft`].
pub fn link_server<S: Send + Sync + 'static>(
    server: S,
    raft: fn(&S) -> &DurableRaft,
    services: fn(&S) -> Server,
    kill: fn(&S),
) -> ServerHandle {
    Arc::new(LinkedServer { raft: raft(&server).clone(), server, services, kill })
}

struct LinkedServer<S> {
    server: S,
    raft: DurableRaft,
    services: fn(&S) -> Server,
    kill: fn(&S),
}

impl<S: Send + Sync + 'static> ServiceServer for LinkedServer<S> {
    fn as_any(&self) -> &dyn Any {
        &self.server
    }

    fn services(&self) -> Server {
        (self.services)(&self.server)
    }

    fn raft_service(&self) -> Service {
        self.raft.raft_service()
    }

    fn get_state(&self) -> (Term, bool) {
        self.raft.get_state()
    }

    fn status(&self) -> Option<Status> {
        self.raft.status()
    }

    fn watch_state(&self) -> Option<watch::Receiver<(Term, bool)>> {
        Some(self.raft.lab().watch_state())
    }

    fn controls(self: Arc<Self>) -> ServerControls {
        let (raft, services) = (self.raft.clone(), self.services());
        controls(&raft, services, move || (self.kill)(&self.server))
    }
}

/// Creates the controls of a server. Their status shows whether it is a full member of its group.
pub fn controls(
    raft: &DurableRaft,
    services: Server,
    kill: impl Fn() + Send + Sync + 'static,
) -> ServerControls {
    let (asked, looked_at) = (raft.clone(), raft.clone());
    ServerControls {
        status: Box::new(move || asked.status().map(|status| status.to_string())),
        look: Box::new(move || looked_at.status()),
        ..cluster::ServerControls::new(raft.lab(), services, kill).into()
    }
}
