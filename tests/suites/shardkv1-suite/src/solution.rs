//! Puts the solution's servers, controllers and clerks behind the traits through which the tests
//! call them.

use cluster::ServerHandle;
use kvraft1_tests::StartArgs;
use kvsrv1_suite::linked_clerk;
use kvsrv1_tests::{OpaqueCall, api::Clerk, opaque_call};
use labrpc::End;
use shardkv1::{ShardCtrler, shardcfg};
use shardkv1_tests::{Adapter, Gid, MakeEnd, ShardConfig, SolutionController};

use crate::interface;

/// The solution in the crate `shardkv1`.
pub(crate) struct LinkedSolution;

impl Adapter for LinkedSolution {
    fn start_server(&self, args: StartArgs) -> ServerHandle {
        let peers = args.peers.iter().map(End::client).collect();
        interface::start_server(args.gid, peers, args.me, args.persister, args.maxraftstate)
    }

    fn new_controller(&self, make_end: MakeEnd) -> Box<dyn SolutionController> {
        Box::new(LinkedController(interface::new_controller(make_end)))
    }

    fn new_clerk(&self, make_end: MakeEnd, controller_make_end: MakeEnd) -> Clerk {
        interface::new_clerk(make_end, interface::new_controller(controller_make_end))
    }

    fn leader_known_to(&self, clerk: &Clerk, gid: Gid) -> Option<usize> {
        interface::leader_known_to(linked_clerk(clerk), gid)
    }

    fn key_to_shard(&self, key: &str) -> usize {
        shardcfg::key_to_shard(key)
    }

    fn join(&self, config: ShardConfig, gid: Gid, servers: Vec<String>) -> Option<ShardConfig> {
        to_labs_config(config).join(gid, servers).map(to_tests_config)
    }

    fn leave(&self, config: ShardConfig, gid: Gid) -> Option<ShardConfig> {
        to_labs_config(config).leave(gid).map(to_tests_config)
    }

    fn to_json(&self, config: ShardConfig) -> String {
        to_labs_config(config).to_json()
    }
}

struct LinkedController(ShardCtrler);

impl SolutionController for LinkedController {
    fn init_config(&mut self, config: ShardConfig) -> OpaqueCall<'_, ()> {
        interface::init_config(&mut self.0, to_labs_config(config))
    }

    fn query(&mut self) -> OpaqueCall<'_, ShardConfig> {
        let query = interface::query(&mut self.0);
        opaque_call(async { to_tests_config(query.await) })
    }

    fn change_config_to(&mut self, new: ShardConfig) -> OpaqueCall<'_, ()> {
        interface::change_config_to(&mut self.0, to_labs_config(new))
    }

    fn init_controller(&mut self) -> OpaqueCall<'_, ()> {
        interface::init_controller(&mut self.0)
    }
}

fn to_labs_config(ShardConfig { num, shards, groups }: ShardConfig) -> shardcfg::ShardConfig {
    shardcfg::ShardConfig { num, shards, groups }
}

fn to_tests_config(config: shardcfg::ShardConfig) -> ShardConfig {
    ShardConfig { num: config.num, shards: config.shards, groups: config.groups }
}
