//! This cluster compared with etcd: on the same disk, in the same minutes, in turn. What counts are the ratios.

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
use torture::servers::{Servers, free_address};

use crate::{
    etcd::Etcd,
    load::{Kind, Measured, Target},
};

/// Compares three servers of Lab 3 with three of etcd
#[derive(Debug, Parser)]
struct Arguments {
    /// The program of a server
    #[arg(long, value_name = "FILE")]
    server: PathBuf,
    /// How many clients there are, in turn
    #[arg(long, value_delimiter = ',', default_values_t = [1, 16, 64, 256, 1024])]
    clients: Vec<usize>,
    /// How long each of both is under load, in each round
    #[arg(long, default_value_t = 3.0)]
    seconds: f64,
    /// How often they take turns
    #[arg(long, default_value_t = 3)]
    rounds: usize,
    /// Measure nothing but how long a server takes to come up with so many keys, one number after the other
    #[arg(long, value_delimiter = ',', value_name = "KEYS")]
    recovery: Vec<usize>,
    /// Measure nothing but the longest waits of clients with so many keys: at a snapshot, and next to values of 32 MiB
    #[arg(long, value_delimiter = ',', value_name = "KEYS", conflicts_with = "recovery")]
    waits: Vec<usize>,
    /// Where both keep their data
    #[arg(long, value_name = "FOLDER", default_value = "target/bench-cluster")]
    out: PathBuf,
}

const SERVERS: usize = 3;

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let runtime = tokio::runtime::Runtime::new().expect("threads");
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
    torture::folder::make_empty(out)?;
    if !arguments.recovery.is_empty() {
        return recovery::measure(&arguments.server, out, &arguments.recovery).await;
    }
    if !arguments.waits.is_empty() {
        return waits::measure(&arguments.server, out, &arguments.waits).await;
    }
    let mut ours = Servers::new("kv", &arguments.server, out, SERVERS, None).await?;
    (0..SERVERS).try_for_each(|server| ours.start(server, &[]))?;
    let addresses = (0..SERVERS)
        .map(|_| Ok((free_address()?, free_address()?)))
        .collect::<anyhow::Result<Vec<_>>>()?;
    let mut etcd = Etcd::start(out, &addresses)?;
    until_there_is_a_leader(&ours, &etcd).await?;
    println!("| what | clients | this/s | etcd/s | ratio | p50, p99, p99.9 (ms) | etcd's |");
    println!("| --- | --- | --- | --- | --- | --- | --- |");
    for kind in [Kind::Put, Kind::Get] {
        for &clients in &arguments.clients {
            compare(arguments, kind, clients, &ours, &etcd).await?;
        }
    }
    let pids = (0..SERVERS).filter_map(|server| ours.pid(server)).collect::<Vec<_>>();
    println!(
        "resident memory, the largest: {} MB, etcd {} MB",
        memory(&pids)?,
        memory(&etcd.pids())?
    );
    fail_over(&mut ours, &mut etcd).await
}

async fn until_there_is_a_leader(ours: &Servers, etcd: &Etcd) -> anyhow::Result<()> {
    let both = async {
        while ours.leader().await.is_none() || etcd.leader().await.is_none() {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), both).await.context("no leader within 30 s")
}

async fn compare(
    arguments: &Arguments,
    kind: Kind,
    clients: usize,
    ours: &Servers,
    etcd: &Etcd,
) -> anyhow::Result<()> {
    let time = Duration::from_secs_f64(arguments.seconds);
    let leader = etcd.address(etcd.leader().await.context("etcd has no leader")?);
    let (mut this, mut other) = (Measured::default(), Measured::default());
    let our_pids: Vec<_> = (0..SERVERS).filter_map(|server| ours.pid(server)).collect();
    for _ in 0..arguments.rounds {
        let before = written(&our_pids)?;
        this += load::measure(&Target::Ours(ours), kind, clients, time).await?;
        this.written += written(&our_pids)? - before;
        let before = written(&etcd.pids())?;
        other += load::measure(&Target::Etcd(leader), kind, clients, time).await?;
        other.written += written(&etcd.pids())? - before;
    }
    let ratio = this.per_second() / other.per_second();
    println!(
        "| {kind:?} | {clients} | {:.0} | {:.0} | {ratio:.2} | {} | {} |",
        this.per_second(),
        other.per_second(),
        this.latencies(),
        other.latencies()
    );
    if matches!(kind, Kind::Put) {
        println!(
            "| … bytes written per put | | {} | {} | | | |",
            this.bytes_each(),
            other.bytes_each()
        );
    }
    Ok(())
}

/// From the death of the leader to the next success.
async fn fail_over(ours: &mut Servers, etcd: &mut Etcd) -> anyhow::Result<()> {
    let leader = ours.leader().await.context("no leader")?;
    let ends = ours.ends();
    let since = Instant::now();
    ours.kill(leader)?;
    load::first_success(&ends).await;
    let this = since.elapsed();
    let leader = etcd.leader().await.context("etcd has no leader")?;
    let others: Vec<SocketAddr> =
        (0..SERVERS).filter(|&one| one != leader).map(|one| etcd.address(one)).collect();
    let since = Instant::now();
    etcd.kill(leader)?;
    load::first_success_of_etcd(&others).await;
    println!(
        "leader killed, next success: {} ms, etcd {} ms",
        this.as_millis(),
        since.elapsed().as_millis()
    );
    Ok(())
}

/// Resident memory of the largest process, in MB.
fn memory(pids: &[u32]) -> anyhow::Result<u64> {
    let of = |pid: &u32| proc_field(*pid, "status", "VmRSS:").map(|kilobytes| kilobytes / 1024);
    Ok(pids.iter().map(of).collect::<anyhow::Result<Vec<_>>>()?.into_iter().max().unwrap_or(0))
}

/// Bytes that these processes have sent to the disk.
fn written(pids: &[u32]) -> anyhow::Result<u64> {
    pids.iter().map(|pid| proc_field(*pid, "io", "write_bytes:")).sum()
}

fn proc_field(pid: u32, file: &str, name: &str) -> anyhow::Result<u64> {
    let text = fs::read_to_string(Path::new("/proc").join(pid.to_string()).join(file))?;
    let line =
        text.lines().find_map(|line| line.strip_prefix(name)).context("an unknown format")?;
    Ok(line.trim().trim_end_matches(" kB").parse()?)
}
