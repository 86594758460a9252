//! The unit tests of the milestones. The comment above each test names its milestone and the
//! functions that it checks.

#![allow(clippy::bool_assert_comparison, reason = "`make next` shows both values")]

mod fakes;
mod machine;
mod requests;
mod tasks;

use kvraft::{StateMachine, kv, session::Request};
use shardctrler::{Config, ConfigNum, Gid, N_SHARDS, NO_GROUP};
use shardkv::{Command, Shard, ShardKv, TransferId};

const A: Gid = 100;
const B: Gid = 101;
const C: Gid = 102;

/// The key `KEYS[i]` is in shard `i`.
const KEYS: [&str; N_SHARDS] = ["2", "3", "4", "5", "6", "7", "8", "9", "0", "1"];

/// Returns a configuration that lists only the groups that own a shard, each with one server.
fn config(num: ConfigNum, shards: [Gid; N_SHARDS]) -> Config {
    let owners = shards.into_iter().filter(|&gid| gid != NO_GROUP);
    Config { num, shards, groups: owners.map(|gid| (gid, vec![format!("server-{gid}")])).collect() }
}

/// Returns a configuration that assigns shard 3 to `gid`, and the other shards to group 100.
fn shard_3_at(num: ConfigNum, gid: Gid) -> Config {
    config(num, std::array::from_fn(|shard| if shard == 3 { gid } else { A }))
}

/// Returns the transfer of shard 3 in configuration `num`.
fn transfer(num: ConfigNum) -> TransferId {
    TransferId { shard: 3, num }
}

/// Returns a client's Append to the key of a shard.
fn append(serial: u64, shard: usize, value: &str) -> Request<kv::Command> {
    let command = kv::Command::Append { key: KEYS[shard].into(), value: value.into() };
    Request { client: 1, serial, command }
}

/// Returns another client's Get of the key of a shard.
fn get(shard: usize) -> Request<kv::Command> {
    Request { client: 2, serial: u64::MAX, command: kv::Command::Get { key: KEYS[shard].into() } }
}

/// Returns the data of a shard whose key has this value.
fn data(shard: usize, value: &str) -> Shard {
    let mut data = Shard::default();
    data.apply(append(1, shard, value));
    data
}

/// Returns the value of the shard's key in `data`.
fn value_in(data: &Shard, shard: usize) -> String {
    data.clone().apply(get(shard)).unwrap_or_default()
}

/// Returns group `gid` after the configurations in which these groups own shard 3.
fn group_after(gid: Gid, owners: &[Gid]) -> ShardKv {
    let mut group = ShardKv::new(gid);
    for (num, &owner) in (1..).zip(owners) {
        group.apply(Command::Reconfigure(shard_3_at(num, owner)));
    }
    group
}
