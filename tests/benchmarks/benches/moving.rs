//! Moves five of ten shards, which together hold 100,000 keys, while clients write to every shard.
//! Prints the time from the configuration change until the last shard is served, and the longest
//! wait of any client.
//!
//! It runs twice. A network without latency shows the CPU cost. A network with 0 to 6 ms per hop
//! shows the number of round trips; one operation has four hops (request, entry, acknowledgement,
//! reply).

mod cluster;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::{Duration, Instant},
};

use cluster::Cluster;
use labrpc::Latency;
use shardkv::key2shard;
use tokio::task::JoinHandle;

const KEY_COUNT: usize = 100_000;
/// How many times the benchmark measures a move of shards.
const MEASUREMENT_ROUNDS: u32 = 5;

/// Enough time for a client that was sent to the wrong group to wait its 100 ms and retry.
const RETRY_TIME: Duration = Duration::from_millis(300);

/// The duration of the slowest operation on each shard since the last reset, in microseconds.
#[derive(Default)]
struct LongestLatencyPerShard([AtomicU64; 10]);

impl LongestLatencyPerShard {
    fn record(&self, shard: usize, took: Duration) {
        self.0[shard].fetch_max(took.as_micros() as u64, Ordering::Relaxed);
    }

    fn reset(&self) {
        self.0.iter().for_each(|longest| longest.store(0, Ordering::Relaxed));
    }

    /// Returns the duration of the slowest operation on the shards that `of` selects.
    fn longest_latency(&self, of: impl Fn(usize) -> bool) -> Duration {
        let longest = (0..10)
            .filter(|&shard| of(shard))
            .map(|shard| self.0[shard].load(Ordering::Relaxed))
            .max();
        Duration::from_micros(longest.unwrap_or(0))
    }
}

async fn put_initial_keys(cluster: &Cluster) {
    const CLERK_COUNT: usize = 100;
    let tasks = (0..CLERK_COUNT).map(|first| {
        let mut clerk = cluster.clerk();
        tokio::spawn(async move {
            for key in (first..KEY_COUNT).step_by(CLERK_COUNT) {
                clerk.put(&format!("{} of {key}", key % 10), "sixteen bytes ok").await;
            }
        })
    });
    for task in tasks.collect::<Vec<_>>() {
        task.await.expect("the clerk does not panic");
    }
}

/// Starts one client per shard, which writes until `stop` is set.
fn start_writers(
    cluster: &Cluster,
    pauses: &Arc<LongestLatencyPerShard>,
    stop: &Arc<AtomicBool>,
) -> Vec<JoinHandle<()>> {
    let client = |digit: usize| {
        let (mut clerk, pauses, stop) = (cluster.clerk(), pauses.clone(), stop.clone());
        tokio::spawn(async move {
            let key = digit.to_string();
            while !stop.load(Ordering::Relaxed) {
                let start = Instant::now();
                clerk.put(&key, "sixteen bytes ok").await;
                pauses.record(key2shard(&key), start.elapsed());
            }
        })
    };
    (0..10).map(client).collect()
}

async fn measure_shard_moves(latency: Latency) {
    let cluster = Cluster::start(2, latency);
    let alone = cluster.join(1).await;
    cluster.wait_until_served(&alone).await;
    put_initial_keys(&cluster).await;
    let (pauses, stop) =
        (Arc::new(LongestLatencyPerShard::default()), Arc::new(AtomicBool::new(false)));
    let clients = start_writers(&cluster, &pauses, &stop);
    tokio::time::sleep(Duration::from_secs(1)).await;
    for _ in 0..MEASUREMENT_ROUNDS {
        tokio::time::sleep(RETRY_TIME).await;
        pauses.reset();
        tokio::time::sleep(Duration::from_secs(1)).await;
        let before = pauses.longest_latency(|_| true);
        pauses.reset();
        let start = Instant::now();
        let shared = cluster.join(2).await;
        cluster.wait_until_served(&shared).await;
        let took = start.elapsed();
        tokio::time::sleep(RETRY_TIME).await;
        let moving = pauses.longest_latency(|shard| shared.shards[shard] == 2);
        let others = pauses.longest_latency(|shard| shared.shards[shard] == 1);
        println!(
            "{latency:?}: moved in {took:.1?}; longest wait of a client: {before:.1?} before the \
             move, {others:.1?} on an unaffected shard during the move, {moving:.1?} on a moving \
             shard"
        );
        let alone = cluster.leave(2).await;
        cluster.wait_until_served(&alone).await;
    }
    stop.store(true, Ordering::Relaxed);
    for client in clients {
        client.await.expect("the client does not panic");
    }
    cluster.stop();
}

fn main() {
    // `cargo test` runs benchmarks with `--test`, and needs no measurement.
    if std::env::args().any(|arg| arg == "--test") {
        return;
    }
    let runtime =
        tokio::runtime::Builder::new_multi_thread().enable_time().build().expect("a runtime");
    runtime.block_on(async {
        measure_shard_moves(Latency::None).await;
        measure_shard_moves(Latency::Slow).await;
    });
}
