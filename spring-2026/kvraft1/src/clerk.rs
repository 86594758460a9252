//! The client of the replicated key/value service.

use kvsrv1::{Error, KvClerk, Version, result_of_retried_put};
use labrpc::End;
use tokio::time::sleep;

use crate::{
    group::{GroupClerk, RETRY_PAUSE, Request},
    server::{Command, Database, Output},
};

/// A client of a group of [`KvServer`](crate::KvServer)s.
pub struct Clerk {
    group: GroupClerk<Database>,
}

impl Clerk {
    /// Creates a client. `servers[i]` is the endpoint for server `i`.
    pub fn new(servers: &[End]) -> Clerk {
        Clerk { group: GroupClerk::new(servers) }
    }

    /// Returns the index of the server that last answered as the leader.
    pub fn leader(&self) -> usize {
        self.group.leader()
    }

    /// Retries a request until a server has executed it.
    async fn submit(&mut self, request: &mut Request<Command>) -> Output {
        loop {
            if let Some(output) = self.group.try_submit(request).await {
                return output;
            }
            sleep(RETRY_PAUSE).await;
        }
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        match self.submit(&mut Request::new(Command::Get { key: key.into() })).await {
            Output::Get(result) => result,
            Output::Put(_) => unreachable!("a Get has received the output of a Put"),
        }
    }

    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let mut request =
            Request::new(Command::Put { key: key.into(), value: value.into(), version });
        match self.submit(&mut request).await {
            Output::Put(result) if request.has_unanswered_attempt() => {
                result_of_retried_put(result)
            }
            Output::Put(result) => result,
            Output::Get(_) => unreachable!("a Put has received the output of a Get"),
        }
    }
}
