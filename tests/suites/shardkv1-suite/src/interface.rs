//! Calls each method of the solution in one place, so that a wrong signature gets one error, which
//! shows that method. The lab's page describes the methods.

use std::sync::Arc;

use cluster::ServerControls;
use kvraft1_suite::Server;
use kvsrv1_suite::{OpaqueCall, opaque_call};
use raft::{Persister, Raft, RaftEnd, ServerId};
use shardkv1::{
    Clerk, MakeEnd, ShardCtrler, ShardServer,
    shardcfg::{Gid, ShardConfig},
};

/// A marker type that tells the harness how to start a server of a replica group.
#[derive(Clone)]
pub(crate) struct GroupServer;

impl Server for GroupServer {
    fn boot(
        gid: Gid,
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> (Self, ServerControls) {
        // A solution may also return its server in an `Arc`.
        let server: Arc<ShardServer> =
            ShardServer::start(gid, peers, me, persister, maxraftstate).into();
        let raft: &Raft = server.raft();
        let services: labrpc::Server = server.services();
        let killed = server.clone();
        (GroupServer, ServerControls::new(raft, services, move || killed.kill()))
    }
}

/// The solution's controller.
pub(crate) struct SolutionController(ShardCtrler);

impl SolutionController {
    pub(crate) fn new(make_end: MakeEnd) -> Self {
        Self(ShardCtrler::new(make_end))
    }

    pub(crate) fn init_config(&mut self, config: ShardConfig) -> OpaqueCall<'_, ()> {
        opaque_call(async move { _ = self.0.init_config(config).await })
    }

    pub(crate) fn query(&mut self) -> OpaqueCall<'_, ShardConfig> {
        opaque_call(self.0.query())
    }

    pub(crate) fn change_config_to(&mut self, new: ShardConfig) -> OpaqueCall<'_, ()> {
        opaque_call(self.0.change_config_to(new))
    }

    pub(crate) fn init_controller(&mut self) -> OpaqueCall<'_, ()> {
        opaque_call(self.0.init_controller())
    }
}

pub(crate) fn new_clerk(make_end: MakeEnd, controller: SolutionController) -> Clerk {
    Clerk::new(make_end, controller.0)
}

/// Returns the server of the group `gid` that the clerk believes to be its leader.
pub(crate) fn leader_known_to(clerk: &Clerk, gid: Gid) -> Option<usize> {
    clerk.leader(gid)
}
