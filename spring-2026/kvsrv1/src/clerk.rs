//! The client, which retries each request until the server's reply arrives.

use std::time::Duration;

use labrpc::{ClientEnd, End};
use tarpc::context;
use tokio::time::sleep;

use crate::{
    Error, KvClerk, Version,
    server::{KvServiceClient, KvServiceRequest, KvServiceResponse},
};

/// How long to wait before sending a request again.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// A client of one [`KvServer`](crate::KvServer).
pub struct Clerk {
    server: KvServiceClient<ClientEnd<KvServiceRequest, KvServiceResponse>>,
}

impl Clerk {
    /// Creates a client that calls the server through the endpoint `server`.
    pub fn new(server: End) -> Clerk {
        Clerk { server: server.client().into() }
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        loop {
            if let Ok(result) = self.server.get(context::current(), key.into()).await {
                return result;
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let mut is_retry = false;
        loop {
            match self.server.put(context::current(), key.into(), value.into(), version).await {
                Ok(result) if is_retry => return result_of_retried_put(result),
                Ok(result) => return result,
                // Either the request or the reply was lost, and we cannot tell which.
                Err(_) => is_retry = true,
            }
            sleep(RETRY_PAUSE).await;
        }
    }
}

/// Converts a server's answer to a retried Put into the result for the application. A version
/// mismatch becomes `Maybe`, because an earlier attempt may have been executed, and may be the very
/// reason why the version no longer matches.
pub fn result_of_retried_put(answer: Result<(), Error>) -> Result<(), Error> {
    match answer {
        Err(Error::Version) => Err(Error::Maybe),
        other => other,
    }
}
