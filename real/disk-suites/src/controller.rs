//! The controller of Lab 4A on a disk.

use clients::{OpaqueCall, opaque_call};
use cluster::ServerHandle;
use kvraft_durable::DurableServer;
use labrpc::End;
use raft::{Persister, ServerId};
use shardctrler::{ConfigNum, ShardCtrler};
use shardctrler_tests::{Adapter, Clerk, RunningServers};
use simulator::Sim;

use crate::{history::check_same_history, link_server};

/// The size at which the lab's controller trims its log.
const LOG_BYTES_MAX: usize = 1 << 16;

pub(crate) type ShardCtrlerServer = DurableServer<ShardCtrler>;

/// Starts the servers of the controller, and the lab's clerks.
pub struct Controller;

impl Adapter for Controller {
    fn start_server(&self, peers: &[End], me: ServerId, persister: Persister) -> ServerHandle {
        let peers = peers.iter().map(End::client).collect();
        let server = ShardCtrlerServer::on_storage(peers, me, persister, Some(LOG_BYTES_MAX));
        link_server(server, DurableServer::raft, DurableServer::services, DurableServer::kill)
    }

    fn new_clerk(&self, servers: &[End]) -> Box<dyn Clerk> {
        shardctrler_suite::LinkedSolution.new_clerk(servers)
    }

    fn inspect_histories<'a>(
        &self,
        sim: &'a Sim,
        servers: RunningServers<'a>,
        newest: ConfigNum,
    ) -> Option<OpaqueCall<'a, ()>> {
        Some(opaque_call(check_same_history(sim, servers, newest)))
    }
}
