//! Calls each method of the solution in one place, so that a wrong signature gets one error, which
//! shows that method. The lab's page describes the methods.

use cluster::ServerControls;
use kvraft1::{Clerk, KvServer, rsm::Rsm};
use kvsrv1_suite::{OpaqueCall, opaque_call};
use labrpc::End;
use raft::{Persister, Raft, RaftEnd, ServerId};

use crate::{Counter, Server, counter::Command};

/// The solution's `Rsm`, with a counter as its state machine.
#[derive(Clone)]
pub(crate) struct CounterRsm(Rsm<Counter>);

impl CounterRsm {
    pub(crate) fn make(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
        counter: Counter,
    ) -> Self {
        Self(Rsm::make(peers, me, persister, maxraftstate, counter))
    }

    /// Submits a command. The error says only that this server is not the leader.
    pub(crate) fn submit(&self, command: Command) -> OpaqueCall<'_, Result<Option<u64>, ()>> {
        opaque_call(async move { self.0.submit(command).await.map_err(drop) })
    }

    pub(crate) fn raft(&self) -> &Raft {
        self.0.raft()
    }

    pub(crate) fn kill(&self) {
        self.0.kill();
    }
}

impl Server for KvServer {
    fn boot(
        _: u64,
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> (Self, ServerControls) {
        let server: KvServer = KvServer::start(peers, me, persister, maxraftstate);
        let raft: &Raft = server.raft();
        let services: labrpc::Server = server.services();
        let killed = server.clone();
        let controls = ServerControls::new(raft, services, move || killed.kill());
        (server, controls)
    }
}

pub(crate) fn new_clerk(servers: &[End]) -> Clerk {
    Clerk::new(servers)
}

/// Returns the server that the clerk believes to be the leader.
pub(crate) fn leader_known_to(clerk: &Clerk) -> usize {
    clerk.leader()
}
