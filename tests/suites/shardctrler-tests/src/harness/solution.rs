//! How the tests reach a solution without depending on its crate.

use std::{any::Any, sync::OnceLock};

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
pub trait Clerk: Any + Send + Sync {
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

/// A controller that a [`Harness`](crate::Harness) can start.
pub trait Solution: Clone + Send + Sync + 'static {
    /// The type in which the harness returns a server to a test.
    type Server: Clone + Send + Sync;
    /// The type in which a [`Client`](crate::Client) returns its clerk to a test.
    type Clerk: ?Sized;
    /// The type in which a test receives a configuration.
    type Config;

    /// Returns the adapter that creates the servers and clerks.
    fn adapter() -> &'static dyn Adapter;
    /// Returns the server that the adapter has started.
    fn from_handle(handle: ServerHandle) -> Self::Server;
    /// Reverses [`Solution::from_handle`].
    fn to_handle(server: Self::Server) -> ServerHandle;
    /// Returns the clerk that the adapter has created.
    fn inner_clerk(clerk: &mut dyn Clerk) -> &mut Self::Clerk;
    /// Converts a configuration to the type in which a test receives it.
    fn from_common(config: Config) -> Self::Config;
    /// Reverses [`Solution::from_common`].
    fn to_common(config: &Self::Config) -> Config;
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
    type Clerk = dyn Clerk;
    type Config = Config;

    fn adapter() -> &'static dyn Adapter {
        adapter()
    }

    fn from_handle(handle: ServerHandle) -> ServerHandle {
        handle
    }

    fn to_handle(server: ServerHandle) -> ServerHandle {
        server
    }

    fn inner_clerk(clerk: &mut dyn Clerk) -> &mut dyn Clerk {
        clerk
    }

    fn from_common(config: Config) -> Config {
        config
    }

    fn to_common(config: &Config) -> Config {
        config.clone()
    }
}
