//! Registers a group with the controller.
//!
//! A group fetches its first configuration only after the controller has accepted its ID.
//! Otherwise, a group that has lost all its data directories would start afresh and serve its
//! shards as if they were empty.

use std::sync::Arc;

use kvraft::{
    clerk::{Group, ROUND_PAUSE},
    real_server::registration::{RegistrationEnd, RegistrationServiceClient},
    service::{Reply, ServiceEnd},
    session::Request,
};
use labrpc::{End, Server, Service};
use raft::Raft;
use shardctrler::{Command, Gid, ShardCtrler};
use tarpc::context;
use tokio::sync::watch;

/// One server's registration of its group with the controller.
pub struct Registration {
    gid: Gid,
    controller: Vec<End>,
    is_accepted: watch::Sender<bool>,
}

impl Registration {
    /// Creates a registration. `controller` holds one endpoint per controller server.
    pub fn new(gid: Gid, controller: Vec<End>) -> Registration {
        Registration { gid, controller, is_accepted: watch::Sender::new(false) }
    }

    /// Returns endpoints for the controller that delay a query for configuration 1 until the
    /// group's ID has been accepted. Queries for later configurations are not delayed, because a
    /// group that sends them still has its data.
    pub fn guarded_controller(&self) -> Vec<End> {
        self.controller
            .iter()
            .map(|server| self.guard_controller_endpoint(server.client()))
            .collect()
    }

    /// Wraps one endpoint of the controller as [`Registration::guarded_controller`] describes.
    fn guard_controller_endpoint(&self, server: ServiceEnd<ShardCtrler>) -> End {
        let is_accepted = self.is_accepted.subscribe();
        let service = Service::new("Rsm", move |context, request: Request<Command>| {
            let (server, mut is_accepted) = (server.clone(), is_accepted.clone());
            async move {
                let is_first = request.command == Command::Query { num: 1 };
                if is_first && is_accepted.wait_for(|is_accepted| *is_accepted).await.is_err() {
                    return Ok(Reply::NotLeader);
                }
                Ok(server.ask(context, request).await.unwrap_or(Reply::NotLeader))
            }
        });
        End::local(Arc::new(Server::new().with(service)))
    }

    /// Waits until the group of `raft` has an ID, and registers that ID. Retries forever.
    ///
    /// # Errors
    /// Returns an error if the group has joined under another ID. The server should then exit.
    pub async fn register(&self, raft: &Raft) -> anyhow::Result<()> {
        let (gid, id) = (self.gid, raft.group_id().await);
        let servers =
            self.controller.iter().map(|server| RegistrationServiceClient::from(server.client()));
        let mut controller = Group::new(servers.collect());
        let ask = async |server: RegistrationServiceClient<RegistrationEnd>| {
            server.register(context::current(), gid, id).await
        };
        let is_accepted = loop {
            match controller.ask_all(&ask).await {
                Some(is_accepted) => break is_accepted,
                None => tokio::time::sleep(ROUND_PAUSE).await,
            }
        };
        anyhow::ensure!(
            is_accepted,
            "group {gid} first joined the cluster with data directories other than the current \
             ones. Start its servers on the original directories. If those are lost for good, stop the \
                 servers, run `kvctl leave --abandon {gid}`, and start a new group with \
                 another number on empty directories"
        );
        self.is_accepted.send_replace(true);
        Ok(())
    }
}
