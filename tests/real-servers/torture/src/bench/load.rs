//! Clients that ask as fast as they are answered.

use std::{
    net::SocketAddr,
    ops::AddAssign,
    time::{Duration, Instant},
};

use kvraft::KvClerk;
use labrpc::End;
use torture::servers::Servers;

use crate::etcd::Connection;

/// Clients share so many connections, with both.
const CONNECTIONS: usize = 8;
/// So many keys there are.
const KEYS: u32 = 100_000;
const VALUE_BYTES: usize = 256;

/// What clients ask for.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    /// A value is replaced, durably.
    Put,
    /// A value is read, linearizably.
    Get,
}

/// Whom they ask.
pub(crate) enum Target<'a> {
    /// This cluster.
    Ours(&'a Servers),
    /// The leader of etcd's.
    Etcd(SocketAddr),
}

/// What has come of it.
#[derive(Debug, Default)]
pub(crate) struct Measured {
    /// Of each call, in microseconds.
    micros: Vec<u32>,
    time: Duration,
    /// Bytes that the servers have sent to the disk meanwhile.
    pub(crate) written: u64,
}

impl AddAssign for Measured {
    fn add_assign(&mut self, other: Self) {
        self.micros.extend(other.micros);
        self.time += other.time;
        self.written += other.written;
    }
}

impl Measured {
    /// Calls per second.
    pub(crate) fn per_second(&self) -> f64 {
        self.micros.len() as f64 / self.time.as_secs_f64()
    }

    /// Bytes written per call, on all servers together.
    pub(crate) fn bytes_each(&self) -> u64 {
        self.written / self.micros.len().max(1) as u64
    }

    /// Half, 99 % and 99.9 % of the calls took no longer than this, in milliseconds.
    pub(crate) fn latencies(&self) -> String {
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

/// Has so many clients ask for so long.
pub(crate) async fn measure(
    target: &Target<'_>,
    kind: Kind,
    clients: usize,
    time: Duration,
) -> anyhow::Result<Measured> {
    let connections = clients.min(CONNECTIONS);
    let since = Instant::now();
    let until = since + time;
    let mut running = Vec::new();
    match target {
        Target::Ours(servers) => {
            let ends: Vec<_> = (0..connections).map(|_| servers.ends()).collect();
            for client in 0..clients {
                let clerk = KvClerk::new(&ends[client % connections]);
                running.push(tokio::spawn(ask_ours(clerk, kind, until)));
            }
        }
        Target::Etcd(address) => {
            let mut ends = Vec::new();
            for _ in 0..connections {
                ends.push(Connection::open(*address).await?);
            }
            for client in 0..clients {
                running.push(tokio::spawn(ask_etcd(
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
    Ok(Measured { micros, time: since.elapsed(), written: 0 })
}

async fn ask_ours(mut clerk: KvClerk, kind: Kind, until: Instant) -> anyhow::Result<Vec<u32>> {
    let (value, mut micros) = ("x".repeat(VALUE_BYTES), Vec::new());
    while Instant::now() < until {
        let (key, since) = (random_key(), Instant::now());
        match kind {
            Kind::Put => clerk.put(&key, &value).await,
            Kind::Get => drop(clerk.get(&key).await),
        }
        micros.push(since.elapsed().as_micros() as u32);
    }
    Ok(micros)
}

async fn ask_etcd(connection: Connection, kind: Kind, until: Instant) -> anyhow::Result<Vec<u32>> {
    let (value, mut micros) = ("x".repeat(VALUE_BYTES), Vec::new());
    while Instant::now() < until {
        let (key, since) = (random_key(), Instant::now());
        match kind {
            Kind::Put => connection.put(&key, &value).await?,
            Kind::Get => connection.get(&key).await?,
        }
        micros.push(since.elapsed().as_micros() as u32);
    }
    Ok(micros)
}

fn random_key() -> String {
    format!("key-{:08}", rand::random_range(0..KEYS))
}

/// Until a put has succeeded.
pub(crate) async fn first_success(ends: &[End]) {
    KvClerk::new(ends).put("after", "the leader").await;
}

/// The same with etcd: both that are left are asked again and again, as a client does that knows all three.
pub(crate) async fn first_success_of_etcd(addresses: &[SocketAddr]) {
    const PATIENCE: Duration = Duration::from_millis(100);
    for address in addresses.iter().cycle() {
        let put = async { Connection::open(*address).await?.put("after", "the leader").await };
        if matches!(tokio::time::timeout(PATIENCE, put).await, Ok(Ok(()))) {
            return;
        }
    }
}
