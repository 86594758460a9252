//! Puts the solution's servers and clerks behind the traits through which the tests call them.

use clients::{OpaqueCall, opaque_call};
use cluster::{Opaque, ServerHandle, link_server};
use labrpc::End;
use shardctrler_tests::common::ConfigNum;
use shardkv::ShardKvServer;
use shardkv_tests::{Adapter, MakeEnd, Place};

use crate::{
    interface::{self, Clerk, Server},
    views,
};

/// The solution in the crate `shardkv`.
#[derive(Clone, Copy, Debug)]
pub struct LinkedSolution;

impl Adapter for LinkedSolution {
    fn start_server(&self, place: Place) -> ServerHandle {
        let server: ShardKvServer = Server::start(interface::convert_place(place));
        link_server(server, Server::raft, Server::services, Server::kill)
    }

    fn new_clerk(&self, controller: &[End], make_end: MakeEnd) -> Box<dyn shardkv_tests::Clerk> {
        Box::new(LinkedClerk(Opaque::new(Clerk::new(controller, make_end))))
    }

    fn key2shard(&self, key: &str) -> usize {
        interface::key2shard(key)
    }

    fn serves(&self, server: &ServerHandle, shard: usize) -> Option<bool> {
        views::serves(server.downcast(), shard)
    }

    fn has_settled(&self, server: &ServerHandle, num: ConfigNum) -> Option<bool> {
        views::has_settled(server.downcast(), num)
    }

    fn describe(&self, server: &ServerHandle) -> Option<String> {
        views::describe(server.downcast())
    }

    #[cfg(feature = "inside")]
    fn query_service(&self, lookup: shardkv_tests::ConfigurationLookup) -> Option<labrpc::Service> {
        Some(crate::controller_protocol::query_service(lookup))
    }
}

struct LinkedClerk(Opaque<shardkv::Clerk>);

impl shardkv_tests::Clerk for LinkedClerk {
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
