//! The process of one server, or one clerk, of Lab 3.

use std::process::ExitCode;

use bytes::Bytes;
use isolation_host::{Clerk, Constructors, Server, StartArgs};
use isolation_protocol::service::KvOperation;
use kvraft::{KvClerk, KvServer};

fn main() -> ExitCode {
    isolation_host::run(Constructors {
        server: start_server,
        clerk: |start_args| HostedClerk(KvClerk::new(&start_args.ends)).into_operations(),
    })
}

fn start_server(start_args: StartArgs) -> Server {
    let raft_state_bytes_max: Option<usize> =
        labgob::decode(&start_args.lab).expect("the test process sent valid data");
    let server = KvServer::start(
        start_args.peers(),
        start_args.me,
        start_args.persister,
        raft_state_bytes_max,
    );
    raft_host::replicated_server(server.raft(), server.services())
}

/// The solution's clerk, wrapped so that it can execute the test process's encoded operations.
struct HostedClerk(KvClerk);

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
