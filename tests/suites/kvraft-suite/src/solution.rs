//! Puts the solution's servers and clerks behind the traits through which the tests call them.

use std::{any::Any, marker::PhantomData};

use clients::{OpaqueCall, opaque_call};
use cluster::{Opaque, ServerHandle, link_server};
use kvraft::{KvClerk, KvServer};
use kvraft_tests::{Adapter, KvSolution, Solution};
use labrpc::End;
use raft::{Persister, ServerId};

use crate::interface::{Clerk, Server};

/// The service whose servers have the type `S`.
#[derive(Debug)]
pub struct LinkedSolution<S>(PhantomData<fn() -> S>);

pub(crate) fn register() {
    kvraft_tests::register(LinkedSolution::<KvServer>::adapter());
}

impl<S: Server> Adapter for LinkedSolution<S> {
    fn start_server(
        &self,
        peers: &[End],
        me: ServerId,
        persister: Persister,
        maxraftstate: Option<usize>,
    ) -> ServerHandle {
        let peers = peers.iter().map(End::client).collect();
        link_server(S::start(peers, me, persister, maxraftstate), S::raft, S::services, S::kill)
    }

    fn new_clerk(&self, servers: &[End]) -> Box<dyn kvraft_tests::Clerk> {
        Box::new(LinkedClerk(Opaque::new(Clerk::new(servers))))
    }
}

impl<S: Server> Solution for LinkedSolution<S> {
    type Server = S;

    fn adapter() -> &'static dyn Adapter {
        &Self(PhantomData)
    }

    fn from_handle(handle: ServerHandle) -> S {
        handle.downcast::<S>().clone()
    }
}

impl KvSolution for LinkedSolution<KvServer> {
    type Clerk = KvClerk;

    fn inner_clerk(clerk: &mut dyn kvraft_tests::Clerk) -> &mut KvClerk {
        let clerk: &mut dyn Any = clerk;
        clerk.downcast_mut::<LinkedClerk>().expect("`new_clerk` has created it").0.get_mut()
    }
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
