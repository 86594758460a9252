//! A server of Lab 3 as a process.

use std::process::ExitCode;

use clap::Parser;
use kvraft::{
    KvServer,
    real_server::{self, KvStore, Place, Settings},
};
use labrpc::End;

/// Serves keys and values as one of a group of servers: as long as a majority of them is there, nothing is lost.
#[derive(Parser)]
#[command(version)]
struct Arguments {
    #[command(flatten)]
    settings: Settings,
    /// How long its log may become, in bytes, before it is replaced by a snapshot of the state: the labs' maxraftstate
    #[arg(long, value_name = "BYTES", default_value_t = 64 << 20)]
    log_bytes_max: usize,
}

fn main() -> ExitCode {
    real_server::main(run)
}

async fn run(Arguments { settings, log_bytes_max }: Arguments) -> anyhow::Result<()> {
    let mut place = Place::take(settings, "kv").await?;
    let peers = place.peers.iter().map(End::client).collect();
    let server = KvServer::start(peers, place.me, place.persister.clone(), Some(log_bytes_max));
    let services = place.with_status(server.services(), server.raft())?;
    let store = KvStore::new(server.raft().clone(), &services, place.peers.clone());
    place.open_redis(server.raft(), store)?;
    place.serve(services, server.raft()).await
}
