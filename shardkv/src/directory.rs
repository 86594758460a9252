//! Maps server names to RPC endpoints.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
};

use kvraft::clerk::Group;
use labrpc::End;

use crate::rpc::{ServerEnd, ShardKvServiceClient};

/// Creates an endpoint for the server with the given name. The course calls this `make_end`.
pub type MakeEnd = Arc<dyn Fn(&str) -> End + Send + Sync>;

/// An RPC client for one server.
pub type ServerRpcClient = ShardKvServiceClient<ServerEnd>;

/// A cache of endpoints, so that all calls and configurations share one endpoint per server.
pub(crate) struct EndpointCache {
    make_end: MakeEnd,
    ends: Mutex<HashMap<String, ServerRpcClient>>,
}

impl EndpointCache {
    pub(crate) fn new(make_end: MakeEnd) -> Self {
        EndpointCache { make_end, ends: Mutex::default() }
    }

    /// Returns a [`Group`] for sending requests to the servers with these names.
    pub(crate) fn group(&self, servers: &[String]) -> Group<ServerRpcClient> {
        let mut ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
        let mut end = |name: &String| {
            let make = || ServerRpcClient::from((self.make_end)(name).client());
            ends.entry(name.clone()).or_insert_with(make).clone()
        };
        Group::new(servers.iter().map(&mut end).collect())
    }
}
