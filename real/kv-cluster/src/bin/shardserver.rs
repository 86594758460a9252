//! `shardserver`, which runs one server of a Lab 4 group as a process.

use std::process::ExitCode;

use clap::Parser;
use kv_cluster::{
    ShardStore,
    group::{GroupServer, Registration, Router, Transfers, delete_leftover_shards},
};
use server_process::{ServerProcess, Settings};
use shardctrler::{Gid, NO_GROUP};

/// Runs one server of a group, which serves the shards that the controller assigns to it. Add a new
/// group with `kvctl join`.
#[derive(Parser)]
#[command(version)]
struct Arguments {
    /// The number of this server's group, starting at 1
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(Gid).range(NO_GROUP + 1..))]
    gid: Gid,
    /// The addresses of the controller's servers: HOST:PORT,HOST:PORT,…
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',', required = true, value_parser = server_process::address)]
    controller: Vec<String>,
    /// The log size, in bytes, at which the log is replaced by a snapshot (the labs' maxraftstate)
    #[arg(long, value_name = "BYTES", default_value_t = 64 << 20)]
    log_bytes_max: usize,
    #[command(flatten)]
    settings: Settings,
}

fn main() -> ExitCode {
    server_process::main(run)
}

async fn run(arguments: Arguments) -> anyhow::Result<()> {
    let mut process =
        ServerProcess::take(arguments.settings, &format!("group-{}", arguments.gid)).await?;
    let controller_group = process.connect_to_controller(&arguments.controller);
    let controller = controller_group.ends();
    let router = Router::new(process.party.clone(), &controller);
    tokio::spawn(router.clone().follow_controller());
    let (peers, me, persister) = process.raft_arguments();
    let directory = router.directory();
    let registration = Registration::new(arguments.gid, controller.clone());
    let server = GroupServer::on_storage(shardkv::Place {
        peers,
        me,
        persister: persister.into(),
        raft_state_bytes_max: Some(arguments.log_bytes_max),
        gid: arguments.gid,
        controller: registration.guarded_controller(),
        make_end: directory.make_end(),
    });
    let services =
        server.services().with(Transfers::of(server.clone()).service()).with(router.service());
    tokio::spawn(delete_leftover_shards(server.clone(), directory.clone()));
    let store = ShardStore::new(server.clone(), directory, controller)
        .with_router(router)
        .with_controller(controller_group);
    process.open_redis(server.raft(), store)?;
    tokio::select! {
        ended = process.serve(services, server.raft()) => ended,
        Err(refusal) = registration.register_server(&server) => Err(refusal),
    }
}
