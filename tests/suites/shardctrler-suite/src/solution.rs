//! Puts the solution's servers and clerks behind the traits through which the tests call them.

use clients::{OpaqueCall, opaque_call};
use cluster::{Opaque, ServerHandle, link_server};
use labrpc::End;
use raft::{Persister, ServerId};
use shardctrler::ShardCtrlerServer;
use shardctrler_tests::{
    Adapter, Answer, Groups,
    common::{self, ConfigNum, Gid},
};

use crate::interface::{self, Clerk, Server};

/// The solution in the crate `shardctrler`.
#[derive(Clone, Copy, Debug)]
pub struct LinkedSolution;

impl Adapter for LinkedSolution {
    fn start_server(&self, peers: &[End], me: ServerId, persister: Persister) -> ServerHandle {
        let peers = peers.iter().map(End::client).collect();
        let server: ShardCtrlerServer = Server::start(peers, me, persister);
        link_server(server, Server::raft, Server::services, Server::kill)
    }

    fn new_clerk(&self, servers: &[End]) -> Box<dyn shardctrler_tests::Clerk> {
        Box::new(LinkedClerk(Opaque::new(Clerk::new(servers))))
    }

    #[cfg(feature = "inside")]
    fn inspect_histories<'a>(
        &self,
        sim: &'a simulator::Sim,
        servers: shardctrler_tests::RunningServers<'a>,
        newest: ConfigNum,
    ) -> Option<OpaqueCall<'a, ()>> {
        Some(opaque_call(crate::inside::history::check_same_history(sim, servers, newest)))
    }
}

struct LinkedClerk(Opaque<shardctrler::Clerk>);

impl shardctrler_tests::Clerk for LinkedClerk {
    fn query(&mut self, num: ConfigNum) -> OpaqueCall<'_, common::Config> {
        opaque_call(async move { interface::to_common(Clerk::query(self.0.get_mut(), num).await) })
    }

    fn join(&mut self, groups: Groups) -> OpaqueCall<'_, Answer> {
        convert_answer(Clerk::join(self.0.get_mut(), groups))
    }

    fn leave<'a>(&'a mut self, gids: &'a [Gid]) -> OpaqueCall<'a, Answer> {
        convert_answer(Clerk::leave(self.0.get_mut(), gids))
    }

    fn move_shard(&mut self, shard: usize, gid: Gid) -> OpaqueCall<'_, Answer> {
        convert_answer(Clerk::move_shard(self.0.get_mut(), shard, gid))
    }
}

fn convert_answer<'a>(
    call: impl Future<Output = interface::Answer> + Send + 'a,
) -> OpaqueCall<'a, Answer> {
    opaque_call(async { Ok(call.await?.map(interface::to_common)) })
}
