//! The protocol between the reference's controller and its clerks, which lets tests imitate a
//! controller.

use kvraft::{service::Reply, session::Request};
use labrpc::Service;
use shardctrler::{Command, Config as Configuration, ConfigNum, Refusal};

/// The name of the service that a controller's clerk calls.
const CONTROLLER_SERVICE_NAME: &str = "Rsm";

/// Returns a service that answers every Query by calling `config`.
pub(super) fn query_service(
    config: impl Fn(ConfigNum) -> Configuration + Send + Sync + 'static,
) -> Service {
    Service::new(CONTROLLER_SERVICE_NAME, move |_context, request: Request<Command>| {
        let Command::Query { num } = request.command else {
            panic!(
                "a scripted controller does not accept {:?}: write the change into the script",
                request.command
            );
        };
        let config = config(num);
        async move { Ok(Reply::Done(Ok::<_, Refusal>(config))) }
    })
}
