//! The signatures of the crates of Spring 2026, as released in commit 8f2d8de3. `make check-compat`
//! finds removed items, but not changed types. Those fail to compile here.

use std::collections::BTreeMap;

use kvsrv1::{Error, KvClerk, Lock, Store};
use labrpc::{End, Server};
use raft::{Persister, Raft, RaftEnd};
use shardkv1::{
    MakeEnd, ShardCtrler, ShardServer,
    shardcfg::{self, ShardConfig},
};

type GetResult = Result<(String, u64), Error>;
type PutResult = Result<(), Error>;
type Peers = Vec<RaftEnd>;

/// Compiles only if a future can be spawned and has the output `T`.
fn returns<T>(_: impl Future<Output = T> + Send) {}

fn use_clerk(clerk: &mut impl KvClerk, lock: &mut Lock) {
    returns::<GetResult>(clerk.get("key"));
    returns::<PutResult>(clerk.put("key", "value", 0_u64));
    returns::<()>(lock.acquire(clerk));
    returns::<()>(lock.release(clerk));
}

#[test]
fn released_signatures_are_unchanged() {
    let _: fn() -> kvsrv1::KvServer = kvsrv1::KvServer::start;
    let _: fn(&kvsrv1::KvServer) -> Server = kvsrv1::KvServer::services;
    let _: fn(End) -> kvsrv1::Clerk = kvsrv1::Clerk::new;
    let _: fn(&mut kvsrv1::Clerk, &mut Lock) = use_clerk;
    let _: fn(&str) -> Lock = Lock::new;
    let _: fn(&Store, &str) -> GetResult = Store::get;
    let _: fn(&mut Store, String, String, u64) -> PutResult = Store::put;
    let _: fn(PutResult) -> PutResult = kvsrv1::result_of_retried_put;

    let _: fn(Peers, usize, Persister, Option<usize>) -> kvraft1::KvServer =
        kvraft1::KvServer::start;
    let _: fn(&kvraft1::KvServer) -> &Raft = kvraft1::KvServer::raft;
    let _: fn(&kvraft1::KvServer) -> Server = kvraft1::KvServer::services;
    let _: fn(&[End]) -> kvraft1::Clerk = kvraft1::Clerk::new;
    let _: fn(&kvraft1::Clerk) -> usize = kvraft1::Clerk::leader;
    let _: fn(&mut kvraft1::Clerk, &mut Lock) = use_clerk;

    let _: fn(u64, Peers, usize, Persister, Option<usize>) -> ShardServer = ShardServer::start;
    let _: fn(&ShardServer) -> &Raft = ShardServer::raft;
    let _: fn(&ShardServer) -> Server = ShardServer::services;
    let _: fn(MakeEnd, ShardCtrler) -> shardkv1::Clerk = shardkv1::Clerk::new;
    let _: fn(&shardkv1::Clerk, u64) -> Option<usize> = shardkv1::Clerk::leader;
    let _: fn(&mut shardkv1::Clerk, &mut Lock) = use_clerk;
    let _: fn(&str) -> usize = shardcfg::key_to_shard;
    let _: fn(&ShardConfig, u64, Vec<String>) -> Option<ShardConfig> = ShardConfig::join;
    let _: fn(&ShardConfig, u64) -> Option<ShardConfig> = ShardConfig::leave;
    let _: fn(MakeEnd) -> ShardCtrler = ShardCtrler::new;
    let _: fn(&mut ShardCtrler) = |controller| {
        let config = ShardConfig { num: 1_u64, shards: [1_u64; 12], groups: BTreeMap::new() };
        returns::<()>(controller.init_config(config.clone()));
        returns::<()>(controller.change_config_to(config));
        returns::<()>(controller.init_controller());
        returns::<ShardConfig>(controller.query());
    };
}
