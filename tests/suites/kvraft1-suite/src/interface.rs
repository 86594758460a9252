//! Calls each method of the solution in one place, so that a wrong signature gets one error, which
//! shows that method. The lab's page describes the methods.

#![allow(
    clippy::redundant_closure_for_method_calls,
    reason = "a closure accepts every receiver that a solution's method may have"
)]

use cluster::{ServerHandle, link_server};
use kvraft1::{
    Clerk, KvServer,
    rsm::{Rsm, StateMachine},
};
use kvraft1_tests::Command;
use kvsrv1_suite::link_clerk;
use kvsrv1_tests::{OpaqueCall, api, opaque_call};
use labgob::{DecodeError, Decoder};
use labrpc::{End, Server};
use raft::{Persister, RaftEnd, ServerId};

/// The state machine of the tests of `rsm`.
#[derive(Default)]
pub struct Counter(pub(crate) kvraft1_tests::Counter);

impl StateMachine for Counter {
    type Command = Command;
    type Output = Option<u64>;

    fn apply(&mut self, command: Command) -> Option<u64> {
        self.0.apply(command)
    }

    fn snapshot(&self, out: &mut Vec<u8>) {
        self.0.snapshot(out);
    }

    fn restore(&mut self, from: &mut Decoder<'_>) -> Result<(), DecodeError> {
        self.0.restore(from)
    }
}

pub(crate) fn start_counter(
    peers: Vec<RaftEnd>,
    me: ServerId,
    persister: Persister,
    maxraftstate: Option<usize>,
    counter: Counter,
) -> ServerHandle {
    let rsm: Rsm<Counter> = Rsm::make(peers, me, persister, maxraftstate, counter);
    let services = |rsm: &Rsm<Counter>| Server::new().with(rsm.raft().service());
    link_server(rsm, |rsm| rsm.raft(), services, |rsm| rsm.kill())
}

pub(crate) fn submit(
    rsm: &Rsm<Counter>,
    command: Command,
) -> OpaqueCall<'_, Result<Option<u64>, ()>> {
    opaque_call(async move { rsm.submit(command).await.map_err(drop) })
}

pub(crate) fn start_server(
    peers: Vec<RaftEnd>,
    me: ServerId,
    persister: Persister,
    maxraftstate: Option<usize>,
) -> ServerHandle {
    let server: KvServer = KvServer::start(peers, me, persister, maxraftstate);
    link_server(server, |server| server.raft(), |server| server.services(), |server| server.kill())
}

pub(crate) fn new_clerk(servers: &[End]) -> api::Clerk {
    let clerk: Clerk = Clerk::new(servers);
    link_clerk(clerk)
}

/// Returns the server that the clerk believes to be the leader.
pub(crate) fn leader_known_to(clerk: &Clerk) -> usize {
    clerk.leader()
}
