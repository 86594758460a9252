//! How the tests reach a solution without depending on its crate.

use std::sync::{Arc, OnceLock};

use clients::OpaqueCall;
use cluster_core::ServerHandle;
use labrpc::{End, Service};
use raft_storage::{ServerId, persister::Persister};
use shardctrler_tests::common::{Config as Configuration, ConfigNum, Gid};

/// Creates and inspects a solution's servers and clerks. In the crate `shardkv-suite`,
/// `interface.rs` describes their required methods, and `views.rs` the optional ones.
pub trait Adapter: Sync {
    /// Calls `ShardKvServer::start`.
    fn start_server(&self, place: Place) -> ServerHandle;
    /// Calls `Clerk::new`.
    fn new_clerk(&self, controller: &[End], make_end: MakeEnd) -> Box<dyn Clerk>;
    /// Calls `key2shard`.
    fn key2shard(&self, key: &str) -> usize;
    /// Calls `ShardKvServer::serves`, or returns `None` if there is no such method.
    fn serves(&self, server: &ServerHandle, shard: usize) -> Option<bool>;
    /// Calls `ShardKvServer::has_settled`, or returns `None` if there is no such method.
    fn has_settled(&self, server: &ServerHandle, num: ConfigNum) -> Option<bool>;
    /// Calls `ShardKvServer::describe`, or returns `None` if there is no such method.
    fn describe(&self, server: &ServerHandle) -> Option<String>;
    /// Returns a service that answers the queries of the controller's clerks from `lookup`, or
    /// `None` if the controller's protocol is unknown.
    fn query_service(&self, _lookup: ConfigurationLookup) -> Option<Service> {
        None
    }
}

/// A function that returns the configuration with a given number.
pub type ConfigurationLookup = Box<dyn Fn(ConfigNum) -> Configuration + Send + Sync>;

/// A function that turns the name of a server into an endpoint that leads to that server.
pub type MakeEnd = Arc<dyn Fn(&str) -> End + Send + Sync>;

/// The arguments of the course's `StartServer`.
pub struct Place {
    /// The endpoints to the servers of the same group, in their order.
    pub peers: Vec<End>,
    /// The position of this server in `peers`.
    pub me: ServerId,
    /// The server's storage.
    pub persister: Persister,
    /// The course's `maxraftstate`.
    pub raft_state_bytes_max: Option<usize>,
    /// The ID of the server's group.
    pub gid: Gid,
    /// The endpoints to the servers of the controller.
    pub controller: Vec<End>,
    /// Creates the endpoints to the servers of other groups.
    pub make_end: MakeEnd,
}

/// A clerk of the solution.
pub trait Clerk: Send + Sync {
    /// Calls `Clerk::get`.
    fn get<'a>(&'a mut self, key: &'a str) -> OpaqueCall<'a, String>;
    /// Calls `Clerk::put`.
    fn put<'a>(&'a mut self, key: &'a str, value: &'a str) -> OpaqueCall<'a, ()>;
    /// Calls `Clerk::append`.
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

/// Returns the shard of a key, according to the registered solution.
pub(crate) fn key2shard(key: &str) -> usize {
    adapter().key2shard(key)
}
