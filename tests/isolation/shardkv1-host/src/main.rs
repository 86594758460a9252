//! The process of one server, or of all clerks and controllers, of Lab 5 of Spring 2026.

use std::{process::ExitCode, sync::Arc};

use bytes::Bytes;
use isolation_host::{Client, Clients, Constructors, Server, StartArgs};
use isolation_protocol::{
    decode_trusted, encode,
    service::ShardKvArgs,
    spring_2026::{Shardkv1Call as Call, Shardkv1Client},
};
use kvsrv1_host::call_clerk;
use shardkv1::{Clerk, MakeEnd, ShardCtrler, ShardServer, shardcfg::ShardConfig};

fn main() -> ExitCode {
    isolation_host::run(Constructors {
        server: start_server,
        clerk: |_| Clients::<HostedClient>::operations(),
    })
}

fn start_server(args: StartArgs) -> Server {
    let ShardKvArgs { raft_state_bytes_max, gid } = decode_trusted(&args.lab);
    let maxraftstate = raft_state_bytes_max.map(|bytes| bytes as usize);
    let server = ShardServer::start(gid, args.peers(), args.me, args.persister, maxraftstate);
    // A solution may stop its tasks when the last handle is dropped.
    let server = Box::leak(Box::new(server));
    raft_host::replicated_server(server.raft(), server.services())
}

enum HostedClient {
    Clerk(Box<Clerk>),
    Controller(ShardCtrler),
}

impl Client for HostedClient {
    type New = Shardkv1Client;
    type Call = Call;

    fn new(number: u64, new: Shardkv1Client, others: &mut Clients<Self>) -> Self {
        let make_end: MakeEnd = Arc::new(move |server| isolation_host::make_end(number, server));
        match new {
            Shardkv1Client::Controller => Self::Controller(ShardCtrler::new(make_end)),
            Shardkv1Client::Clerk(controller) => {
                let Some(Self::Controller(controller)) = others.take(controller) else {
                    unreachable!("the test gives each clerk a new controller")
                };
                Self::Clerk(Box::new(Clerk::new(make_end, controller)))
            }
        }
    }

    async fn call(&mut self, call: Call) -> Bytes {
        match (self, call) {
            (Self::Clerk(clerk), Call::Kv(call)) => call_clerk(&mut **clerk, call).await,
            (Self::Clerk(clerk), Call::Leader(gid)) => encode(&clerk.leader(gid)),
            (Self::Clerk(_), call) => unreachable!("a clerk has no method {call:?}"),
            (Self::Controller(controller), call) => call_controller(controller, call).await,
        }
    }
}

async fn call_controller(controller: &mut ShardCtrler, call: Call) -> Bytes {
    let parse = |json: &str| ShardConfig::from_json(json).expect("the test sent a configuration");
    match call {
        Call::Query => return encode(&controller.query().await.to_json()),
        Call::InitConfig(config) => _ = controller.init_config(parse(&config)).await,
        Call::ChangeConfigTo(new) => _ = controller.change_config_to(parse(&new)).await,
        Call::InitController => _ = controller.init_controller().await,
        Call::Kv(_) | Call::Leader(_) => unreachable!("a controller has no method {call:?}"),
    }
    encode(&())
}
