//! The operations that a cluster needs from a server of any lab.

use labrpc::Server;
use raft_storage::{Term, status::Status};
use tokio::sync::watch;

/// The functions that control a server from outside. Each suite creates them for its lab's servers.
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
