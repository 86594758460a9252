//! Optional trace events from your solution. `make logs FILE=… ARGS='--shard 3'` shows them
//! together with the events that the tests observe.

use shardctrler::{ConfigNum, Gid};

/// Records a step in the life of a shard, in your own words, for example
/// `step(&me, gid, num, shard, "frozen")`. `num` is the configuration that the step belongs to.
pub fn step(server: &str, gid: Gid, num: ConfigNum, shard: usize, what: &str) {
    tracing::trace!(target: "shardkv", topic = "SHARD", server, gid, num, shard, "{what}");
}
