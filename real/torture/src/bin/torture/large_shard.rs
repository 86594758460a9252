//! In Lab 4, periodically fills one shard with 100 MB and moves it over a slow network, while the
//! other faults continue.

use std::{
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use kv_cluster::{AnyClerk, Command, slot, stored_key};
use shardctrler::Clerk;
use shardkv::key2shard;
use tokio::sync::Mutex;
use torture::proxies::Proxies;

use crate::clients::HistoryRecorder;

/// The pause before each move.
const PAUSE_BEFORE_MOVE: Duration = Duration::from_secs(90);
/// The polling interval while this task waits.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// The number of keys, with ten megabytes each. Using more keys with smaller values would cause
/// more snapshots.
const KEY_COUNT: usize = 10;
const VALUE_BYTES: usize = 10 << 20;
/// The bandwidth of the slow network, which is 100 Mbit/s.
const BYTES_PER_SECOND: u64 = 12_500_000;

/// A client that writes large values, moves their shard, and checks that they have arrived.
pub(crate) struct LargeShardMover {
    pub(crate) clerk: AnyClerk,
    pub(crate) controller: Clerk,
    /// The network proxies of each group.
    pub(crate) proxies: Vec<Arc<Proxies>>,
    pub(crate) recorder: Arc<HistoryRecorder>,
    pub(crate) since: Instant,
    /// The lock that a task holds while it changes the configuration.
    pub(crate) config_lock: Arc<Mutex<()>>,
}

impl LargeShardMover {
    /// Runs until the test is over.
    pub(crate) async fn run(mut self) -> anyhow::Result<()> {
        for round in 0.. {
            let start = Instant::now();
            while start.elapsed() < PAUSE_BEFORE_MOVE {
                if self.is_run_over() {
                    return Ok(());
                }
                tokio::time::sleep(POLL_INTERVAL).await;
            }
            let config_lock = self.config_lock.clone();
            let _guard = config_lock.lock().await;
            if self.is_run_over() {
                return Ok(());
            }
            self.put_all_keys(|key| unique_large_value(round, key)).await;
            self.recorder.print_event(self.since, "a shard with 100 MB moves over a slow network");
            self.proxies.iter().for_each(|proxies| proxies.limit_bandwidth(BYTES_PER_SECOND));
            self.move_shard_to_other_group().await?;
            for key in 0..KEY_COUNT {
                let found = self.execute(Command::Get { key: key_name(key) }).await;
                let length = found.len();
                anyhow::ensure!(
                    found == unique_large_value(round, key),
                    "after the shard moved, key {} has a wrong value, which is {length} bytes long",
                    key_name(key)
                );
            }
            self.recorder.print_event(self.since, "all 100 MB have arrived");
            self.proxies.iter().for_each(|proxies| proxies.limit_bandwidth(0));
            self.put_all_keys(|_| String::new()).await;
        }
        Ok(())
    }

    fn is_run_over(&self) -> bool {
        self.recorder.is_over.load(Ordering::Relaxed)
    }

    /// Sets each of the large shard's keys to `value(key)`.
    async fn put_all_keys(&mut self, value: impl Fn(usize) -> String) {
        for key in 0..KEY_COUNT {
            self.execute(Command::Put { key: key_name(key), value: value(key) }).await;
        }
    }

    /// Executes a command, counts it as an answered call, and returns its output.
    async fn execute(&mut self, command: Command) -> String {
        let answer = self.clerk.submit(command).await;
        self.recorder.increment_answer_count();
        answer
    }

    /// Moves the large shard to another group. If no other group has joined, waits until one has.
    async fn move_shard_to_other_group(&mut self) -> anyhow::Result<()> {
        let shard = key2shard(&stored_key(&key_name(0), slot(&key_name(0))));
        while !self.is_run_over() {
            let config = self.controller.newest().await;
            if let Some(gid) = config.groups.keys().find(|gid| **gid != config.shards[shard]) {
                // The move fails if that group has left in the meantime, which is harmless.
                self.controller.move_shard(shard, *gid).await.ok();
                break;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }
}

/// Returns the name of a key. The hash tag puts all these keys into one shard.
fn key_name(key: usize) -> String {
    format!("{{large}}{key}")
}

/// Returns a value of about `VALUE_BYTES` bytes that is unique to this key and this repetition of
/// the move.
fn unique_large_value(round: usize, key: usize) -> String {
    let text = format!("{round}.{key} ");
    text.repeat(VALUE_BYTES / text.len())
}
