//! Puts the solution's servers and clerks behind the traits through which the tests call them.

use std::any::Any;

use clients::{OpaqueCall, opaque_call};
use cluster::{Opaque, ServerHandle, link_server};
use labrpc::End;
use raft::{Persister, ServerId};
use shardctrler::{Config, ShardCtrlerServer};
use shardctrler_tests::{
    Adapter, Answer, Groups, Solution,
    common::{self, ConfigNum, Gid},
};

use crate::interface::{self, Clerk, Server};

/// The solution in the crate `shardctrler`.
#[derive(Clone, Copy, Debug)]
pub struct LinkedSolution;

impl Adapter for LinkedSolution {
    fn start_server(&self, peers: &[End], me: ServerId, persister: Persister) -> ServerHandle {
        Self::to_handle(Server::start(peers.iter().map(End::client).collect(), me, persister))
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

impl Solution for LinkedSolution {
    type Server = ShardCtrlerServer;
    type Clerk = shardctrler::Clerk;
    type Config = Config;

    fn adapter() -> &'static dyn Adapter {
        &Self
    }

    fn from_handle(handle: ServerHandle) -> ShardCtrlerServer {
        handle.downcast::<ShardCtrlerServer>().clone()
    }

    fn to_handle(server: ShardCtrlerServer) -> ServerHandle {
        link_server(server, Server::raft, Server::services, Server::kill)
    }

    fn inner_clerk(clerk: &mut dyn shardctrler_tests::Clerk) -> &mut shardctrler::Clerk {
        let clerk: &mut dyn Any = clerk;
        clerk.downcast_mut::<LinkedClerk>().expect("`new_clerk` has created it").0.get_mut()
    }

    fn from_common(config: common::Config) -> Config {
        interface::from_common(config)
    }

    fn to_common(config: &Config) -> common::Config {
        interface::to_common(config)
    }
}

struct LinkedClerk(Opaque<shardctrler::Clerk>);

impl shardctrler_tests::Clerk for LinkedClerk {
    fn query(&mut self, num: ConfigNum) -> OpaqueCall<'_, common::Config> {
        opaque_call(async move { interface::to_common(&Clerk::query(self.0.get_mut(), num).await) })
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
    opaque_call(async { Ok(call.await?.as_ref().map(interface::to_common)) })
}
