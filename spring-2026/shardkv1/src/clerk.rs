//! The client of the sharded service.

use std::time::Duration;

use kvraft1::group::{RETRY_PAUSE, Request};
use kvsrv1::{Error, KvClerk, Version, result_of_retried_put};
use tokio::time::{sleep, timeout};

use crate::{
    ShardCtrler,
    groups::{GroupClerks, MakeEnd, has_owner},
    server::{Command, Output},
    shardcfg::{Gid, ShardConfig, key_to_shard},
};

/// How long a call waits for the configuration before it tries the shard's last known owner.
const EARLY_QUERY_TIMEOUT: Duration = Duration::from_secs(4);

/// A client that sends each request to the group that serves the key's shard.
pub struct Clerk {
    controller: ShardCtrler,
    /// The latest configuration that this clerk has seen. It does no harm if it is outdated,
    /// because a group refuses requests for shards that it does not serve.
    config: ShardConfig,
    groups: GroupClerks,
    /// Whether the next call begins with a query for the configuration.
    queries_first: bool,
}

impl Clerk {
    /// Creates a client that reaches the groups through `make_end`, and asks `controller` for the
    /// configuration.
    pub fn new(make_end: MakeEnd, controller: ShardCtrler) -> Clerk {
        let (config, groups) = (ShardConfig::default(), GroupClerks::new(make_end));
        Clerk { controller, config, groups, queries_first: false }
    }

    /// Returns the index of the server that last answered as a group's leader, or `None` if this
    /// clerk has not contacted the group.
    pub fn leader(&self, gid: Gid) -> Option<usize> {
        self.groups.leader(gid)
    }

    /// Executes a request, and returns its output.
    async fn submit(&mut self, key: &str, request: &mut Request<Command>) -> Output {
        // Calls with a short deadline may all be dropped while they wait for a group that has left.
        // So while calls are dropped, every second one queries the configuration first.
        let queries_first = self.queries_first;
        self.queries_first = !queries_first;
        if queries_first
            && let Ok(config) = timeout(EARLY_QUERY_TIMEOUT, self.controller.query()).await
        {
            self.config = config;
        }
        let output = self.send_until_answered(key, request).await;
        self.queries_first = false;
        output
    }

    /// Retries a request until the group that serves the key has executed it.
    async fn send_until_answered(&mut self, key: &str, request: &mut Request<Command>) -> Output {
        loop {
            if let Some(group) = self.groups.clerk_for_shard(&self.config, key_to_shard(key)) {
                match group.try_submit(request).await {
                    // A group that does not answer may have left for good, so query the
                    // configuration again in that case too.
                    Some(Output::WrongGroup) | None => sleep(RETRY_PAUSE).await,
                    Some(output) => return output,
                }
            }
            self.config = self.controller.query().await;
            if !has_owner(&self.config, key_to_shard(key)) {
                sleep(RETRY_PAUSE).await;
            }
        }
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        match self.submit(key, &mut Request::new(Command::Get { key: key.into() })).await {
            Output::Get(result) => result,
            _ => unreachable!("a Get has received the output of another command"),
        }
    }

    /// Writes a key if it has this version. An unanswered attempt at the shard's previous group can
    /// also lead to `Maybe`, because the effect of that attempt has moved with the shard.
    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let mut request =
            Request::new(Command::Put { key: key.into(), value: value.into(), version });
        match self.submit(key, &mut request).await {
            Output::Put(result) if request.has_unanswered_attempt() => {
                result_of_retried_put(result)
            }
            Output::Put(result) => result,
            _ => unreachable!("a Put has received the output of another command"),
        }
    }
}
