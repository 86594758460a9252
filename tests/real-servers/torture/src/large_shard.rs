//! Lab 4: now and then one shard has a hundred megabytes, and has to move over a slow network while everything else goes wrong.

use std::{
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use kvraft::kv::Command;
use shardctrler::Clerk;
use shardkv::{
    key2shard,
    real_server::{AnyClerk, kept_key},
};
use tokio::sync::Mutex;
use torture::cables::Cables;

use crate::clients::Seen;

/// The time before each of these moves.
const PAUSE: Duration = Duration::from_secs(90);
const STEP: Duration = Duration::from_millis(100);
/// So many keys have ten megabytes each. With more and smaller ones, servers would take more snapshots of them all.
const KEYS: usize = 10;
const VALUE_BYTES: usize = 10 << 20;
/// A hundred megabits.
const BYTES_PER_SECOND: u64 = 12_500_000;

/// One who puts large values, and expects them to be there wherever their shard has gone.
pub(crate) struct Mover {
    pub(crate) clerk: AnyClerk,
    pub(crate) controller: Clerk,
    /// Those of all groups.
    pub(crate) cables: Vec<Arc<Cables>>,
    pub(crate) seen: Arc<Seen>,
    pub(crate) since: Instant,
    /// Held by the task that changes the configuration.
    pub(crate) turn: Arc<Mutex<()>>,
}

impl Mover {
    /// Until all is over.
    pub(crate) async fn go_on(mut self) -> anyhow::Result<()> {
        for round in 0.. {
            let start = Instant::now();
            while start.elapsed() < PAUSE {
                if self.is_over() {
                    return Ok(());
                }
                tokio::time::sleep(STEP).await;
            }
            let turn = self.turn.clone();
            let _alone = turn.lock().await;
            if self.is_over() {
                return Ok(());
            }
            self.put(|key| value(round, key)).await;
            self.seen.tell(self.since, "a shard with 100 MB moves over a slow network");
            self.cables.iter().for_each(|cables| cables.limit(BYTES_PER_SECOND));
            self.move_away().await?;
            for key in 0..KEYS {
                let found = self.ask(Command::Get { key: name(key) }).await;
                let length = found.len();
                anyhow::ensure!(
                    found == value(round, key),
                    "{} is lost: {length} bytes are there",
                    name(key)
                );
            }
            self.seen.tell(self.since, "the 100 MB are all there");
            self.cables.iter().for_each(|cables| cables.limit(0));
            self.put(|_| String::new()).await;
        }
        Ok(())
    }

    fn is_over(&self) -> bool {
        self.seen.is_over.load(Ordering::Relaxed)
    }

    async fn put(&mut self, value: impl Fn(usize) -> String) {
        for key in 0..KEYS {
            self.ask(Command::Put { key: name(key), value: value(key) }).await;
        }
    }

    async fn ask(&mut self, command: Command) -> String {
        let answer = self.clerk.submit(command).await;
        self.seen.is_answered();
        answer
    }

    /// Gives the shard to a group that does not have it, as soon as there is one.
    async fn move_away(&mut self) -> anyhow::Result<()> {
        let shard = key2shard(&kept_key(&name(0), kvraft::real_server::slot(&name(0))));
        while !self.is_over() {
            let config = self.controller.newest().await;
            if let Some(gid) = config.groups.keys().find(|gid| **gid != config.shards[shard]) {
                // Groups come and go: it may have left since.
                self.controller.move_shard(shard, *gid).await.ok();
                break;
            }
            tokio::time::sleep(STEP).await;
        }
        Ok(())
    }
}

/// All of them belong to one shard.
fn name(key: usize) -> String {
    format!("{{large}}{key}")
}

fn value(round: usize, key: usize) -> String {
    let text = format!("{round}.{key} ");
    text.repeat(VALUE_BYTES / text.len())
}
