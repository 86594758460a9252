//! Creates the controls of a server from its Raft.

use labrpc::Server;
use raft::{Raft, Status, Term};
use tokio::sync::watch;

use crate::{signatures, views};

/// The functions that control a server from outside. Each suite creates them for its lab's servers.
///
/// This has the fields of [`cluster_core::ServerControls`], whose crate cannot name a `Raft`.
pub struct ServerControls {
    /// Tells the server that it has been killed.
    pub kill: Box<dyn Fn() + Send + Sync>,
    /// The server's RPC services.
    pub services: Server,
    /// Describes the server's state in one line. Must not block, and returns `None` if the server
    /// is busy.
    pub status: Box<dyn Fn() -> Option<String> + Send + Sync>,
    /// Like `status`, but returns the individual fields.
    pub look: Box<dyn Fn() -> Option<Status> + Send + Sync>,
    /// Returns the server's term, and whether it believes that it is the leader.
    pub state: Box<dyn Fn() -> (Term, bool) + Send + Sync>,
    /// Receives every change of the server's term or leadership. `None` if the server does not
    /// report such changes.
    pub changes: Option<watch::Receiver<(Term, bool)>>,
}

impl ServerControls {
    /// Creates the controls for a server that runs on this Raft instance.
    pub fn new(
        raft: &Raft,
        services: Server,
        kill: impl Fn() + Send + Sync + 'static,
    ) -> ServerControls {
        let (asked, looked_at, elected) = (raft.clone(), raft.clone(), raft.clone());
        ServerControls {
            kill: Box::new(kill),
            services,
            status: Box::new(move || views::status(&asked).map(|status| status.to_string())),
            look: Box::new(move || views::status(&looked_at)),
            state: Box::new(move || signatures::get_state(&elected)),
            changes: views::watch_state(raft),
        }
    }
}

impl From<ServerControls> for cluster_core::ServerControls {
    fn from(controls: ServerControls) -> Self {
        let ServerControls { kill, services, status, look, state, changes } = controls;
        Self { kill, services, status, look, state, changes }
    }
}
