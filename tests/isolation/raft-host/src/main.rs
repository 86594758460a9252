//! The process of one Raft server without a service.

use std::process::ExitCode;

use isolation_host::{Constructors, Server, StartArgs};
use raft::{Raft, apply_channel};

fn main() -> ExitCode {
    isolation_host::run(Constructors {
        server: start_server,
        clerk: |_| unreachable!("Raft has no clerks"),
    })
}

fn start_server(start_args: StartArgs) -> Server {
    let (sender, receiver) = apply_channel();
    let raft = Raft::make(start_args.peers(), start_args.me, start_args.persister, sender);
    let services = labrpc::Server::new().with(raft.service());
    Server { applied: Some(receiver), ..raft_host::replicated_server(&raft, services) }
}
