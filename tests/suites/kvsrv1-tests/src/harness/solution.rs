//! How the tests reach a solution without depending on its crate.

use std::sync::OnceLock;

use clients::OpaqueCall;
use labrpc::{End, Server, tasks::on_behalf_of};

use super::api::{Clerk, DynClerk};
use crate::SERVER_NAME;

/// Creates a solution's server, clerks and locks.
pub trait Adapter: Sync {
    /// Calls `KvServer::start`, and returns the server's RPC services.
    fn start_server(&self) -> Server;
    /// Calls `Clerk::new`.
    fn new_clerk(&self, server: End) -> Clerk;
    /// Calls `Lock::new`.
    fn new_lock(&self, name: &str) -> Box<dyn Lock>;
}

/// A lock of the solution.
pub trait Lock: Send {
    /// Calls `Lock::acquire`.
    fn acquire<'a>(&'a mut self, clerk: &'a mut dyn DynClerk) -> OpaqueCall<'a, ()>;
    /// Calls `Lock::release`.
    fn release<'a>(&'a mut self, clerk: &'a mut dyn DynClerk) -> OpaqueCall<'a, ()>;
}

/// A test is a plain function of its simulation, so it finds the solution here.
static ADAPTER: OnceLock<&dyn Adapter> = OnceLock::new();

/// Makes the tests of this crate run on the solution behind `adapter`. A program has only one
/// solution, so further calls have no effect.
pub fn register(adapter: &'static dyn Adapter) {
    ADAPTER.get_or_init(|| adapter);
}

/// Returns the adapter that was passed to [`register`].
pub(crate) fn adapter() -> &'static dyn Adapter {
    *ADAPTER.get().expect("the suite registers its solution before it returns any test")
}

/// Starts the server, and returns its RPC services.
pub(crate) fn start_server() -> Server {
    on_behalf_of(SERVER_NAME, || adapter().start_server())
}
