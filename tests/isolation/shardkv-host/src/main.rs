//! The process of one server, or one clerk, of Lab 4B.

use std::{process::ExitCode, sync::Arc};

use bytes::Bytes;
use isolation_host::{Clerk, Constructors, Server, StartArgs};
use isolation_protocol::service::{KvOperation, ShardKvArgs};
use shardkv::{MakeEnd, Place, ShardKvServer};

fn main() -> ExitCode {
    isolation_host::run(Constructors {
        server: start_server,
        clerk: |start_args| {
            HostedClerk(shardkv::Clerk::new(&start_args.ends, endpoint_factory())).into_operations()
        },
    })
}

/// Returns the function that creates an endpoint for a server's name.
fn endpoint_factory() -> MakeEnd {
    Arc::new(|server| isolation_host::make_end(0, server))
}

fn start_server(start_args: StartArgs) -> Server {
    let ShardKvArgs { raft_state_bytes_max, gid } =
        labgob::decode(&start_args.lab).expect("the test process sent valid data");
    let server = ShardKvServer::start(Place {
        peers: start_args.peers(),
        me: start_args.me,
        persister: start_args.persister,
        raft_state_bytes_max: raft_state_bytes_max.map(|most| most as usize),
        gid,
        controller: start_args.ends,
        make_end: endpoint_factory(),
    });
    raft_host::replicated_server(server.raft(), server.services())
}

/// The solution's clerk, wrapped so that it can execute the test process's encoded operations.
struct HostedClerk(shardkv::Clerk);

impl Clerk for HostedClerk {
    async fn execute_operation(&mut self, operation: Bytes) -> Bytes {
        let mut value = String::new();
        match labgob::decode(&operation).expect("the test process sent valid data") {
            KvOperation::Get(key) => value = self.0.get(&key).await,
            KvOperation::Put(key, value) => self.0.put(&key, &value).await,
            KvOperation::Append(key, value) => self.0.append(&key, &value).await,
        }
        value.into()
    }
}
