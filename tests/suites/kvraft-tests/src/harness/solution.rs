//! How the tests reach a solution without depending on its crate.

use std::sync::OnceLock;

use clients::OpaqueCall;
use cluster_core::ServerHandle;
use labrpc::End;
use raft_storage::{ServerId, persister::Persister};

/// Creates a solution's servers and clerks. `interface.rs` in the crate `kvraft-suite` describes
/// their methods.
pub trait Adapter: Sync {
    /// Calls `KvServer::start`.
    fn start_server(
        &self,
        peers: &[End],
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> ServerHandle;
    /// Calls `KvClerk::new`.
    fn new_clerk(&self, servers: &[End]) -> Box<dyn Clerk>;
}

/// A clerk of the solution.
pub trait Clerk: Send + Sync {
    /// Calls `KvClerk::get`.
    fn get<'a>(&'a mut self, key: &'a str) -> OpaqueCall<'a, String>;
    /// Calls `KvClerk::put`.
    fn put<'a>(&'a mut self, key: &'a str, value: &'a str) -> OpaqueCall<'a, ()>;
    /// Calls `KvClerk::append`.
    fn append<'a>(&'a mut self, key: &'a str, value: &'a str) -> OpaqueCall<'a, ()>;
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
    *ADAPTER.get().expect("a test program calls the suite's `register` before it runs a test")
}
