//! A server for any service on a disk. It combines Raft, the replicated state machine, the session
//! table and the RPC handlers.

use std::sync::Arc;

use kvraft::{
    service::{Reply, SERVICE_NAME, reply_from_output},
    session::{ExactlyOnce, Request},
};
use labrpc::Service;
use raft::{RaftEnd, ServerId};
use raft_disk::Storage;
use raft_durable::{DurableRaft, OpenError, RunningServer, ServerConfig};

use crate::{DurableMachine, DurableRsm, trial::write_snapshot_with_trial};

/// A server. Clones are handles to the same server. The lab's [`kvraft::Clerk`] is its client.
pub struct DurableServer<S: DurableMachine> {
    rsm: DurableRsm<ExactlyOnce<S>>,
}

impl<S: DurableMachine> Clone for DurableServer<S> {
    fn clone(&self) -> Self {
        DurableServer { rsm: self.rsm.clone() }
    }
}

impl<S: DurableMachine + Default> DurableServer<S> {
    /// Checks and opens the data directory, restores the state machine from it, and serves clerks
    /// and peers over TCP. The log is replaced by a snapshot before it reaches `log_bytes_max`.
    /// A new group waits for [`DurableRaft::allow_founding`]. The program should exit when
    /// [`RunningServer::failure`] returns.
    ///
    /// # Errors
    /// Fails if the directory belongs to another group or cannot be opened, or if the address
    /// cannot be bound.
    ///
    /// # Panics
    /// Panics if a stored type has changed; see [`DurableRsm::on_storage`].
    ///
    /// # Cancel safety
    /// Dropping the future releases the port and the directory.
    pub async fn open(
        config: ServerConfig,
        log_bytes_max: usize,
    ) -> Result<(Self, RunningServer), OpenError> {
        let prepared = config.prepare().await?;
        let (peers, me, persister) = prepared.raft_arguments();
        let server = Self::on_storage(peers, me, persister, Some(log_bytes_max));
        let running = prepared.serve(server.raft(), server.services());
        running.warn_of_long_waits();
        Ok((server, running))
    }

    /// Like [`kvraft::Server::start`], for any storage. Use [`DurableServer::open`] for a real disk.
    ///
    /// A small snapshot is restored on trial into another default state machine before it replaces
    /// the log. If that fails, the server panics and stops.
    pub fn on_storage(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: impl Into<Storage>,
        log_bytes_max: Option<usize>,
    ) -> Self {
        let (machine, write) = (ExactlyOnce::new(S::default()), write_snapshot_with_trial);
        let rsm =
            DurableRsm::with_snapshot_writer(peers, me, persister, log_bytes_max, machine, write);
        DurableServer { rsm }
    }
}

impl<S: DurableMachine> DurableServer<S> {
    /// Returns the replicated state machine.
    pub fn rsm(&self) -> &DurableRsm<ExactlyOnce<S>> {
        &self.rsm
    }

    /// Returns the underlying Raft server.
    pub fn raft(&self) -> &DurableRaft {
        self.rsm.raft()
    }

    /// Returns this server's RPC services: one for clerks, and Raft's for the other servers.
    pub fn services(&self) -> labrpc::Server {
        // Every request clones this handle, and cloning an `Arc` is cheaper than cloning a server.
        let server = Arc::new(self.clone());
        let service = Service::new(SERVICE_NAME, move |_context, request| {
            let server = server.clone();
            async move { Ok(server.handle_request(request).await) }
        });
        self.raft().add_services(labrpc::Server::new().with(service))
    }

    /// Stops the server. See [`kvraft::Rsm::kill`].
    pub fn kill(&self) {
        self.rsm.kill();
    }

    /// Executes a clerk's request. A read bypasses the log and the session table if it can.
    async fn handle_request(&self, request: Request<S::Command>) -> Reply<S::Output> {
        if S::is_read(&request.command) {
            let command = request.command.clone();
            if let Some(output) = self.rsm.read(|state| state.parts_mut().0.apply(command)).await {
                return Reply::Done(output);
            }
        }
        reply_from_output(self.rsm.submit(request).await.ok().flatten())
    }
}
