//! Generates load with clients that send each request as soon as the previous one is answered.

use std::{
    net::SocketAddr,
    ops::AddAssign,
    time::{Duration, Instant},
};

use kvraft::KvClerk;
use labrpc::End;
use torture::servers::ServerGroup;

use crate::etcd::Connection;

/// The number of connections that the clients share, for both systems.
const CONNECTION_COUNT: usize = 8;
/// The number of distinct keys.
const KEY_COUNT: u32 = 100_000;
const VALUE_BYTES: usize = 256;

/// The operation that the clients perform.
#[derive(Clone, Copy, Debug)]
pub(crate) enum OperationKind {
    /// A durable write.
    Put,
    /// A linearizable read.
    Get,
}

/// The system under test.
pub(crate) enum SystemUnderTest<'a> {
    /// Our servers.
    Ours(&'a ServerGroup),
    /// The leader of the etcd cluster.
    Etcd(SocketAddr),
}

/// The results of a measurement.
#[derive(Debug, Default)]
pub(crate) struct Measurement {
    /// The latency of each call, in microseconds.
    micros: Vec<u32>,
    time: Duration,
    /// The bytes that the servers wrote to disk during the measurement.
    pub(crate) written: u64,
}

impl AddAssign for Measurement {
    fn add_assign(&mut self, other: Self) {
        self.micros.extend(other.micros);
        self.time += other.time;
        self.written += other.written;
    }
}

impl Measurement {
    /// Returns the number of calls per second.
    pub(crate) fn calls_per_second(&self) -> f64 {
        self.micros.len() as f64 / self.time.as_secs_f64()
    }

    /// Returns the bytes written per call, summed over all servers.
    pub(crate) fn bytes_written_per_call(&self) -> u64 {
        self.written / self.micros.len().max(1) as u64
    }

    /// Formats the 50th, 99th and 99.9th percentiles of the latency, in milliseconds.
    pub(crate) fn format_latency_percentiles(&self) -> String {
        let mut sorted = self.micros.clone();
        sorted.sort_unstable();
        let at =
            |part: f64| f64::from(sorted[((sorted.len() - 1) as f64 * part) as usize]) / 1000.0;
        if sorted.is_empty() {
            "none".into()
        } else {
            format!("{:.2}, {:.2}, {:.2}", at(0.5), at(0.99), at(0.999))
        }
    }
}

/// Runs `clients` clients against the target for the given time.
pub(crate) async fn measure(
    target: &SystemUnderTest<'_>,
    kind: OperationKind,
    clients: usize,
    time: Duration,
) -> anyhow::Result<Measurement> {
    let connections = clients.min(CONNECTION_COUNT);
    let since = Instant::now();
    let until = since + time;
    let mut running = Vec::new();
    match target {
        SystemUnderTest::Ours(servers) => {
            let ends: Vec<_> = (0..connections).map(|_| servers.open_connections()).collect();
            for client in 0..clients {
                let clerk = KvClerk::new(&ends[client % connections]);
                running.push(tokio::spawn(measure_our_latencies(clerk, kind, until)));
            }
        }
        SystemUnderTest::Etcd(address) => {
            let mut ends = Vec::new();
            for _ in 0..connections {
                ends.push(Connection::open(*address).await?);
            }
            for client in 0..clients {
                running.push(tokio::spawn(measure_etcd_latencies(
                    ends[client % connections].clone(),
                    kind,
                    until,
                )));
            }
        }
    }
    let mut micros = Vec::new();
    for client in running {
        micros.extend(client.await??);
    }
    Ok(Measurement { micros, time: since.elapsed(), written: 0 })
}

/// Sends requests to our servers until the time `until`. Returns the latency of each request, in
/// microseconds.
async fn measure_our_latencies(
    mut clerk: KvClerk,
    kind: OperationKind,
    until: Instant,
) -> anyhow::Result<Vec<u32>> {
    let (value, mut micros) = ("x".repeat(VALUE_BYTES), Vec::new());
    while Instant::now() < until {
        let (key, since) = (random_key(), Instant::now());
        match kind {
            OperationKind::Put => clerk.put(&key, &value).await,
            OperationKind::Get => drop(clerk.get(&key).await),
        }
        micros.push(since.elapsed().as_micros() as u32);
    }
    Ok(micros)
}

/// Sends requests to etcd until the time `until`. Returns the latency of each request, in
/// microseconds.
async fn measure_etcd_latencies(
    connection: Connection,
    kind: OperationKind,
    until: Instant,
) -> anyhow::Result<Vec<u32>> {
    let (value, mut micros) = ("x".repeat(VALUE_BYTES), Vec::new());
    while Instant::now() < until {
        let (key, since) = (random_key(), Instant::now());
        match kind {
            OperationKind::Put => connection.put(&key, &value).await?,
            OperationKind::Get => connection.get(&key).await?,
        }
        micros.push(since.elapsed().as_micros() as u32);
    }
    Ok(micros)
}

fn random_key() -> String {
    format!("key-{:08}", rand::random_range(0..KEY_COUNT))
}

/// Sends a put to our servers, and returns as soon as it has succeeded.
pub(crate) async fn put_until_success(ends: &[End]) {
    KvClerk::new(ends).put("after", "the leader").await;
}

/// Sends a put to each of these etcd servers in turn, and returns as soon as one put has succeeded.
pub(crate) async fn put_to_etcd_until_success(addresses: &[SocketAddr]) {
    const ATTEMPT_TIMEOUT: Duration = Duration::from_millis(100);
    for address in addresses.iter().cycle() {
        let put = async { Connection::open(*address).await?.put("after", "the leader").await };
        if matches!(tokio::time::timeout(ATTEMPT_TIMEOUT, put).await, Ok(Ok(()))) {
            return;
        }
    }
}
