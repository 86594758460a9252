//! How the tests reach a solution without depending on its crate.

use std::{any::Any, sync::OnceLock};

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
pub trait Clerk: Any + Send + Sync {
    /// Calls `KvClerk::get`.
    fn get<'a>(&'a mut self, key: &'a str) -> OpaqueCall<'a, String>;
    /// Calls `KvClerk::put`.
    fn put<'a>(&'a mut self, key: &'a str, value: &'a str) -> OpaqueCall<'a, ()>;
    /// Calls `KvClerk::append`.
    fn append<'a>(&'a mut self, key: &'a str, value: &'a str) -> OpaqueCall<'a, ()>;
}

/// A service on Raft that a [`Harness`](crate::Harness) can start.
pub trait Solution: 'static {
    /// The type in which the harness returns a server to a test.
    type Server;

    /// Returns the adapter that starts the servers.
    fn adapter() -> &'static dyn Adapter;
    /// Returns the server that the adapter has started.
    fn from_handle(handle: ServerHandle) -> Self::Server;
}

/// A [`Solution`] that is a key/value service, so that the harness can also create its clerks.
pub trait KvSolution: Solution {
    /// The type in which a [`Client`](crate::Client) returns its clerk to a test.
    type Clerk: ?Sized;

    /// Returns the clerk that the adapter has created.
    fn inner_clerk(clerk: &mut dyn Clerk) -> &mut Self::Clerk;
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

/// The solution that was passed to [`register`].
#[derive(Clone, Copy, Debug)]
pub struct RegisteredSolution;

impl Solution for RegisteredSolution {
    type Server = ServerHandle;

    fn adapter() -> &'static dyn Adapter {
        adapter()
    }

    fn from_handle(handle: ServerHandle) -> ServerHandle {
        handle
    }
}

impl KvSolution for RegisteredSolution {
    type Clerk = dyn Clerk;

    fn inner_clerk(clerk: &mut dyn Clerk) -> &mut dyn Clerk {
        clerk
    }
}
