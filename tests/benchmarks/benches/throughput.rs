//! Measures puts per second with one, two and three groups and the same clients, in one process on
//! all cores. The groups share those cores, so more groups help only if one group cannot use them
//! all.

mod cluster;

use std::time::{Duration, Instant};

use cluster::Cluster;
use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use labrpc::Latency;
use shardkv::Clerk;
use tokio::runtime::Runtime;

const CLERK_COUNT: usize = 240;

/// Makes every clerk put its own key `count` times, and returns the elapsed time.
fn time_puts(runtime: &Runtime, clerks: &mut Vec<Clerk>, count: u64) -> Duration {
    let start = Instant::now();
    let tasks = clerks.drain(..).enumerate().map(|(number, mut clerk)| {
        runtime.spawn(async move {
            // The first character selects the shard, so the clerks are spread evenly.
            let key = format!("{} of {number}", number % 10);
            for _ in 0..count {
                clerk.put(&key, "sixteen bytes ok").await;
            }
            clerk
        })
    });
    let tasks: Vec<_> = tasks.collect();
    clerks.extend(
        tasks.into_iter().map(|task| runtime.block_on(task).expect("the clerk does not panic")),
    );
    start.elapsed()
}

fn benchmark_put_throughput(c: &mut Criterion) {
    let mut bench = c.benchmark_group("sharded puts/groups");
    bench.throughput(Throughput::Elements(1)).sample_size(10);
    for groups in 1..=3 {
        let runtime =
            tokio::runtime::Builder::new_multi_thread().enable_time().build().expect("a runtime");
        let (cluster, mut clerks) = runtime.block_on(async {
            let cluster = Cluster::start(groups, Latency::None);
            for gid in 1..=groups {
                let config = cluster.join(gid as u64).await;
                cluster.wait_until_served(&config).await;
            }
            let clerks = (0..CLERK_COUNT).map(|_| cluster.clerk()).collect();
            (cluster, clerks)
        });
        time_puts(&runtime, &mut clerks, 1);
        bench.bench_function(BenchmarkId::from_parameter(groups), |b| {
            b.iter_custom(|count| {
                let rounds = count.div_ceil(CLERK_COUNT as u64);
                time_puts(&runtime, &mut clerks, rounds)
                    .mul_f64(count as f64 / (rounds * CLERK_COUNT as u64) as f64)
            });
        });
        cluster.stop();
    }
}

criterion_group!(benches, benchmark_put_throughput);
criterion_main!(benches);
