//! How the tests of a service hold a server without depending on its lab's crate.

use std::{any::Any, sync::Arc};

use labrpc::{Server, Service};
use raft_storage::{Term, status::Status};
use tokio::sync::watch;

use crate::ServerControls;

/// A server of any service on Raft. `cluster::link_server` creates one from a solution's server.
pub trait ServiceServer: Send + Sync {
    /// Returns the solution's own server.
    fn as_any(&self) -> &dyn Any;
    /// Returns all RPC services of the server.
    fn services(&self) -> Server;
    /// Calls `Raft::service`.
    fn raft_service(&self) -> Service;
    /// Calls `Raft::get_state`.
    fn get_state(&self) -> (Term, bool);
    /// Calls `Raft::status`, or returns `None` if there is no such method.
    fn status(&self) -> Option<Status>;
    /// Calls `Raft::watch_state`, or returns `None` if there is no such method.
    fn watch_state(&self) -> Option<watch::Receiver<(Term, bool)>>;
    /// Returns the functions through which a cluster kills and queries this server.
    fn controls(self: Arc<Self>) -> ServerControls;
}

/// A shared reference to a server of a service.
pub type ServerHandle = Arc<dyn ServiceServer>;

impl dyn ServiceServer {
    /// Returns the solution's own server.
    ///
    /// # Panics
    /// Panics if the handle was created from another type than `S`.
    pub fn downcast<S: Any>(&self) -> &S {
        self.as_any().downcast_ref().expect("the adapter has created the handle from this type")
    }
}
