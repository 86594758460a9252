//! Registers a group with the controller.
//!
//! A group fetches its first configuration only after the controller has accepted its ID.
//! Otherwise, a group that has lost all its data directories would start afresh and serve its
//! shards as if they were empty.

use std::sync::Arc;

use kvraft::{
    clerk::{Group, ROUND_PAUSE},
    service::{Reply, ServiceEnd},
    session::Request,
};
use labrpc::{End, Server, Service};
use labrpc_tcp::local_end;
use shardctrler::{Command, Gid, ShardCtrler};
use tarpc::context;
use tokio::sync::watch;

use server_process::registration::{Application, RegistryEnd, RegistryServiceClient};
use shardkv::TransferId;

use super::{GroupServer, controller::checked_controller};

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
            .map(|server| self.guard_controller_endpoint(checked_controller(server).client()))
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
        local_end(Arc::new(Server::new().with(service)))
    }

    /// Registers the group of `server`, once the server knows whether the group has data. A
    /// restored group replaces the ID that the controller has recorded.
    ///
    /// # Errors
    /// Returns an error if the group has joined with other directories, or has data that the
    /// controller does not know. The server should then exit.
    ///
    /// # Cancel safety
    /// If the future is dropped, the controller may still record the ID. Calling this again is
    /// harmless.
    pub async fn register_server(&self, server: &GroupServer) -> anyhow::Result<()> {
        let (gid, id) = (self.gid, server.raft().group_id().await);
        let has_data = || server.inspect(|group| group.config.num > 0);
        // A server that sees no data may only be behind. Once a command that it has submitted is
        // applied, so is every earlier entry, and the group really has none. The command deletes a
        // transfer of configuration 0, which has no transfers, so it changes nothing.
        let no_op = super::Command::Delete(TransferId { shard: 0, num: 0 });
        while !has_data() && server.rsm().submit(no_op.clone()).await.is_err() {
            tokio::time::sleep(ROUND_PAUSE).await;
        }
        let restored_from = server.raft().group_report().restored_from;
        let application = Application { gid, id, has_data: has_data(), restored_from };
        if !Registration::apply(&self.controller, &application).await {
            let refusal = Registration::describe_refusal(gid);
            anyhow::ensure!(application.has_data, refusal);
            anyhow::bail!(
                "the controller does not know the data of group {gid}. Check --controller, and \
                 that the controller runs on its original data directories. Otherwise, {refusal}"
            );
        }
        tracing::info!("the controller has accepted group {gid}");
        self.is_accepted.send_replace(true);
        Ok(())
    }

    /// Explains what to do about a group that the controller has refused.
    pub fn describe_refusal(gid: Gid) -> String {
        format!(
            "group {gid} has run on data directories other than its current ones. Start its \
             servers on those directories. If the current ones are older, and you give up any later \
             writes, start the servers on the result of `kvctl restore OUT DIR…`. If the data is \
             lost for good, stop the servers, run `kvctl leave --abandon {gid}`, and start a new \
             group with another number on empty directories"
        )
    }

    /// Returns whether the controller accepts an application. Retries forever.
    ///
    /// # Cancel safety
    /// If the future is dropped, the controller may still record the ID.
    pub async fn apply(controller: &[End], application: &Application) -> bool {
        let servers = controller.iter().map(|server| RegistryServiceClient::from(server.client()));
        let mut controller = Group::new(servers.collect());
        let ask = async |server: RegistryServiceClient<RegistryEnd>| {
            server.admit(context::current(), application.clone()).await
        };
        loop {
            match controller.ask_all(&ask).await {
                Some(is_accepted) => return is_accepted,
                None => tokio::time::sleep(ROUND_PAUSE).await,
            }
        }
    }
}
