//! How the tests reach a solution without depending on its crate.

use std::sync::{Arc, OnceLock};

use cluster_core::ServerHandle;
use kvraft1_tests::StartArgs;
use kvsrv1_tests::{OpaqueCall, api::Clerk};
use labrpc::End;

use super::shardcfg::{Gid, ShardConfig};

/// Creates and calls a solution's servers, controllers and clerks.
pub trait Adapter: Sync {
    /// Calls `ShardServer::start`.
    fn start_server(&self, args: StartArgs) -> ServerHandle;
    /// Calls `ShardCtrler::new`.
    fn new_controller(&self, make_end: MakeEnd) -> Box<dyn SolutionController>;
    /// Calls `Clerk::new`, with a new controller that uses `controller_make_end`.
    fn new_clerk(&self, make_end: MakeEnd, controller_make_end: MakeEnd) -> Clerk;
    /// Calls `Clerk::leader`.
    fn leader_known_to(&self, clerk: &Clerk, gid: Gid) -> Option<usize>;
    /// Calls `shardcfg::key_to_shard`.
    fn key_to_shard(&self, key: &str) -> usize;
    /// Calls `ShardConfig::join`.
    fn join(&self, config: ShardConfig, gid: Gid, servers: Vec<String>) -> Option<ShardConfig>;
    /// Calls `ShardConfig::leave`.
    fn leave(&self, config: ShardConfig, gid: Gid) -> Option<ShardConfig>;
    /// Calls `ShardConfig::to_json`.
    fn to_json(&self, config: ShardConfig) -> String;
}

/// A function that turns the name of a server into an endpoint that leads to that server.
pub type MakeEnd = Arc<dyn Fn(&str) -> End + Send + Sync>;

/// A controller of the solution.
pub trait SolutionController: Send + Sync {
    /// Calls `ShardCtrler::init_config`.
    fn init_config(&mut self, config: ShardConfig) -> OpaqueCall<'_, ()>;
    /// Calls `ShardCtrler::query`.
    fn query(&mut self) -> OpaqueCall<'_, ShardConfig>;
    /// Calls `ShardCtrler::change_config_to`.
    fn change_config_to(&mut self, new: ShardConfig) -> OpaqueCall<'_, ()>;
    /// Calls `ShardCtrler::init_controller`.
    fn init_controller(&mut self) -> OpaqueCall<'_, ()>;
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

/// Returns the server of the group `gid` that the clerk believes to be its leader.
pub(crate) fn leader_known_to(clerk: &Clerk, gid: Gid) -> Option<usize> {
    adapter().leader_known_to(clerk, gid)
}
