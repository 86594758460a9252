//! Measures the cost of an RPC on the simulated network, with 100 bytes in each direction.
//!
//! `sequential` has one client that waits for each reply, so every call advances the virtual clock.
//! In `64 concurrent`, 64 clients share one end, like a server with many commands in flight.

use std::{
    hint::black_box,
    time::{Duration, Instant},
};

use bytes::Bytes;
use criterion::{Criterion, criterion_group, criterion_main};
use labrpc::{ClientEnd, Latency, Network, Server, Service};
use tarpc::{context, server::Serve};
use tokio::runtime::{Builder, Runtime};

const PAYLOAD: [u8; 100] = [7; 100];

#[tarpc::service]
trait Echo {
    async fn echo(payload: Bytes) -> Bytes;
}

type Client = EchoClient<ClientEnd<EchoRequest, EchoResponse>>;

#[derive(Clone)]
struct EchoServer;

impl Echo for EchoServer {
    async fn echo(self, _: context::Context, payload: Bytes) -> Bytes {
        payload
    }
}

fn runtime_with_virtual_clock() -> Runtime {
    Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .expect("a runtime can be built")
}

/// Creates a reliable network that has one server and one client end, and returns the client.
fn start_network_and_client() -> Client {
    let net = Network::new(1, Latency::Jitter);
    let service = Service::new("Echo", |ctx, request| EchoServer.serve().serve(ctx, request));
    net.add_server("server", Server::new().with(service));
    let end = net.make_end("end");
    net.connect("end", "server");
    net.enable("end", true);
    end.client().into()
}

/// Makes `count` calls, one after another.
async fn make_sequential_calls(client: Client, count: u64) {
    let payload = Bytes::from_static(&PAYLOAD);
    for _ in 0..count {
        let reply = client.echo(context::current(), payload.clone()).await;
        assert_eq!(black_box(reply).expect("a reliable network").len(), PAYLOAD.len());
    }
}

/// Returns the real time that `count` calls take when they are divided among `clients` clients.
async fn time_calls(count: u64, clients: u64) -> Duration {
    let client = start_network_and_client();
    let start = Instant::now();
    let share = |i| count / clients + u64::from(i < count % clients);
    let tasks: Vec<_> = (0..clients)
        .map(|i| tokio::spawn(make_sequential_calls(client.clone(), share(i))))
        .collect();
    for task in tasks {
        task.await.expect("no client panics");
    }
    start.elapsed()
}

fn benchmark_rpc(c: &mut Criterion) {
    let runtime = runtime_with_virtual_clock();
    let mut group = c.benchmark_group("one RPC, 100 bytes");
    for (name, clients) in [("sequential", 1), ("64 concurrent", 64)] {
        group.bench_function(name, |b| {
            b.iter_custom(|count| runtime.block_on(time_calls(count, clients)));
        });
    }
    group.finish();
}

criterion_group!(benches, benchmark_rpc);
criterion_main!(benches);
