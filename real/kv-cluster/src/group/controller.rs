//! The queries that a server's clerks send to the controller.

use std::sync::Arc;

use kvraft::{
    service::{Reply, ServiceEnd},
    session::Request,
};
use labrpc::{End, Server, Service};
use labrpc_tcp::local_end;
use shardctrler::{Command, ShardCtrler};

/// Wraps an endpoint of the controller for a clerk inside a server. A clerk panics if a reply
/// cannot be decoded or a query is refused, so this endpoint makes it try the next server.
pub(crate) fn checked_controller(server: &End) -> End {
    let server: ServiceEnd<ShardCtrler> = server.client();
    let service = Service::new("Rsm", move |context, request: Request<Command>| {
        let (server, is_query) = (server.clone(), matches!(request.command, Command::Query { .. }));
        async move {
            Ok(match server.ask(context, request).await {
                Ok(Reply::Done(Err(refusal))) if is_query => {
                    tracing::warn!("a server of the controller has refused a query: {refusal}");
                    Reply::NotLeader
                }
                reply => reply.unwrap_or(Reply::NotLeader),
            })
        }
    });
    local_end(Arc::new(Server::new().with(service)))
}
