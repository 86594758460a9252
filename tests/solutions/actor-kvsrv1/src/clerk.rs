//! The client of the key/value server.

use std::time::Duration;

use labrpc::End;
use tarpc::context;
use tokio::time::sleep;

use crate::{Error, KvClerk, Version, server::Stub};

const PAUSE: Duration = Duration::from_millis(50);

/// A client. It makes one call at a time, and retries until it gets a reply.
pub struct Clerk {
    stub: Stub,
}

impl Clerk {
    /// Returns a client of the server at this endpoint.
    pub fn new(server: End) -> Clerk {
        Clerk { stub: Stub::from(server.client()) }
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        loop {
            match self.stub.get(context::current(), key.into()).await {
                Ok(answer) => return answer,
                Err(_) => sleep(PAUSE).await,
            }
        }
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let mut resent = false;
        loop {
            match self.stub.put(context::current(), key.into(), value.into(), version).await {
                Ok(Err(Error::Version)) if resent => return Err(Error::Maybe),
                Ok(answer) => return answer,
                Err(_) => sleep(PAUSE).await,
            }
            resent = true;
        }
    }
}
