//! `ctrlerd`, which runs one server of the shard controller as a process.

mod registry;
mod services;
mod stored;

use std::process::ExitCode;

use clap::Parser;
use kvraft::{
    Server,
    real_server::{self, ServerProcess, Settings},
};
use labrpc::End;

use crate::registry::ControllerWithGroupIds;

/// The log size at which the log is replaced by a snapshot. The log grows even in an idle cluster,
/// because every group polls the controller.
const LOG_BYTES_MAX: usize = 1 << 16;

/// Runs one server of the shard controller, which decides which group stores which shard.
#[derive(Parser)]
#[command(version)]
struct Arguments {
    #[command(flatten)]
    settings: Settings,
}

fn main() -> ExitCode {
    real_server::main(run)
}

async fn run(arguments: Arguments) -> anyhow::Result<()> {
    let process = ServerProcess::take(arguments.settings, real_server::CONTROLLER).await?;
    let peers = process.peers.iter().map(End::client).collect();
    let server = Server::<ControllerWithGroupIds>::start(
        peers,
        process.me,
        process.persister.clone(),
        Some(LOG_BYTES_MAX),
    );
    let services = process.with_status(services::all(&server), server.raft())?;
    process.serve(services, server.raft()).await
}
