//! The RPC services of `ctrlerd`.

use std::sync::Arc;

use kvraft::{
    clerk::Identity,
    service::{Reply, ServiceEnd},
    session::Request,
};
use kvraft_durable::DurableServer;
use labrpc::Service;
use labrpc_tcp::local_end;
use server_process::registration::{Application, ControllerView, RegistryService};
use shardctrler::Gid;
use tarpc::{context::Context, server::Serve};

use crate::{registry::ControllerWithGroupIds, stored::Command};

/// Returns the services for clerks, groups and `kvctl`.
pub(crate) fn all(server: &DurableServer<ControllerWithGroupIds>) -> labrpc::Server {
    let handler = Handler { server: server.clone(), process: rand::random() };
    labrpc::Server::new()
        .with(clerk_service(server))
        .with(Service::new("RegistryService", move |context, request| {
            RegistryService::serve(handler.clone()).serve(context, request)
        }))
}

/// Returns the lab's service for clerks, except that a Join is logged as [`Command::JoinNew`].
fn clerk_service(server: &DurableServer<ControllerWithGroupIds>) -> Service {
    let lab: ServiceEnd<ControllerWithGroupIds> = local_end(Arc::new(server.services())).client();
    Service::new("Rsm", move |context, mut request: Request<Command>| {
        if let Command::Join { servers } = request.command {
            request.command = Command::JoinNew { servers };
        }
        let lab = lab.clone();
        async move { Ok(lab.ask(context, request).await.unwrap_or(Reply::NotLeader)) }
    })
}

#[derive(Clone)]
struct Handler {
    server: DurableServer<ControllerWithGroupIds>,
    process: u64,
}

impl Handler {
    /// Returns whether the command was accepted, or `None` if this server is not the leader.
    async fn submit(&self, command: Command) -> Option<bool> {
        let request = Identity::new().request(command);
        Some(self.server.rsm().submit(request).await.ok()??.is_ok())
    }
}

impl RegistryService for Handler {
    async fn admit(self, _: Context, application: Application) -> Option<bool> {
        self.submit(Command::Apply(application)).await
    }

    async fn readdress(
        self,
        _: Context,
        gid: Gid,
        addresses: Vec<String>,
    ) -> Option<Result<(), String>> {
        if self.submit(Command::Readdress { gid, addresses: addresses.clone() }).await? {
            return Some(Ok(()));
        }
        // If the obstacle has disappeared in the meantime, `None` makes the caller try again.
        let checked = self
            .server
            .rsm()
            .inspect(|state| state.machine().addresses_to_replace(gid, &addresses));
        checked.err().map(Err)
    }

    async fn view(self, _: Context) -> ControllerView {
        self.server.rsm().inspect(|state| state.machine().view(self.process))
    }
}
