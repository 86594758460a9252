//! Runs real servers with many clients while injecting faults, and then checks that the clients'
//! history is linearizable.
//!
//! * `cluster` sets up the groups of servers.
//! * `schedule` derives each group's faults from the seed, and `nemesis` injects them into the
//!   processes, disks, clocks and network.
//! * In Lab 4, `moves` and `large_shard` keep moving shards between the groups.
//! * `clients` and `redis` send requests and record the history, which `verdict` checks.
//!
//! Each server's disk discards unsynced writes when the server is killed, so a `kill -9` simulates
//! a power failure.

mod clients;
mod clock;
mod cluster;
mod large_shard;
mod moves;
mod nemesis;
mod redis;
mod schedule;
mod verdict;

use std::{
    path::PathBuf,
    process::ExitCode,
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use anyhow::Context;
use clap::Parser;
use shardctrler::Clerk;
use tokio::{
    signal::unix::{SignalKind, signal},
    task::{JoinHandle, JoinSet},
};

use crate::{
    clients::{Client, HistoryRecorder},
    cluster::{Connections, GIDS},
    large_shard::LargeShardMover,
    nemesis::Nemesis,
    redis::RedisClient,
};

/// Injects faults into a cluster of real servers, and checks that the clients' history is
/// linearizable
#[derive(Debug, Parser)]
// `make` passes `--out` before the user's `ARGS`, which may give it again.
#[command(args_override_self = true)]
struct Arguments {
    /// The folder with the server programs
    #[arg(long, value_name = "FOLDER")]
    programs: PathBuf,
    /// The lab to run: 3 for a group of kvserver, 4 for a controller and two groups of shardserver
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(3..=4), default_value = "3")]
    lab: u8,
    /// How long to run
    #[arg(long, default_value_t = 5.0)]
    minutes: f64,
    /// The seed that determines the faults and their timing
    #[arg(long, default_value_t = rand::random::<u32>().into())]
    seed: u64,
    /// The number of clerks, and also of Redis clients
    #[arg(long, default_value_t = 16)]
    clients: usize,
    /// The folder for the report pages and the servers' logs
    #[arg(long, value_name = "FOLDER", default_value = "target/torture")]
    out: PathBuf,
}

/// Once the faults have ended, at least one client must get an answer within this time.
const ANSWER_TIMEOUT_AFTER_FAULTS: Duration = Duration::from_secs(60);

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let runtime = tokio::runtime::Runtime::new().expect("the runtime starts");
    // The servers are killed however the test ends, because dropping its tasks kills them.
    let outcome = runtime.block_on(async {
        let mut terminate = signal(SignalKind::terminate())?;
        tokio::select! {
            outcome = run(&arguments) => outcome,
            _ = terminate.recv() => Err(anyhow::anyhow!("terminated")),
            _ = tokio::signal::ctrl_c() => Err(anyhow::anyhow!("interrupted")),
        }
    });
    match outcome {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            let Arguments { seed, minutes, lab, .. } = arguments;
            eprintln!("error: {error:#}");
            eprintln!("to repeat: make torture LAB={lab} SEED={seed} MINUTES={minutes}");
            ExitCode::FAILURE
        }
    }
}

/// Runs the whole test. Returns whether the clients' histories are linearizable.
async fn run(arguments: &Arguments) -> anyhow::Result<bool> {
    let Arguments { programs, lab, minutes, seed, clients, out } = arguments;
    println!(
        "Lab {lab}, seed {seed}: {minutes} minutes, {clients} clients; details in {}",
        out.display()
    );
    if clock::find_libfaketime().is_none() {
        println!("clocks will not jump: this machine has no libfaketime");
    }
    let _lock = torture::folder::lock_and_clear(out)?;
    let (recorder, since) = (Arc::<HistoryRecorder>::default(), Instant::now());
    let mut groups =
        cluster::prepare_groups(*lab, programs, out, (*seed, &recorder, since)).await?;
    groups.iter_mut().try_for_each(Nemesis::start_all)?;
    groups[0].servers.found().await?;
    let config_lock = Arc::default();
    let moves = (*lab == 4).then(|| {
        let external_addresses =
            groups[1..].iter().map(|group| group.servers.external_addresses.clone());
        let clerk = Clerk::new(&groups[0].servers.open_connections());
        let groups = GIDS.into_iter().zip(external_addresses).collect();
        tokio::spawn(moves::change_configuration_at_random(
            clerk,
            groups,
            *seed,
            (recorder.clone(), since),
            Arc::clone(&config_lock),
        ))
    });
    let large = (*lab == 4).then(|| {
        let proxies = groups.iter().map(|group| group.proxies.clone()).collect();
        let (clerk, controller) = (
            Connections::new(&groups).create_clerk(),
            Clerk::new(&groups[0].servers.open_connections()),
        );
        let recorder = recorder.clone();
        let mover = LargeShardMover { clerk, controller, proxies, recorder, since, config_lock };
        tokio::spawn(mover.run())
    });
    let running = spawn_clients(&groups, *clients, *seed, &recorder, since);
    let time = Duration::from_secs_f64(60.0 * minutes);
    let mut injectors: JoinSet<_> = groups.into_iter().map(|group| group.run(time)).collect();
    let mut groups = Vec::new();
    while let Some(group) = injectors.join_next().await {
        groups.push(group??);
    }
    recorder.is_over.store(true, Ordering::Relaxed);
    let settled = async {
        let moves = match moves {
            Some(moves) => moves.await.context("the task that moves shards has panicked")??,
            None => Vec::new(),
        };
        if let Some(large) = large {
            large.await.context("the task that moves a large shard has panicked")??;
        }
        for client in running {
            client.await.context("a client has panicked")?;
        }
        anyhow::Ok(moves)
    };
    let moves = await_unless_clients_stall(&recorder, settled).await??;
    groups.iter_mut().try_for_each(Nemesis::ensure_running)?;
    verdict::check_histories(&groups, moves, (*lab, *seed), out)
}

/// Starts `clients` clerks and as many Redis clients.
fn spawn_clients(
    groups: &[Nemesis],
    clients: usize,
    seed: u64,
    recorder: &Arc<HistoryRecorder>,
    since: Instant,
) -> Vec<JoinHandle<()>> {
    let mut running = Vec::new();
    let redis_addresses: Vec<_> =
        groups.iter().flat_map(|group| group.servers.redis.iter().copied()).collect();
    for number in 0..clients {
        let client = Client {
            number,
            connections: Connections::new(groups),
            recorder: recorder.clone(),
            since,
        };
        running.push(tokio::spawn(client.run(seed, clients)));
        let program = RedisClient {
            number,
            servers: redis_addresses.clone(),
            recorder: recorder.clone(),
            since,
            stream: None,
        };
        running.push(tokio::spawn(program.run(seed, clients)));
    }
    running
}

/// Awaits `work`, but fails if the clients stop getting answers.
async fn await_unless_clients_stall<T>(
    recorder: &HistoryRecorder,
    work: impl Future<Output = T>,
) -> anyhow::Result<T> {
    let mut work = std::pin::pin!(work);
    loop {
        let before = recorder.answer_count();
        match tokio::time::timeout(ANSWER_TIMEOUT_AFTER_FAULTS, &mut work).await {
            Ok(done) => return Ok(done),
            Err(_) => {
                let has_more = recorder.answer_count() > before;
                anyhow::ensure!(
                    has_more,
                    "the faults have ended, but no client has had an answer for {ANSWER_TIMEOUT_AFTER_FAULTS:?}"
                );
            }
        }
    }
}
