//! How the tests reach a solution without depending on its crate.

use std::sync::OnceLock;

use clients::OpaqueCall;
use cluster_core::ServerHandle;
use labrpc::End;
use raft_storage::{ServerId, persister::Persister};
use simulator::Sim;

use super::common::{Config, ConfigNum, Gid};
use crate::Groups;

/// Creates a solution's servers and clerks. `interface.rs` in the crate `shardctrler-suite`
/// describes their methods.
pub trait Adapter: Sync {
    /// Calls `start_server`.
    fn start_server(&self, peers: &[End], me: ServerId, persister: Persister) -> ServerHandle;
    /// Calls `Clerk::new`.
    fn new_clerk(&self, servers: &[End]) -> Box<dyn Clerk>;
    /// Returns a check that each running server stores exactly the configurations 0 to `newest`, or
    /// `None` if the solution's design is unknown.
    fn inspect_histories<'a>(
        &self,
        _sim: &'a Sim,
        _servers: RunningServers<'a>,
        _newest: ConfigNum,
    ) -> Option<OpaqueCall<'a, ()>> {
        None
    }
}

/// A function that returns the servers that are running at the moment.
pub type RunningServers<'a> = &'a (dyn Fn() -> Vec<ServerHandle> + Sync);

/// A clerk of the solution.
pub trait Clerk: Send + Sync {
    /// Calls `Clerk::query`.
    fn query(&mut self, num: ConfigNum) -> OpaqueCall<'_, Config>;
    /// Calls `Clerk::join`.
    fn join(&mut self, groups: Groups) -> OpaqueCall<'_, Answer>;
    /// Calls `Clerk::leave`.
    fn leave<'a>(&'a mut self, gids: &'a [Gid]) -> OpaqueCall<'a, Answer>;
    /// Calls `Clerk::move_shard`.
    fn move_shard(&mut self, shard: usize, gid: Gid) -> OpaqueCall<'_, Answer>;
}

/// The result of a Join, Leave or Move: the new configuration if the solution returns it, or the
/// reason why the request was refused.
pub type Answer = Result<Option<Config>, String>;

/// A test is a plain function of its simulation, so it finds the solution here.
static ADAPTER: OnceLock<&dyn Adapter> = OnceLock::new();

/// Makes the tests of this crate run on the solution behind `adapter`. A program has only one
/// solution, so further calls have no effect.
pub fn register(adapter: &'static dyn Adapter) {
    ADAPTER.get_or_init(|| adapter);
}

/// Returns the adapter that was passed to [`register`].
pub fn adapter() -> &'static dyn Adapter {
    *ADAPTER.get().expect("a test program calls the suite's `register` before it runs a test")
}
