//! The process of one server of Lab 2.

use std::process::ExitCode;

use bytes::Bytes;
use host::{Clerk, Ground, Server, Start};
use raft::{Raft, apply_channel};

fn main() -> ExitCode {
    host::run(Start { server, clerk: |_| NoClerk })
}

fn server(ground: Ground) -> Server {
    let (sender, receiver) = apply_channel();
    let raft = Raft::make(ground.peers, ground.me, ground.persister, sender);
    Server { services: labrpc::Server::new().with(raft.service()), applied: Some(receiver), raft }
}

/// Lab 2 has no clients.
struct NoClerk;

impl Clerk for NoClerk {
    async fn operate(&mut self, _: Bytes) -> Bytes {
        Bytes::new()
    }
}
