//! The client of the sharded service.

use std::{collections::HashMap, time::Duration};

use kvraft1::{Op, Outcome};
use kvsrv1::{Error, KvClerk, Version};

use crate::{
    MakeEnd, ShardCtrler,
    link::Link,
    server::{Answer, Command},
    shardcfg::{Gid, ShardConfig, key_to_shard},
};

/// A client. It makes one call at a time, and retries until the owner of the key executes it.
pub struct Clerk {
    make_end: MakeEnd,
    controller: ShardCtrler,
    config: ShardConfig,
    links: HashMap<Gid, Link>,
}

impl Clerk {
    /// Returns a client that asks `controller` for the configuration.
    pub fn new(make_end: MakeEnd, controller: ShardCtrler) -> Clerk {
        Clerk { make_end, controller, config: ShardConfig::default(), links: HashMap::new() }
    }

    /// Returns the server of a group that this client tries first, if it has called that group.
    pub fn leader(&self, gid: Gid) -> Option<usize> {
        Some(self.links.get(&gid)?.leader)
    }

    async fn call(&mut self, op: Op) -> Result<Outcome, Error> {
        let shard = key_to_shard(op.key());
        let command = Command::Client(op);
        let mut may_have_executed = false;
        loop {
            let gid = self.config.shards[shard];
            if let Some(names) = self.config.groups.get(&gid) {
                let link =
                    self.links.entry(gid).or_insert_with(|| Link::new(&self.make_end, names));
                match link.round(&command, &mut may_have_executed).await {
                    Some(Answer::Client(Err(Error::Version))) if may_have_executed => {
                        return Err(Error::Maybe);
                    }
                    Some(Answer::Client(result)) => return result,
                    _ => tokio::time::sleep(Duration::from_millis(20)).await,
                }
            }
            self.config = self.controller.query().await;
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
