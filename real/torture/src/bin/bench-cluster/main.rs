//! Compares our cluster with etcd. Both run alternately on the same disk, so the ratios are
//! meaningful even if the machine's speed varies.

mod etcd;
mod load;
mod recovery;
mod waits;

use std::{
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::ExitCode,
    time::{Duration, Instant},
};

use anyhow::Context;
use clap::Parser;
use torture::{ports::reserve_address, servers::ServerGroup};

use crate::{
    etcd::EtcdCluster,
    load::{Measurement, OperationKind, SystemUnderTest},
};

/// Compares three servers of Lab 3 with three servers of etcd
#[derive(Debug, Parser)]
// `make` passes `--out` before the user's `ARGS`, which may give it again.
#[command(args_override_self = true)]
struct Arguments {
    /// The path of the kvserver program
    #[arg(long, value_name = "FILE")]
    server: PathBuf,
    /// The numbers of clients to measure
    #[arg(long, value_delimiter = ',', default_values_t = [1, 16, 64, 256, 1024])]
    clients: Vec<usize>,
    /// How long each system is under load in each measurement
    #[arg(long, default_value_t = 3.0)]
    seconds: f64,
    /// How many times each system is measured
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Measure only how long a server takes to restart, for each of these numbers of keys
    #[arg(long, value_delimiter = ',', value_name = "KEYS")]
    recovery: Vec<usize>,
    /// Measure only the longest client latency, both during a snapshot and while another client
    /// writes values of 32 MiB, for each of these numbers of keys
    #[arg(long, value_delimiter = ',', value_name = "KEYS", conflicts_with = "recovery")]
    waits: Vec<usize>,
    /// The folder for the data of both systems
    #[arg(long, value_name = "FOLDER", default_value = "target/bench-cluster")]
    out: PathBuf,
}

const SERVER_COUNT: usize = 3;

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let runtime = tokio::runtime::Runtime::new().expect("the runtime starts");
    match runtime.block_on(run(&arguments)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

async fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let out = &arguments.out;
    let _lock = torture::folder::lock_and_clear(out)?;
    if !arguments.recovery.is_empty() {
        return recovery::measure_recovery_time(&arguments.server, out, &arguments.recovery).await;
    }
    if !arguments.waits.is_empty() {
        return waits::measure_longest_latencies(&arguments.server, out, &arguments.waits).await;
    }
    let mut ours = ServerGroup::new("kv", &arguments.server, out, SERVER_COUNT, None).await?;
    (0..SERVER_COUNT).try_for_each(|server| ours.start(server, &[]))?;
    ours.found().await?;
    let addresses = (0..SERVER_COUNT)
        .map(|_| Ok((reserve_address()?, reserve_address()?)))
        .collect::<anyhow::Result<Vec<_>>>()?;
    let mut etcd = EtcdCluster::start(out, &addresses)?;
    wait_until_both_clusters_have_a_leader(&ours, &etcd).await?;
    println!(
        "| operation | clients | our calls/s | etcd's calls/s | ours divided by etcd's \
         | our latency: p50, p99, p99.9 (ms) | etcd's latency: p50, p99, p99.9 (ms) |"
    );
    println!("| --- | --- | --- | --- | --- | --- | --- |");
    for kind in [OperationKind::Put, OperationKind::Get] {
        for &clients in &arguments.clients {
            print_comparison(arguments, kind, clients, &ours, &etcd).await?;
        }
    }
    let pids = (0..SERVER_COUNT).filter_map(|server| ours.pid(server)).collect::<Vec<_>>();
    println!(
        "resident memory of the largest server: ours {} MB, etcd {} MB",
        largest_resident_megabytes(&pids)?,
        largest_resident_megabytes(&etcd.pids())?
    );
    measure_failover(&mut ours, &mut etcd).await
}

