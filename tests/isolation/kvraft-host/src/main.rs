//! The process of one server, or one clerk, of Lab 3.

use std::process::ExitCode;

use bytes::Bytes;
use host::{Clerk, Ground, Server, Start};
use kvraft::{KvClerk, KvServer};
use messages::service::KvOperation;

fn main() -> ExitCode {
    host::run(Start { server, clerk: |ground| OneClerk(KvClerk::new(&ground.ends)) })
}

fn server(ground: Ground) -> Server {
    let raft_state_bytes_max: Option<usize> = labgob::decode(&ground.lab).expect("the run says it");
    let server = KvServer::start(ground.peers, ground.me, ground.persister, raft_state_bytes_max);
    Server { raft: server.raft().clone(), services: server.services(), applied: None }
}

struct OneClerk(KvClerk);

impl Clerk for OneClerk {
    async fn operate(&mut self, operation: Bytes) -> Bytes {
        let mut value = String::new();
        match labgob::decode(&operation).expect("the run says it") {
            KvOperation::Get(key) => value = self.0.get(&key).await,
            KvOperation::Put(key, value) => self.0.put(&key, &value).await,
            KvOperation::Append(key, value) => self.0.append(&key, &value).await,
        }
        value.into()
    }
}
