//! `kvserver`, which runs one server of Lab 3 as a process.

use std::process::ExitCode;

use clap::Parser;
use kv_cluster::{KvServer, KvStore};
use server_process::{ServerProcess, Settings};

/// Runs one server of a replicated key/value store. The store works as long as a majority of its
/// servers is up.
#[derive(Parser)]
#[command(version)]
struct Arguments {
    #[command(flatten)]
    settings: Settings,
    /// The log size, in bytes, at which the log is replaced by a snapshot (the labs' maxraftstate)
    #[arg(long, value_name = "BYTES", default_value_t = 64 << 20)]
    log_bytes_max: usize,
}

fn main() -> ExitCode {
    server_process::main(run)
}

async fn run(Arguments { settings, log_bytes_max }: Arguments) -> anyhow::Result<()> {
    let mut process = ServerProcess::take(settings, "kv").await?;
    let (peers, me, persister) = process.raft_arguments();
    let server = KvServer::on_storage(peers, me, persister, Some(log_bytes_max));
    let reporter = process.status_reporter(server.raft());
    process.open_redis(server.raft(), KvStore::new(&server, &reporter, process.peers.clone()))?;
    process.serve(server.services(), server.raft()).await
}
