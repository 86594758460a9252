//! Puts the solution's servers and clerks behind the trait through which the tests call them.

use cluster::ServerHandle;
use kvraft1_tests::{Adapter, Command, StartArgs};
use kvsrv1_suite::linked_clerk;
use kvsrv1_tests::{OpaqueCall, api::Clerk};
use labrpc::End;

use crate::{Counter, interface};

/// The solution in the crate `kvraft1`.
pub(crate) struct LinkedSolution;

impl Adapter for LinkedSolution {
    fn start_counter(&self, args: StartArgs, counter: kvraft1_tests::Counter) -> ServerHandle {
        let StartArgs { peers, me, persister, maxraftstate, .. } = args;
        let peers = peers.iter().map(End::client).collect();
        interface::start_counter(peers, me, persister, maxraftstate, Counter(counter))
    }

    fn submit<'a>(
        &self,
        rsm: &'a ServerHandle,
        command: Command,
    ) -> OpaqueCall<'a, Result<Option<u64>, ()>> {
        interface::submit(rsm.downcast(), command)
    }

    fn start_server(&self, args: StartArgs) -> ServerHandle {
        let peers = args.peers.iter().map(End::client).collect();
        interface::start_server(peers, args.me, args.persister, args.maxraftstate)
    }

    fn new_clerk(&self, servers: &[End]) -> Clerk {
        interface::new_clerk(servers)
    }

    fn leader_known_to(&self, clerk: &Clerk) -> usize {
        interface::leader_known_to(linked_clerk(clerk))
    }
}
