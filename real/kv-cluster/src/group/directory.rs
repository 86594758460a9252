//! Finds the endpoint of a server by its address.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
};

use labrpc::End;
use labrpc_tcp::Party;
use shardkv::MakeEnd;

/// A cache of TCP endpoints, with one endpoint per address.
#[derive(Clone)]
pub struct Directory {
    connect: MakeEnd,
    ends: Arc<Mutex<HashMap<String, End>>>,
}

impl Directory {
    /// Creates an empty cache, whose endpoints connect as `party`.
    pub fn new(party: Party) -> Self {
        Directory::with(Arc::new(move |address| party.end(address)))
    }

    /// Creates an empty cache of the endpoints that `connect` creates.
    pub fn with(connect: MakeEnd) -> Self {
        Directory { connect, ends: Arc::default() }
    }

    /// Returns the endpoint for `address`. In a real cluster, configurations name servers by their
    /// addresses.
    pub fn end(&self, address: &str) -> End {
        let mut ends = self.ends.lock().unwrap_or_else(PoisonError::into_inner);
        ends.entry(address.to_owned()).or_insert_with(|| (self.connect)(address)).clone()
    }

    /// Returns the lab's `make_end` function, backed by this cache.
    pub fn make_end(&self) -> MakeEnd {
        let directory = self.clone();
        Arc::new(move |address| directory.end(address))
    }
}
