//! Calls each method of the solution in one place, so that a wrong signature gets one error, which
//! shows that method. The lab's page describes the methods.

use std::sync::Arc;

use cluster::{ServerHandle, link_server};
use kvsrv1_suite::link_clerk;
use kvsrv1_tests::{OpaqueCall, api, opaque_call};
use raft::{Persister, RaftEnd, ServerId};
use shardkv1::{
    Clerk, MakeEnd, ShardCtrler, ShardServer,
    shardcfg::{Gid, ShardConfig},
};

pub(crate) fn start_server(
    gid: Gid,
    peers: Vec<RaftEnd>,
    me: ServerId,
    persister: Persister,
    maxraftstate: Option<usize>,
) -> ServerHandle {
    // A solution may also return its server in an `Arc`.
    let server: Arc<ShardServer> =
        ShardServer::start(gid, peers, me, persister, maxraftstate).into();
    link_server(server, |server| server.raft(), |server| server.services(), |server| server.kill())
}

pub(crate) fn new_controller(make_end: MakeEnd) -> ShardCtrler {
    ShardCtrler::new(make_end)
}

pub(crate) fn init_config(controller: &mut ShardCtrler, config: ShardConfig) -> OpaqueCall<'_, ()> {
    opaque_call(async move { _ = controller.init_config(config).await })
}

pub(crate) fn query(controller: &mut ShardCtrler) -> OpaqueCall<'_, ShardConfig> {
    opaque_call(controller.query())
}

pub(crate) fn change_config_to(
    controller: &mut ShardCtrler,
    new: ShardConfig,
) -> OpaqueCall<'_, ()> {
    opaque_call(controller.change_config_to(new))
}

pub(crate) fn init_controller(controller: &mut ShardCtrler) -> OpaqueCall<'_, ()> {
    opaque_call(controller.init_controller())
}

pub(crate) fn new_clerk(make_end: MakeEnd, controller: ShardCtrler) -> api::Clerk {
    let clerk: Clerk = Clerk::new(make_end, controller);
    link_clerk(clerk)
}

/// Returns the server of the group `gid` that the clerk believes to be its leader.
pub(crate) fn leader_known_to(clerk: &Clerk, gid: Gid) -> Option<usize> {
    clerk.leader(gid)
}
