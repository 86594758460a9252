//! The protocol between the reference's controller and its clerks, which lets tests imitate a
//! controller.

use kvraft::{service::Reply, session::Request};
use labrpc::Service;
use shardctrler::{Command, Config as Configuration, Refusal};
use shardkv_tests::ConfigurationLookup;

/// The name of the service that a controller's clerk calls.
const CONTROLLER_SERVICE_NAME: &str = "Rsm";

/// Returns a service that answers every Query by calling `lookup`.
pub(super) fn query_service(lookup: ConfigurationLookup) -> Service {
    Service::new(CONTROLLER_SERVICE_NAME, move |_context, request: Request<Command>| {
        let Command::Query { num } = request.command else {
            panic!(
                "a scripted controller does not accept {:?}: write the change into the script",
                request.command
            );
        };
        let found = lookup(num);
        let config = Configuration { num: found.num, shards: found.shards, groups: found.groups };
        async move { Ok(Reply::Done(Ok::<_, Refusal>(config))) }
    })
}
