//! How the tests reach a solution without depending on its crate.

use std::sync::OnceLock;

use cluster_core::ServerHandle;
use kvsrv1_tests::{OpaqueCall, api::Clerk};
use labrpc::End;

use crate::{Command, Counter, StartArgs};

/// Creates and calls a solution's servers and clerks.
pub trait Adapter: Sync {
    /// Calls `Rsm::make`.
    fn start_counter(&self, args: StartArgs, counter: Counter) -> ServerHandle;
    /// Calls `Rsm::submit`. The error says only that this server is not the leader.
    fn submit<'a>(
        &self,
        rsm: &'a ServerHandle,
        command: Command,
    ) -> OpaqueCall<'a, Result<Option<u64>, ()>>;
    /// Calls `KvServer::start`.
    fn start_server(&self, args: StartArgs) -> ServerHandle;
    /// Calls `Clerk::new`.
    fn new_clerk(&self, servers: &[End]) -> Clerk;
    /// Calls `Clerk::leader`.
    fn leader_known_to(&self, clerk: &Clerk) -> usize;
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

/// Returns the server that the clerk believes to be the leader.
pub(crate) fn leader_known_to(clerk: &Clerk) -> usize {
    adapter().leader_known_to(clerk)
}
