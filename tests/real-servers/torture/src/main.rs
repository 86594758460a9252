//! Real servers, many clients, and everything that can happen to machines: then the question whether the answers were possible.
//!
//! `cluster` says which groups of servers a lab has. `schedule` says what goes wrong with each, as a function of the seed; `nemesis` does it, to
//! servers, disks, clocks and the cables between them; in Lab 4, `moves` gives shards from group to group meanwhile, and `large_shard` has one that takes its time. `clients` and `redis` note what they see.
//! Each server has a disk that forgets what was not synced when it is killed: so a `kill -9` is a power failure.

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
    task::JoinSet,
};

use crate::{
    clients::{Client, Seen},
    cluster::{GIDS, Reach},
    large_shard::Mover,
    nemesis::Nemesis,
    redis::Program,
};

/// Tortures a cluster of real servers, and checks what its clients have seen
#[derive(Debug, Parser)]
struct Arguments {
    /// Where the programs of the servers are
    #[arg(long, value_name = "FOLDER")]
    programs: PathBuf,
    /// 3: a group of kvserver; 4: a controller, and two groups of shardserver
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u8).range(3..=4), default_value = "3")]
    lab: u8,
    /// For how long
    #[arg(long, default_value_t = 5.0)]
    minutes: f64,
    /// Decides which faults happen, and when
    #[arg(long, default_value_t = rand::random::<u32>().into())]
    seed: u64,
    /// How many clerks there are, and how many Redis clients
    #[arg(long, default_value_t = 16)]
    clients: usize,
    /// Where to write the page, and what the servers say
    #[arg(long, value_name = "FOLDER", default_value = "target/torture")]
    out: PathBuf,
}

/// When all is well, somebody has an answer within this time.
const SETTLE_MAX: Duration = Duration::from_secs(60);

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let runtime = tokio::runtime::Runtime::new().expect("threads");
    // Whatever ends it: with the tasks go the servers, which nobody else would end.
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
            eprintln!("again: make torture LAB={lab} SEED={seed} MINUTES={minutes}");
            ExitCode::FAILURE
        }
    }
}

async fn run(arguments: &Arguments) -> anyhow::Result<bool> {
    let Arguments { programs, lab, minutes, seed, clients, out } = arguments;
    println!(
        "Lab {lab}, seed {seed}: {minutes} minutes, {clients} clients; details in {}",
        out.display()
    );
    if clock::library().is_none() {
        println!("clocks will not jump: this machine has no libfaketime");
    }
    torture::folder::make_empty(out)?;
    let (seen, since) = (Arc::<Seen>::default(), Instant::now());
    let mut groups = cluster::groups(*lab, programs, out, (*seed, &seen, since)).await?;
    groups.iter_mut().try_for_each(Nemesis::start_all)?;
    let turn = Arc::default();
    let moves = (*lab == 4).then(|| {
        let doors = groups[1..].iter().map(|group| group.servers.doors.clone());
        let clerk = Clerk::new(&groups[0].servers.ends());
        let groups = GIDS.into_iter().zip(doors).collect();
        tokio::spawn(moves::go_on(clerk, groups, *seed, (seen.clone(), since), Arc::clone(&turn)))
    });
    let large = (*lab == 4).then(|| {
        let cables = groups.iter().map(|group| group.cables.clone()).collect();
        let (clerk, controller) =
            (Reach::new(&groups).clerk(), Clerk::new(&groups[0].servers.ends()));
        tokio::spawn(Mover { clerk, controller, cables, seen: seen.clone(), since, turn }.go_on())
    });
    let mut running = Vec::new();
    let doors: Vec<_> =
        groups.iter().flat_map(|group| group.servers.redis.iter().copied()).collect();
    for number in 0..*clients {
        let client = Client { number, reach: Reach::new(&groups), seen: seen.clone(), since };
        running.push(tokio::spawn(client.run(*seed, *clients)));
        let program =
            Program { number, servers: doors.clone(), seen: seen.clone(), since, wire: None };
        running.push(tokio::spawn(program.run(*seed, *clients)));
    }
    let time = Duration::from_secs_f64(60.0 * minutes);
    let mut torments: JoinSet<_> = groups.into_iter().map(|group| group.torment(time)).collect();
    let mut groups = Vec::new();
    while let Some(group) = torments.join_next().await {
        groups.push(group??);
    }
    seen.is_over.store(true, Ordering::Relaxed);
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
    let moves = while_answered(&seen, settled).await??;
    groups.iter_mut().try_for_each(Nemesis::must_run)?;
    verdict::judge(&groups, moves, (*lab, *seed), out)
}

/// What comes of `work`, as long as clients have answers meanwhile.
async fn while_answered<T>(seen: &Seen, work: impl Future<Output = T>) -> anyhow::Result<T> {
    let mut work = std::pin::pin!(work);
    loop {
        let before = seen.answers();
        match tokio::time::timeout(SETTLE_MAX, &mut work).await {
            Ok(done) => return Ok(done),
            Err(_) => {
                let has_more = seen.answers() > before;
                anyhow::ensure!(
                    has_more,
                    "all is well, and for {SETTLE_MAX:?} no client has had an answer"
                );
            }
        }
    }
}
