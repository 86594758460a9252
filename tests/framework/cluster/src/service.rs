//! Puts a service's server behind the trait through which the tests call it.

use std::{any::Any, sync::Arc};

use cluster_core::{ServerHandle, ServiceServer};
use labrpc::{Server, Service};
use raft::{Raft, Term};
use raft_storage::status::Status;
use tokio::sync::watch;

use crate::{ServerControls, signatures, views};

/// Returns a handle to `server`. The other arguments are the methods that every service has.
pub fn link_server<S: Send + Sync + 'static>(
    server: S,
    raft: fn(&S) -> &Raft,
    services: fn(&S) -> Server,
    kill: fn(&S),
) -> ServerHandle {
    Arc::new(LinkedServer { server, raft, services, kill })
}

struct LinkedServer<S> {
    server: S,
    raft: fn(&S) -> &Raft,
    services: fn(&S) -> Server,
    kill: fn(&S),
}

impl<S> LinkedServer<S> {
    fn raft(&self) -> &Raft {
        (self.raft)(&self.server)
    }
}

impl<S: Send + Sync + 'static> ServiceServer for LinkedServer<S> {
    fn as_any(&self) -> &dyn Any {
        &self.server
    }

    fn services(&self) -> Server {
        (self.services)(&self.server)
    }

    fn raft_service(&self) -> Service {
        signatures::service(self.raft())
    }

    fn get_state(&self) -> (Term, bool) {
        signatures::get_state(self.raft())
    }

    fn status(&self) -> Option<Status> {
        views::status(self.raft())
    }

    fn watch_state(&self) -> Option<watch::Receiver<(Term, bool)>> {
        views::watch_state(self.raft())
    }

    fn controls(self: Arc<Self>) -> cluster_core::ServerControls {
        let killed = self.clone();
        let kill = move || (killed.kill)(&killed.server);
        ServerControls::new(self.raft(), self.services(), kill).into()
    }
}
