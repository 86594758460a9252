//! The client of the replicated key/value service.

use std::time::Duration;

use kvsrv1::{Error, KvClerk, Version};
use labrpc::End;
use tarpc::context;
use tokio::time::{sleep, timeout};

use crate::server::{Op, Outcome, Stub};

/// A client. It makes one call at a time, and tries the servers in turn until one executes it.
pub struct Clerk {
    stubs: Vec<Stub>,
    leader: usize,
}

impl Clerk {
    /// Returns a client of these servers.
    pub fn new(servers: &[End]) -> Clerk {
        Clerk { stubs: servers.iter().map(|end| Stub::from(end.client())).collect(), leader: 0 }
    }

    /// Returns the server that this client tries first.
    pub fn leader(&self) -> usize {
        self.leader
    }

    async fn call(&mut self, op: Op) -> Result<Outcome, Error> {
        let mut may_have_executed = false;
        loop {
            for _ in 0..self.stubs.len() {
                let call = self.stubs[self.leader].execute(context::current(), op.clone());
                match timeout(Duration::from_millis(500), call).await {
                    Ok(Ok(Ok(Err(Error::Version)))) if may_have_executed => {
                        return Err(Error::Maybe);
                    }
                    Ok(Ok(Ok(result))) => return result,
                    _ => may_have_executed = true,
                }
                self.leader = (self.leader + 1) % self.stubs.len();
            }
            sleep(Duration::from_millis(50)).await;
        }
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        match self.call(Op::Read { key: key.into() }).await? {
            Outcome::Found(value, version) => Ok((value, version)),
            Outcome::Written => unreachable!("a read was answered as a write"),
        }
    }

    async fn put(&mut self, key: &str, value: &str, expected: Version) -> Result<(), Error> {
        self.call(Op::Write { key: key.into(), value: value.into(), expected }).await.map(drop)
    }
}
