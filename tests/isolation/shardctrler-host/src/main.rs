//! The process of one server, or one clerk, of Lab 4A.

use std::{fmt::Display, process::ExitCode};

use bytes::Bytes;
use isolation_host::{Clerk, Constructors, Server, StartArgs};
use isolation_protocol::service::{Configuration, CtrlerOperation, CtrlerOutput};
use shardctrler::Config;

fn main() -> ExitCode {
    isolation_host::run(Constructors {
        server: start_server,
        clerk: |start_args| {
            HostedClerk(shardctrler::Clerk::new(&start_args.ends)).into_operations()
        },
    })
}

fn start_server(start_args: StartArgs) -> Server {
    let server = shardctrler::start_server(start_args.peers(), start_args.me, start_args.persister);
    raft_host::replicated_server(server.raft(), server.services())
}

/// The solution's clerk, wrapped so that it can execute the test process's encoded operations.
struct HostedClerk(shardctrler::Clerk);

impl Clerk for HostedClerk {
    async fn execute_operation(&mut self, operation: Bytes) -> Bytes {
        let output = match labgob::decode(&operation).expect("the test process sent valid data") {
            CtrlerOperation::Query(num) => Ok(Some(to_message(self.0.query(num).await))),
            CtrlerOperation::Join(servers) => self.0.join(servers).await.into_output(),
            CtrlerOperation::Leave(gids) => self.0.leave(&gids).await.into_output(),
            CtrlerOperation::Move(shard, gid) => {
                self.0.move_shard(shard as usize, gid).await.into_output()
            }
        };
        labgob::encode(&output).expect("it can be encoded").into()
    }
}

/// Converts a configuration to the type that is sent to the test process.
fn to_message(config: Config) -> Configuration {
    Configuration { num: config.num, shards: config.shards.to_vec(), groups: config.groups }
}

/// Converts the result of a clerk's `join`, `leave` or `move_shard` to a `CtrlerOutput`. Depending
/// on the solution, these methods return either `()` or a `Result` with a configuration.
trait IntoOutput {
    fn into_output(self) -> CtrlerOutput;
}

impl IntoOutput for () {
    fn into_output(self) -> CtrlerOutput {
        Ok(None)
    }
}

impl<E: Display> IntoOutput for Result<Config, E> {
    fn into_output(self) -> CtrlerOutput {
        self.map(|config| Some(to_message(config))).map_err(|refusal| refusal.to_string())
    }
}
