//! `kvserver`, which runs one server of Lab 3 as a process.

use std::process::ExitCode;

use clap::Parser;
use kvraft::{
    KvServer,
    real_server::{self, KvStore, ServerProcess, Settings},
};
use labrpc::End;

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
    real_server::main(run)
}

async fn run(Arguments { settings, log_bytes_max }: Arguments) -> anyhow::Result<()> {
    let mut process = ServerProcess::take(settings, "kv").await?;
    let peers = process.peers.iter().map(End::client).collect();
    let server = KvServer::start(peers, process.me, process.persister.clone(), Some(log_bytes_max));
    server.rsm().enforce_store_limit();
    let services = process.with_status(server.services(), server.raft())?;
    let store = KvStore::new(server.raft().clone(), &services, process.peers.clone());
    process.open_redis(server.raft(), store)?;
    process.serve(services, server.raft()).await
}
