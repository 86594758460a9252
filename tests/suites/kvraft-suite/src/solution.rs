//! Puts the solution's servers and clerks behind the traits through which the tests call them.

use std::marker::PhantomData;

use clients::{OpaqueCall, opaque_call};
use cluster::{Opaque, ServerHandle, link_server};
use kvraft::{KvClerk, KvServer};
use kvraft_tests::{Adapter, Config, Settings};
use labrpc::End;
use raft::{Persister, ServerId};
use simulator::Sim;

use crate::interface::{Clerk, Server};

/// The solution in the crate `kvraft`.
pub(crate) struct LinkedSolution;

impl Adapter for LinkedSolution {
    fn start_server(
        &self,
        peers: &[End],
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> ServerHandle {
        start_server::<KvServer>(peers, me, persister, maxraftstate)
    }

    fn new_clerk(&self, servers: &[End]) -> Box<dyn kvraft_tests::Clerk> {
        Box::new(LinkedClerk(Opaque::new(Clerk::new(servers))))
    }
}

/// Runs the servers of another service, which have the type `S`.
pub struct Harness<S>(PhantomData<S>);

impl<S: Server> Harness<S> {
    /// Like [`Config::new`], but starts servers of the type `S`. Create their clerks from
    /// [`Config::allocate_clerk_endpoints`].
    #[allow(clippy::new_ret_no_self, reason = "all services have the same type of harness")]
    pub fn new(sim: &Sim, settings: Settings) -> Config {
        Config::new(sim, settings.with_service(start_server::<S>))
    }
}

fn start_server<S: Server>(
    peers: &[End],
    me: ServerId,
    persister: Persister,
    maxraftstate: Option<usize>,
) -> ServerHandle {
    let peers = peers.iter().map(End::client).collect();
    link_server(S::start(peers, me, persister, maxraftstate), S::raft, S::services, S::kill)
}

struct LinkedClerk(Opaque<KvClerk>);

impl kvraft_tests::Clerk for LinkedClerk {
    fn get<'a>(&'a mut self, key: &'a str) -> OpaqueCall<'a, String> {
        opaque_call(Clerk::get(self.0.get_mut(), key))
    }

    fn put<'a>(&'a mut self, key: &'a str, value: &'a str) -> OpaqueCall<'a, ()> {
        opaque_call(Clerk::put(self.0.get_mut(), key, value))
    }

    fn append<'a>(&'a mut self, key: &'a str, value: &'a str) -> OpaqueCall<'a, ()> {
        opaque_call(Clerk::append(self.0.get_mut(), key, value))
    }
}
