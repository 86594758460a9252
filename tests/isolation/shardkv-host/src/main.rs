//! The process of one server, or one clerk, of Lab 4B.

use std::{process::ExitCode, sync::Arc};

use bytes::Bytes;
use host::{Clerk, Ground, Server, Start};
use messages::service::{KvOperation, ShardKvPlace};
use shardkv::{MakeEnd, Place, ShardKvServer};

fn main() -> ExitCode {
    host::run(Start {
        server,
        clerk: |ground| OneClerk(shardkv::Clerk::new(&ground.ends, make_end())),
    })
}

fn make_end() -> MakeEnd {
    Arc::new(Ground::make_end)
}

fn server(ground: Ground) -> Server {
    let ShardKvPlace { raft_state_bytes_max, gid } =
        labgob::decode(&ground.lab).expect("the run says it");
    let server = ShardKvServer::start(Place {
        peers: ground.peers,
        me: ground.me,
        persister: ground.persister,
        raft_state_bytes_max: raft_state_bytes_max.map(|most| most as usize),
        gid,
        controller: ground.ends,
        make_end: make_end(),
    });
    Server { raft: server.raft().clone(), services: server.services(), applied: None }
}

struct OneClerk(shardkv::Clerk);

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
