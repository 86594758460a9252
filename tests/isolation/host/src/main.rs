//! The process of one server of Lab 2.

use std::process::ExitCode;

use bytes::Bytes;
use host::{Clerk, Constructors, Server, StartArgs};
use raft::{Raft, apply_channel};

fn main() -> ExitCode {
    host::run(Constructors { server: start_server, clerk: |_| NoClerk })
}

fn start_server(start_args: StartArgs) -> Server {
    let (sender, receiver) = apply_channel();
    let raft = Raft::make(start_args.peers, start_args.me, start_args.persister, sender);
    Server { services: labrpc::Server::new().with(raft.service()), applied: Some(receiver), raft }
}

/// A placeholder for the clerk type, because Lab 2 has no clients.
struct NoClerk;

impl Clerk for NoClerk {
    async fn execute_operation(&mut self, _: Bytes) -> Bytes {
        Bytes::new()
    }
}
