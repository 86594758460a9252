//! The client of the replicated key/value service (4B).

use kvsrv1::{Error, KvClerk, Version};
use labrpc::End;

/// A client. It makes one call at a time, and tries the servers until one answers as the leader.
pub struct Clerk {
    // Your fields here.
}

impl Clerk {
    /// Creates a client. `servers[i]` leads to server `i`. See [`Stub`](crate::server::Stub) for
    /// how to call it.
    pub fn new(servers: &[End]) -> Clerk {
        let _ = servers;
        Clerk {}
    }

    /// Returns the index of the server that last answered as the leader. A test relies on this.
    pub fn leader(&self) -> usize {
        todo!("Clerk::leader")
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        let _ = key;
        todo!("Clerk::get")
    }

    /// May return `Error::Version` only if the Put has certainly not taken effect. If that is
    /// unknown, a rejected Put returns `Error::Maybe`.
    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let _ = (key, value, version);
        todo!("Clerk::put")
    }
}
