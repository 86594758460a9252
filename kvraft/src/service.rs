//! The RPC between clerks and servers. It has a single method, which works for any state machine.
//!
//! Raft declares its RPCs with `#[tarpc::service]`. This service is written by hand instead,
//! because it is generic over the state machine and the macro does not support generics.

use labrpc::{ClientEnd, Service};
use serde::{Deserialize, Serialize};
use tarpc::RequestName;

pub use crate::type_checks::{assert_intact, assert_loggable};
use crate::{machine::StateMachine, rsm::Rsm, session::ExactlyOnce, session::Request};

/// Name of the service on the network.
pub const SERVICE_NAME: &str = "Rsm";

/// The answer to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply<T> {
    /// The request's output. A write was executed exactly once, but a read may have been repeated.
    Done(T),
    /// This server is not the leader, so try another server. The request may nevertheless be
    /// executed. An outdated request also gets this reply, even from the leader.
    NotLeader,
}

/// The endpoint through which a clerk calls one server.
pub type ServiceEnd<S> =
    ClientEnd<Request<<S as StateMachine>::Command>, Reply<<S as StateMachine>::Output>>;

impl<C> RequestName for Request<C> {
    fn name(&self) -> &str {
        "Rsm.submit"
    }
}

/// Creates the RPC service of one server.
pub(crate) fn create_rpc_service<S: StateMachine>(rsm: &Rsm<ExactlyOnce<S>>) -> Service {
    let rsm = rsm.clone();
    Service::new(SERVICE_NAME, move |_context, request: Request<S::Command>| {
        let rsm = rsm.clone();
        async move { Ok(handle_request(&rsm, request).await) }
    })
}

/// Executes a clerk's request. Returns when [`Rsm::submit`] does, so it stops waiting when the
/// server is no longer the leader.
async fn handle_request<S: StateMachine>(
    rsm: &Rsm<ExactlyOnce<S>>,
    request: Request<S::Command>,
) -> Reply<S::Output> {
    let output = rsm.submit(request).await.ok().flatten();
    reply_from_output(output)
}

/// Converts an output to a reply. An outdated request has no output, but its client has already had
/// the reply and is no longer waiting, so it does not matter what we send.
pub fn reply_from_output<T>(output: Option<T>) -> Reply<T> {
    output.map_or(Reply::NotLeader, Reply::Done)
}
