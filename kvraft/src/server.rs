//! A server for any service. It combines Raft, the replicated state machine, the session table and
//! the RPC handlers.

use raft::{Persister, Raft, RaftEnd, ServerId};

use crate::{machine::StateMachine, rsm::Rsm, service::create_rpc_service, session::ExactlyOnce};

/// A server. Clones are handles to the same server.
pub struct Server<S: StateMachine> {
    rsm: Rsm<ExactlyOnce<S>>,
}

impl<S: StateMachine> Clone for Server<S> {
    fn clone(&self) -> Self {
        Server { rsm: self.rsm.clone() }
    }
}

impl<S: StateMachine + Default> Server<S> {
    /// Starts a server and returns immediately. The state machine is restored from `persister`, or
    /// starts with its default value. `raft_state_bytes_max` is the labs' `maxraftstate`. `None`
    /// corresponds to -1 there, and means that no snapshots are taken.
    ///
    /// # Panics
    /// Panics if the stored snapshot cannot be decoded. See [`Rsm::make`].
    pub fn start(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        raft_state_bytes_max: Option<usize>,
    ) -> Server<S> {
        Server::start_with(peers, me, persister, raft_state_bytes_max, S::default())
    }
}

impl<S: StateMachine> Server<S> {
    /// Like `start`, but uses `machine` as the initial state.
    pub fn start_with(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        raft_state_bytes_max: Option<usize>,
        machine: S,
    ) -> Server<S> {
        let machine = ExactlyOnce::new(machine);
        Server { rsm: Rsm::make(peers, me, persister, raft_state_bytes_max, machine) }
    }

    /// Returns the replicated state machine.
    pub fn rsm(&self) -> &Rsm<ExactlyOnce<S>> {
        &self.rsm
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &Raft {
        self.rsm.raft()
    }

    /// Returns this server's RPC services: one for clerks, and Raft's for the other servers.
    pub fn services(&self) -> labrpc::Server {
        labrpc::Server::new().with(create_rpc_service(&self.rsm)).with(self.raft().service())
    }

    /// Stops the server. See [`Rsm::kill`].
    pub fn kill(&self) {
        self.rsm.kill();
    }
}
