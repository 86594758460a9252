//! Measures puts per second through the whole stack, in real time on one thread: the clerk, labrpc
//! with encoding on every hop, Raft with three servers, the session table and the state machine.
//! Each clerk has one put in flight at a time.
//!
//! More clerks mean larger batches, which helps only up to a point. All concurrent calls pass
//! through each layer of the stack together, and the state of 1,024 calls no longer fits into the
//! CPU cache, so following pointers costs about twice as much. The bytes of memory per call
//! therefore matter more than the number of instructions. Use
//! `real/openraft-bench/examples/counted.rs` to count them.

mod group;

use std::time::{Duration, Instant};

use criterion::{
    BenchmarkGroup, BenchmarkId, Criterion, Throughput, criterion_group, criterion_main,
    measurement::WallTime,
};
use kvraft::{clerk::Identity, kv::Command};
use tokio::runtime::Runtime;

/// A group of servers, and the runtime that runs it.
struct GroupWithRuntime {
    runtime: Runtime,
    group: group::Group,
}

impl GroupWithRuntime {
    fn new(clerks: usize) -> GroupWithRuntime {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
        let group = runtime.block_on(group::Group::start(clerks));
        GroupWithRuntime { runtime, group }
    }

    /// Creates a group that already stores this many keys.
    fn with_stored_keys(clerks: u64, keys: u64) -> GroupWithRuntime {
        let mut filled = GroupWithRuntime::new(clerks as usize);
        let own_keys = |clerk| move |put| format!("key-{clerk}-{put}");
        filled.runtime.block_on(filled.group.put_with_keys(keys / clerks, own_keys));
        filled
    }

    /// Creates a group whose session table already holds this many clients.
    fn with_client_sessions(clerks: u64, clients: u64) -> GroupWithRuntime {
        let GroupWithRuntime { runtime, group } = GroupWithRuntime::new(clerks as usize);
        let leader =
            group.servers.iter().find(|server| server.raft().get_state().1).expect("a leader");
        runtime.block_on(async {
            for _ in 0..clients / clerks {
                let put = || {
                    leader.rsm().submit(
                        Identity::new()
                            .request(Command::Put { key: "k".into(), value: "v".into() }),
                    )
                };
                for done in futures::future::join_all((0..clerks).map(|_| put())).await {
                    done.expect("the leader does not change");
                }
            }
        });
        GroupWithRuntime { runtime, group }
    }

    /// Makes every clerk put its own key `count` times, and returns the elapsed time.
    fn time_puts(&mut self, count: u64) -> Duration {
        let start = Instant::now();
        self.runtime.block_on(self.group.put_from_every_clerk(count));
        start.elapsed()
    }
}

/// Measures puts per second with different numbers of clerks.
fn bench_puts_by_clerk_count(c: &mut Criterion) {
    let mut bench = c.benchmark_group("puts/clerks");
    bench.throughput(Throughput::Elements(1)).sample_size(10);
    for clerks in [1, 64, 256, 1024] {
        let mut group = GroupWithRuntime::new(clerks);
        bench.bench_function(BenchmarkId::from_parameter(clerks), |b| {
            // Round `count` up to a multiple of the number of clerks, and scale the measured time
            // down accordingly.
            b.iter_custom(|count| {
                let rounds = count.div_ceil(clerks as u64);
                group.time_puts(rounds).mul_f64(count as f64 / (rounds * clerks as u64) as f64)
            });
        });
    }
}

/// The number of clerks in the benchmarks that vary the size of the state.
const CLERK_COUNT: u64 = 64;

/// Measures puts on the group that `fill` creates with `size` keys or sessions. The group is filled
/// lazily, so that filling it costs no time and does not appear in the profile when this benchmark
/// is skipped.
fn bench_puts_on_filled_group(
    bench: &mut BenchmarkGroup<'_, WallTime>,
    size: u64,
    fill: fn(u64, u64) -> GroupWithRuntime,
) {
    let mut filled = None;
    bench.bench_function(BenchmarkId::from_parameter(size), |b| {
        let group = filled.get_or_insert_with(|| fill(CLERK_COUNT, size));
        b.iter_custom(|count| {
            let rounds = count.div_ceil(CLERK_COUNT);
            group.time_puts(rounds).mul_f64(count as f64 / (rounds * CLERK_COUNT) as f64)
        });
    });
}

/// Checks that the cost of a put does not depend on the number of keys, log entries or sessions. No
/// snapshots are taken, so the log has one entry per key.
fn bench_puts_by_state_size(c: &mut Criterion) {
    let mut bench = c.benchmark_group("puts/keys and log entries before");
    bench.throughput(Throughput::Elements(1)).sample_size(10);
    for keys in [1_000, 10_000, 100_000, 1_000_000] {
        bench_puts_on_filled_group(&mut bench, keys, GroupWithRuntime::with_stored_keys);
    }
    bench.finish();
    let mut bench = c.benchmark_group("puts/clients before");
    bench.throughput(Throughput::Elements(1)).sample_size(10);
    for clients in [1_000, 100_000] {
        bench_puts_on_filled_group(&mut bench, clients, GroupWithRuntime::with_client_sessions);
    }
}

criterion_group!(benches, bench_puts_by_clerk_count, bench_puts_by_state_size);
criterion_main!(benches);
