//! The controller, which changes the configuration and moves shards accordingly.

use futures::future::try_join_all;
use kvsrv1::{KvClerk, Version};
use serde::{Deserialize, Serialize};

use crate::{
    MakeEnd,
    link::Link,
    server::{Answer, Command, Step},
    shardcfg::{CONFIG_SERVER, SHARDS, ShardConfig},
};

const KEY: &str = "plan";

/// Everything that controllers share, under one key.
#[derive(Clone, Default, Serialize, Deserialize)]
struct Plan {
    live: ShardConfig,
    target: Option<ShardConfig>,
}

/// Another controller has finished the change.
struct Superseded;

/// A controller. It keeps all its state on the configuration server.
#[derive(Clone)]
pub struct ShardCtrler {
    make_end: MakeEnd,
}

impl ShardCtrler {
    /// Returns a controller that reaches servers through `make_end`.
    pub fn new(make_end: MakeEnd) -> ShardCtrler {
        ShardCtrler { make_end }
    }

    fn store(&self) -> kvsrv1::Clerk {
        kvsrv1::Clerk::new((self.make_end)(CONFIG_SERVER))
    }

    async fn load(&self) -> (Plan, Version) {
        match self.store().get(KEY).await {
            Ok((text, version)) => (serde_json::from_str(&text).expect("a plan"), version),
            Err(_) => Default::default(),
        }
    }

    async fn swap(&self, plan: &Plan, version: Version) -> Result<(), kvsrv1::Error> {
        self.store()
            .put(KEY, &serde_json::to_string(plan).expect("a plan can be encoded"), version)
            .await
    }

    /// Stores the first configuration.
    pub async fn init_config(&mut self, config: ShardConfig) {
        self.swap(&Plan { live: config, target: None }, 0).await.ok();
    }

    /// Returns the current configuration.
    pub async fn query(&mut self) -> ShardConfig {
        self.load().await.0.live
    }

    /// Proposes the next configuration, and completes whichever proposal has been stored.
    pub async fn change_config_to(&mut self, new: ShardConfig) {
        let (plan, version) = self.load().await;
        if plan.target.is_none() && new.num == plan.live.num + 1 {
            self.swap(&Plan { target: Some(new), ..plan }, version).await.ok();
        }
        self.init_controller().await;
    }

    /// Carries out the stored target, whoever proposed it.
    pub async fn init_controller(&mut self) {
        let (Plan { live, target: Some(target) }, version) = self.load().await else { return };
        let moves = (0..SHARDS)
            .filter(|&shard| live.shards[shard] != target.shards[shard])
            .map(|shard| self.move_shard(shard, &live, &target));
        if try_join_all(moves).await.is_ok() {
            self.swap(&Plan { live: target, target: None }, version).await.ok();
        }
    }

    async fn move_shard(
        &self,
        shard: usize,
        old: &ShardConfig,
        new: &ShardConfig,
    ) -> Result<(), Superseded> {
        let link =
            |config: &ShardConfig| Link::new(&self.make_end, &config.groups[&config.shards[shard]]);
        let (mut from, mut to) = (link(old), link(new));
        let command = |step| Command::Move { shard, epoch: new.num, step };
        if let Answer::Contents(store) =
            self.send_until_executed(&mut from, command(Step::Freeze), new).await?
        {
            self.send_until_executed(&mut to, command(Step::Install(store)), new).await?;
            self.send_until_executed(&mut from, command(Step::Delete), new).await?;
        }
        Ok(())
    }

    /// Sends a command until the group executes it, or until `target` has been published.
    async fn send_until_executed(
        &self,
        link: &mut Link,
        command: Command,
        target: &ShardConfig,
    ) -> Result<Answer, Superseded> {
        loop {
            if let Some(answer) = link.round(&command, &mut false).await {
                return Ok(answer);
            }
            if self.load().await.0.live.num >= target.num {
                return Err(Superseded);
            }
        }
    }
}
