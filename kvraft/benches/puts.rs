//! Puts per second through the whole stack, in one process on one thread, in real time: clerk, labrpc with encoding
//! on every hop, Raft of three servers, sessions, apply, and the way back. Every clerk has one put on its way at a
//! time.
//!
//! More clerks share more of the work per batch, but only up to a point. All calls are in the same stage of their way
//! at the same time, so each stage walks through the state of all of them, and with 1,024 that no longer fits into
//! the cache: what follows pointers costs about twice its share. So bytes per call count for more than instructions.
//! `tests/real-servers/openraft/examples/counted.rs` is the program to count them with.

mod group;

use std::time::{Duration, Instant};

use criterion::{
    BenchmarkGroup, BenchmarkId, Criterion, Throughput, criterion_group, criterion_main,
    measurement::WallTime,
};
use kvraft::{clerk::Identity, kv::Command};
use tokio::runtime::Runtime;

/// A group with the thread it lives on.
struct Group {
    runtime: Runtime,
    group: group::Group,
}

impl Group {
    fn new(clerks: usize) -> Group {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_time().build().expect("a runtime");
        let group = runtime.block_on(group::Group::start(clerks));
        Group { runtime, group }
    }

    /// A group that already has so many keys.
    fn filled(clerks: u64, keys: u64) -> Group {
        let mut filled = Group::new(clerks as usize);
        let own_keys = |clerk| move |put| format!("key-{clerk}-{put}");
        filled.runtime.block_on(filled.group.put_on(keys / clerks, own_keys));
        filled
    }

    /// A group that remembers so many other clients: each has put once.
    fn remembering(clerks: u64, clients: u64) -> Group {
        let Group { runtime, group } = Group::new(clerks as usize);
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
                    done.expect("the leader stays");
                }
            }
        });
        Group { runtime, group }
    }

    /// Every clerk puts `count` times on its own key; says how long it took.
    fn put(&mut self, count: u64) -> Duration {
        let start = Instant::now();
        self.runtime.block_on(self.group.put(count));
        start.elapsed()
    }
}

fn puts(c: &mut Criterion) {
    let mut bench = c.benchmark_group("puts/clerks");
    bench.throughput(Throughput::Elements(1)).sample_size(10);
    for clerks in [1, 64, 256, 1024] {
        let mut group = Group::new(clerks);
        bench.bench_function(BenchmarkId::from_parameter(clerks), |b| {
            // Rounded up to whole rounds of all clerks, and scaled back.
            b.iter_custom(|count| {
                let rounds = count.div_ceil(clerks as u64);
                group.put(rounds).mul_f64(count as f64 / (rounds * clerks as u64) as f64)
            });
        });
    }
}

/// How many clerks put while the size of things is measured.
const CLERKS: u64 = 64;

/// Measures puts of a group that is filled by the first measurement: a run that leaves this one out does not pay for
/// it, nor finds it in its profile.
fn puts_of(bench: &mut BenchmarkGroup<'_, WallTime>, size: u64, fill: fn(u64, u64) -> Group) {
    let mut filled = None;
    bench.bench_function(BenchmarkId::from_parameter(size), |b| {
        let group = filled.get_or_insert_with(|| fill(CLERKS, size));
        b.iter_custom(|count| {
            let rounds = count.div_ceil(CLERKS);
            group.put(rounds).mul_f64(count as f64 / (rounds * CLERKS) as f64)
        });
    });
}

/// Goal: a put costs the same however many keys there are, however long the log is, and however many clients have
/// been here. Method: fill the map with so many keys, one log entry each, and never snapshot; then, on a new group,
/// let as many clients put once.
fn size(c: &mut Criterion) {
    let mut bench = c.benchmark_group("puts/keys and log entries before");
    bench.throughput(Throughput::Elements(1)).sample_size(10);
    for keys in [1_000, 10_000, 100_000, 1_000_000] {
        puts_of(&mut bench, keys, Group::filled);
    }
    bench.finish();
    let mut bench = c.benchmark_group("puts/clients before");
    bench.throughput(Throughput::Elements(1)).sample_size(10);
    for clients in [1_000, 100_000] {
        puts_of(&mut bench, clients, Group::remembering);
    }
}

criterion_group!(benches, puts, size);
criterion_main!(benches);