async fn wait_until_both_clusters_have_a_leader(
    ours: &ServerGroup,
    etcd: &EtcdCluster,
) -> anyhow::Result<()> {
    let both = async {
        while ours.leader().await.is_none() || etcd.leader().await.is_none() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), both).await.context("no leader within 30 s")
}

/// Measures both systems with this operation and number of clients, and prints the results as table
/// rows.
async fn print_comparison(
    arguments: &Arguments,
    kind: OperationKind,
    clients: usize,
    ours: &ServerGroup,
    etcd: &EtcdCluster,
) -> anyhow::Result<()> {
    let time = Duration::from_secs_f64(arguments.seconds);
    let leader = etcd.address(etcd.leader().await.context("etcd has no leader")?);
    let (mut this, mut other) = (Measurement::default(), Measurement::default());
    let our_pids: Vec<_> = (0..SERVER_COUNT).filter_map(|server| ours.pid(server)).collect();
    for _ in 0..arguments.rounds {
        let before = bytes_written_to_disk(&our_pids)?;
        this += load::measure(&SystemUnderTest::Ours(ours), kind, clients, time).await?;
        this.written += bytes_written_to_disk(&our_pids)? - before;
        let before = bytes_written_to_disk(&etcd.pids())?;
        other += load::measure(&SystemUnderTest::Etcd(leader), kind, clients, time).await?;
        other.written += bytes_written_to_disk(&etcd.pids())? - before;
    }
    let ratio = this.calls_per_second() / other.calls_per_second();
    println!(
        "| {kind:?} | {clients} | {:.0} | {:.0} | {ratio:.2} | {} | {} |",
        this.calls_per_second(),
        other.calls_per_second(),
        this.format_latency_percentiles(),
        other.format_latency_percentiles()
    );
    if matches!(kind, OperationKind::Put) {
        println!(
            "| … bytes written per put | | {} | {} | | | |",
            this.bytes_written_per_call(),
            other.bytes_written_per_call()
        );
    }
    Ok(())
}

/// Measures the time from killing the leader to the next successful put.
async fn measure_failover(ours: &mut ServerGroup, etcd: &mut EtcdCluster) -> anyhow::Result<()> {
    let leader = ours.leader().await.context("no leader")?;
    let ends = ours.open_connections();
    let since = Instant::now();
    ours.kill(leader)?;
    load::put_until_success(&ends).await;
    let this = since.elapsed();
    let leader = etcd.leader().await.context("etcd has no leader")?;
    let others: Vec<SocketAddr> =
        (0..SERVER_COUNT).filter(|&one| one != leader).map(|one| etcd.address(one)).collect();
    let since = Instant::now();
    etcd.kill(leader)?;
    load::put_to_etcd_until_success(&others).await;
    println!(
        "time from killing the leader to the next successful put: ours {} ms, etcd {} ms",
        this.as_millis(),
        since.elapsed().as_millis()
    );
    Ok(())
}

/// Returns the resident memory of the largest process, in MB.
fn largest_resident_megabytes(pids: &[u32]) -> anyhow::Result<u64> {
    let of =
        |pid: &u32| read_proc_field(*pid, "status", "VmRSS:").map(|kilobytes| kilobytes / 1024);
    Ok(pids.iter().map(of).collect::<anyhow::Result<Vec<_>>>()?.into_iter().max().unwrap_or(0))
}

/// Returns the total bytes that these processes have written to disk.
fn bytes_written_to_disk(pids: &[u32]) -> anyhow::Result<u64> {
    pids.iter().map(|pid| read_proc_field(*pid, "io", "write_bytes:")).sum()
}

/// Returns the number after `name` in the file `/proc/PID/FILE`.
fn read_proc_field(pid: u32, file: &str, name: &str) -> anyhow::Result<u64> {
    let text = fs::read_to_string(Path::new("/proc").join(pid.to_string()).join(file))?;
    let line = text
        .lines()
        .find_map(|line| line.strip_prefix(name))
        .context("unexpected format in /proc")?;
    Ok(line.trim().trim_end_matches(" kB").parse()?)
}
