//! Runs the tests of Lab 4B on the real [`GroupServer`].

use std::process::ExitCode;

use clients::{OpaqueCall, opaque_call};
use cluster::{Opaque, ServerHandle};
use disk_suites::{Controller, link_server};
use futures::FutureExt;
use kv_cluster::{
    Command, ShardClerk,
    group::{GroupServer, ShardKv},
};
use labrpc::{End, Service};
use shardctrler::ConfigNum;
use shardkv::Status;
use shardkv_suite::{LinkedSolution as Lab, interface::convert_place};
use shardkv_tests::{Adapter, ConfigurationLookup, LARGE_SHARD_CASES, MakeEnd, Place};

fn main() -> ExitCode {
    disk_suites::use_simulated_disks();
    shardctrler_tests::register(&Controller);
    shardkv_tests::register(&Groups);
    simulator::suite_main([&shardkv_tests::cases(), LARGE_SHARD_CASES].concat())
}

struct Groups;

impl Adapter for Groups {
    fn start_server(&self, place: Place) -> ServerHandle {
        let server = GroupServer::on_storage(convert_place(place));
        link_server(server, GroupServer::raft, GroupServer::services, GroupServer::kill)
    }

    fn new_clerk(&self, controller: &[End], make_end: MakeEnd) -> Box<dyn shardkv_tests::Clerk> {
        Box::new(LinkedClerk(Opaque::new(ShardClerk::new(controller, make_end))))
    }

    fn key2shard(&self, key: &str) -> usize {
        shardkv::key2shard(key)
    }

    fn serves(&self, server: &ServerHandle, shard: usize) -> Option<bool> {
        let serves = |group: &ShardKv| matches!(group.shards[shard], Status::Serving(_));
        Some(server.downcast::<GroupServer>().inspect(serves))
    }

    fn has_settled(&self, server: &ServerHandle, num: ConfigNum) -> Option<bool> {
        Some(server.downcast::<GroupServer>().inspect(|group| {
            group.config.num == num && group.arrivals.is_empty() && group.departures.is_empty()
        }))
    }

    fn describe(&self, server: &ServerHandle) -> Option<String> {
        server.downcast::<GroupServer>().rsm().try_inspect(|machine| {
            let (group, num) = (machine.lab(), machine.lab().config.num);
            let (arriving, leaving) = (group.arrivals.keys(), group.departures.keys());
            format!("configuration {num}, arriving {arriving:?}, leaving {leaving:?}")
        })
    }

    fn query_service(&self, lookup: ConfigurationLookup) -> Option<Service> {
        Lab.query_service(lookup)
    }
}

struct LinkedClerk(Opaque<ShardClerk>);

impl shardkv_tests::Clerk for LinkedClerk {
    fn get<'a>(&'a mut self, key: &'a str) -> OpaqueCall<'a, String> {
        opaque_call(self.0.get_mut().submit(Command::Get { key: key.into() }))
    }

    fn put<'a>(&'a mut self, key: &'a str, value: &'a str) -> OpaqueCall<'a, ()> {
        let put = Command::Put { key: key.into(), value: value.into() };
        opaque_call(self.0.get_mut().submit(put).map(drop))
    }

    fn append<'a>(&'a mut self, key: &'a str, value: &'a str) -> OpaqueCall<'a, ()> {
        let append = Command::Append { key: key.into(), value: value.into() };
        opaque_call(self.0.get_mut().submit(append).map(drop))
    }
}
