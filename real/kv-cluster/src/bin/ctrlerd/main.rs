//! `ctrlerd`, which runs one server of the shard controller as a process.

mod registry;
mod services;
mod stored;

use std::process::ExitCode;

use clap::Parser;
use kvraft_durable::DurableServer;
use server_process::{ServerProcess, Settings};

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
    server_process::main(run)
}

async fn run(arguments: Arguments) -> anyhow::Result<()> {
    let process = ServerProcess::take(arguments.settings, server_process::CONTROLLER).await?;
    let (peers, me, persister) = process.raft_arguments();
    let server = DurableServer::<ControllerWithGroupIds>::on_storage(
        peers,
        me,
        persister,
        Some(LOG_BYTES_MAX),
    );
    process.serve(services::all(&server), server.raft()).await
}
