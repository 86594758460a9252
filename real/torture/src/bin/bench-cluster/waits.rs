//! Measures the longest latency of a put in a large store, during a snapshot and while another
//! client writes very large values.

use std::{
    iter::once,
    ops::Range,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use anyhow::{Context, ensure};
use kvraft::KvClerk;
use server_process::status::{ServerStatus, ask};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
    task::JoinSet,
    time::sleep,
};
use torture::{ports::reserve_address, servers::ServerGroup};

use crate::SERVER_COUNT;

/// The number of clients whose latency is measured.
const CLIENT_COUNT: usize = 16;
const VALUE_BYTES: usize = 100;
/// The number of keys in each `MSET` that fills the store.
const KEYS_PER_MSET: usize = 1000;
/// The size of a large value. It is just under the limit of 32 MiB for a whole command.
const LARGE_VALUE_BYTES: usize = (32 << 20) - 1024;
/// The number of large values that are written, one after the other.
const LARGE_VALUE_COUNT: usize = 8;
/// The servers' `--log-bytes-max`.
const LOG_BYTES_MAX: u64 = 64 << 20;
/// The longest time to wait for a snapshot. A server that takes none within this time has crashed
/// or hangs.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(600);
/// How often to poll the servers' status.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Starts three servers. For each number in `keys`, fills them with that many keys, and prints the
/// longest latencies.
pub(crate) async fn measure_longest_latencies(
    server: &Path,
    out: &Path,
    keys: &[usize],
) -> anyhow::Result<()> {
    let mut servers = ServerGroup::new("waits", server, out, SERVER_COUNT, None).await?;
    servers.redis = (0..SERVER_COUNT).map(|_| reserve_address()).collect::<anyhow::Result<_>>()?;
    servers.arguments.push(format!("--log-bytes-max={LOG_BYTES_MAX}"));
    (0..SERVER_COUNT).try_for_each(|server| servers.start(server, &[]))?;
    servers.found().await?;
    servers.wait_until_recovered().await?;
    println!(
        "| keys | longest client wait during a snapshot \
         | longest client wait during 32 MiB writes | slowest 32 MiB write |"
    );
    println!("| --- | --- | --- | --- |");
    let mut filled = 0;
    for &keys in keys {
        fill_store(&servers, filled..keys).await?;
        filled = keys;
        let (at_snapshot, ()) =
            measure_slowest_put_during(&servers, keys, wait_for_new_snapshots(&servers)).await?;
        let (next_to_long, long) =
            measure_slowest_put_during(&servers, keys, measure_slowest_large_write(&servers))
                .await?;
        println!("| {keys} | {at_snapshot:.0?} | {next_to_long:.2?} | {long:.2?} |");
    }
    Ok(())
}

fn key(number: usize) -> String {
    format!("key-{number:08}")
}

/// Sets the keys with these numbers, and waits until the servers have compacted their logs.
async fn fill_store(servers: &ServerGroup, numbers: Range<usize>) -> anyhow::Result<()> {
    let (mut stream, value) = (connect(servers).await?, "x".repeat(VALUE_BYTES));
    for first in numbers.clone().step_by(KEYS_PER_MSET) {
        let pairs = (first..numbers.end)
            .take(KEYS_PER_MSET)
            .flat_map(|number| [key(number), value.clone()]);
        send_command_and_expect_ok(
            &mut stream,
            &encode_redis_command(once("MSET".into()).chain(pairs).collect()),
        )
        .await?;
    }
    wait_until_all_servers(servers, |server| server.raft_state_bytes < LOG_BYTES_MAX).await
}

/// Runs clients that write until `meanwhile` completes. Returns the latency of the slowest put, and
/// the result of `meanwhile`.
async fn measure_slowest_put_during<T>(
    servers: &ServerGroup,
    keys: usize,
    meanwhile: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<(Duration, T)> {
    let (ends, is_over) = (servers.open_connections(), Arc::new(AtomicBool::new(false)));
    let mut clients = JoinSet::new();
    for _ in 0..CLIENT_COUNT {
        let (mut clerk, is_over) = (KvClerk::new(&ends), is_over.clone());
        let (value, mut longest) = ("y".repeat(VALUE_BYTES), Duration::ZERO);
        // This first put finds the leader, and is not measured.
        clerk.put(&key(0), &value).await;
        clients.spawn(async move {
            while !is_over.load(Ordering::Relaxed) {
                let since = Instant::now();
                clerk.put(&key(rand::random_range(0..keys)), &value).await;
                longest = longest.max(since.elapsed());
            }
            longest
        });
    }
    let result = meanwhile.await?;
    is_over.store(true, Ordering::Relaxed);
    Ok((clients.join_all().await.into_iter().max().unwrap_or_default(), result))
}

/// Waits until every server has a snapshot that it started after this call.
async fn wait_for_new_snapshots(servers: &ServerGroup) -> anyhow::Result<()> {
    let known = ask(&servers.open_connections()).await;
    let committed =
        known.iter().flatten().map(|server| server.commit_index).max().context("no server")?;
    // A server's snapshot covers at least the index `commit_index - log_entries`. Once that index
    // exceeds `committed`, the snapshot must have been started after this call.
    wait_until_all_servers(servers, |server| server.commit_index > committed + server.log_entries)
        .await
}

/// Waits until the status of every server satisfies `holds`. Fails after `SNAPSHOT_TIMEOUT`.
async fn wait_until_all_servers(
    servers: &ServerGroup,
    holds: impl Fn(&ServerStatus) -> bool,
) -> anyhow::Result<()> {
    let (ends, since) = (servers.open_connections(), Instant::now());
    while !ask(&ends).await.iter().all(|server| server.as_ref().is_some_and(&holds)) {
        ensure!(
            since.elapsed() < SNAPSHOT_TIMEOUT,
            "a server has made no snapshot within {SNAPSHOT_TIMEOUT:?}"
        );
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Writes the large values, and returns the longest time that one took.
async fn measure_slowest_large_write(servers: &ServerGroup) -> anyhow::Result<Duration> {
    let mut stream = connect(servers).await?;
    let set =
        encode_redis_command(vec!["SET".into(), "long".into(), "z".repeat(LARGE_VALUE_BYTES)]);
    let mut longest = Duration::ZERO;
    for _ in 0..LARGE_VALUE_COUNT {
        let since = Instant::now();
        send_command_and_expect_ok(&mut stream, &set).await?;
        longest = longest.max(since.elapsed());
    }
    Ok(longest)
}

/// Connects to the leader as a Redis client.
async fn connect(servers: &ServerGroup) -> anyhow::Result<TcpStream> {
    let leader = servers.leader().await.context("no leader")?;
    Ok(TcpStream::connect(servers.redis[leader]).await?)
}

/// Encodes a command in the Redis protocol.
fn encode_redis_command(words: Vec<String>) -> String {
    let count = format!("*{}\r\n", words.len());
    once(count)
        .chain(words.into_iter().map(|word| format!("${}\r\n{word}\r\n", word.len())))
        .collect()
}

/// Sends a command, and checks that the reply is OK.
async fn send_command_and_expect_ok(stream: &mut TcpStream, command: &str) -> anyhow::Result<()> {
    let mut answer = [0; 5];
    stream.write_all(command.as_bytes()).await?;
    stream.read_exact(&mut answer).await?;
    ensure!(answer == *b"+OK\r\n", "a command failed: {}…", answer.escape_ascii());
    Ok(())
}
