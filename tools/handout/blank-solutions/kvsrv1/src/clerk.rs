//! The client of the key/value server.

use labrpc::End;

use crate::{Error, KvClerk, Version};

/// A client. It makes one call at a time, and retries until it gets a reply.
pub struct Clerk {
    // Your fields here.
}

impl Clerk {
    /// Creates a client of the server that this endpoint leads to. See
    /// [`Stub`](crate::server::Stub) for how to call it.
    pub fn new(server: End) -> Clerk {
        let _ = server;
        Clerk {}
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        let _ = key;
        todo!("Clerk::get")
    }

    /// If the server answers a retry with `Error::Version`, this must return `Error::Maybe`.
    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let _ = (key, value, version);
        todo!("Clerk::put")
    }
}
