//! In Lab 4, periodically fills one shard with 100 MB and moves it over a slow network, while the
//! other faults continue.

use std::{
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use kvraft::kv::Command;
use shardctrler::Clerk;
use shardkv::{
    key2shard,
    real_server::{AnyClerk, stored_key},
};
use tokio::sync::Mutex;
use torture::proxies::Proxies;

use crate::clients::Recorder;

/// The pause before each move.
const PAUSE: Duration = Duration::from_secs(90);
/// The polling interval while this task waits.
const STEP: Duration = Duration::from_millis(100);
/// The number of keys, with ten megabytes each. Using more keys with smaller values would cause
/// more snapshots.
const KEYS: usize = 10;
const VALUE_BYTES: usize = 10 << 20;
/// The bandwidth of the slow network, which is 100 Mbit/s.
const BYTES_PER_SECOND: u64 = 12_500_000;

/// A client that writes large values, moves their shard, and checks that they have arrived.
pub(crate) struct LargeShardMover {
    pub(crate) clerk: AnyClerk,
    pub(crate) controller: Clerk,
    /// The network proxies of each group.
    pub(crate) proxies: Vec<Arc<Proxies>>,
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) since: Instant,
    /// The lock that a task holds while it changes the configuration.
    pub(crate) config_lock: Arc<Mutex<()>>,
}

impl LargeShardMover {
    /// Runs until the test is over.
    pub(crate) async fn run(mut self) -> anyhow::Result<()> {
        for round in 0.. {
            let start = Instant::now();
            while start.elapsed() < PAUSE {
                if self.is_over() {
                    return Ok(());
                }
                tokio::time::sleep(STEP).await;
            }
            let config_lock = self.config_lock.clone();
            let _guard = config_lock.lock().await;
            if self.is_over() {
                return Ok(());
            }
            self.put(|key| value(round, key)).await;
            self.recorder.log(self.since, "a shard with 100 MB moves over a slow network");
            self.proxies.iter().for_each(|proxies| proxies.limit(BYTES_PER_SECOND));
            self.move_away().await?;
            for key in 0..KEYS {
                let found = self.ask(Command::Get { key: name(key) }).await;
                let length = found.len();
                anyhow::ensure!(
                    found == value(round, key),
                    "{} is lost or damaged: it has {length} bytes",
                    name(key)
                );
            }
            self.recorder.log(self.since, "all 100 MB have arrived");
            self.proxies.iter().for_each(|proxies| proxies.limit(0));
            self.put(|_| String::new()).await;
        }
        Ok(())
    }

    fn is_over(&self) -> bool {
        self.recorder.is_over.load(Ordering::Relaxed)
    }

    /// Sets each of the large shard's keys to `value(key)`.
    async fn put(&mut self, value: impl Fn(usize) -> String) {
        for key in 0..KEYS {
            self.ask(Command::Put { key: name(key), value: value(key) }).await;
        }
    }

    /// Executes a command, counts it as an answered call, and returns its output.
    async fn ask(&mut self, command: Command) -> String {
        let answer = self.clerk.submit(command).await;
        self.recorder.count_answer();
        answer
    }

    /// Moves the large shard to another group. If no other group has joined, waits until one has.
    async fn move_away(&mut self) -> anyhow::Result<()> {
        let shard = key2shard(&stored_key(&name(0), kvraft::real_server::slot(&name(0))));
        while !self.is_over() {
            let config = self.controller.newest().await;
            if let Some(gid) = config.groups.keys().find(|gid| **gid != config.shards[shard]) {
                // The move fails if that group has left in the meantime, which is harmless.
                self.controller.move_shard(shard, *gid).await.ok();
                break;
            }
            tokio::time::sleep(STEP).await;
        }
        Ok(())
    }
}

/// Returns the name of a key. The hash tag puts all these keys into one shard.
fn name(key: usize) -> String {
    format!("{{large}}{key}")
}

/// Returns a value of about `VALUE_BYTES` bytes that is unique to this key and this repetition of
/// the move.
fn value(round: usize, key: usize) -> String {
    let text = format!("{round}.{key} ");
    text.repeat(VALUE_BYTES / text.len())
}
