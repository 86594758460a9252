//! The process of one server, or of all clerks, of Lab 4 of Spring 2026.

use std::process::ExitCode;

use bytes::Bytes;
use isolation_host::{Client, Clients, Constructors, Operations, Server, StartArgs, make_end};
use isolation_protocol::{
    decode_trusted, encode,
    spring_2026::{Kvraft1Call, Kvraft1Server},
};
use kvraft1::{
    Clerk, KvServer,
    rsm::{Rsm, StateMachine},
};
use kvraft1_suite::Counter;
use labgob::{DecodeError, Decoder};
use labrpc::End;
use raft_host::replicated_server;

fn main() -> ExitCode {
    isolation_host::run(Constructors {
        server: start_server,
        clerk: |_| Clients::<HostedClerk>::operations(),
    })
}

fn start_server(args: StartArgs) -> Server {
    let Kvraft1Server { is_counter, maxraftstate } = decode_trusted(&args.lab);
    if is_counter {
        return start_counter(args, maxraftstate);
    }
    let server = KvServer::start(args.peers(), args.me, args.persister, maxraftstate);
    // A solution may stop its tasks when the last handle is dropped.
    let server = Box::leak(Box::new(server));
    replicated_server(server.raft(), server.services())
}

fn start_counter(args: StartArgs, maxraftstate: Option<usize>) -> Server {
    let counter = ReportingCounter { counter: Counter::default(), test: args.ends[0].clone() };
    let rsm = Rsm::make(args.peers(), args.me, args.persister, maxraftstate, counter);
    let server = replicated_server(rsm.raft(), labrpc::Server::new().with(rsm.raft().service()));
    let submit: Operations = Box::new(move |command| {
        let rsm = rsm.clone();
        Box::pin(async move { encode(&rsm.submit(decode_trusted(&command)).await.ok()) })
    });
    Server { operations: Some(submit), ..server }
}

/// The tests' counter. It sends each new state to the test, which compares the servers' values.
struct ReportingCounter {
    counter: Counter,
    test: End,
}

impl ReportingCounter {
    fn report(&self) {
        let mut state = Vec::new();
        self.counter.snapshot(&mut state);
        // The request is sent at once, and has no reply.
        drop(self.test.forward("StateMachine.restore", state));
    }
}

impl StateMachine for ReportingCounter {
    type Command = <Counter as StateMachine>::Command;
    type Output = <Counter as StateMachine>::Output;

    fn apply(&mut self, command: Self::Command) -> Self::Output {
        let output = self.counter.apply(command);
        self.report();
        output
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        self.counter.snapshot(out);
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.counter.restore(from).inspect(|()| self.report())
    }
}

struct HostedClerk(Clerk);

impl Client for HostedClerk {
    type New = Vec<String>;
    type Call = Kvraft1Call;

    fn new(number: u64, servers: Vec<String>, _: &mut Clients<Self>) -> Self {
        let ends: Vec<End> = servers.iter().map(|server| make_end(number, server)).collect();
        Self(Clerk::new(&ends))
    }

    async fn call(&mut self, call: Kvraft1Call) -> Bytes {
        match call {
            Kvraft1Call::Kv(call) => kvsrv1_host::call_clerk(&mut self.0, call).await,
            Kvraft1Call::Leader => encode(&self.0.leader()),
        }
    }
}
