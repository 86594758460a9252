//! Optional inspection methods that are not part of the course's interface. A solution may offer
//! them as methods of its `ShardKvServer` under these names. If it does not, the tests that need
//! them are skipped with a message.
//!
//! This compiles either way, because an inherent method takes precedence over a trait method. See
//! the crate `cluster`.

#![allow(
    clippy::useless_conversion,
    reason = "a solution's methods may return a plain value or an Option"
)]

use shardctrler::ConfigNum;
use shardkv::ShardKvServer;

/// The fallbacks for a solution that lacks the optional methods through which tests inspect a
/// server. Each returns `None`, which means that the solution does not report this information.
#[allow(dead_code, reason = "a solution's own methods take precedence over these fallbacks")]
trait InspectionFallbacks {
    fn serves(&self, _shard: usize) -> Option<bool> {
        None
    }

    fn has_settled(&self, _num: ConfigNum) -> Option<bool> {
        None
    }

    fn describe(&self) -> Option<String> {
        None
    }
}

impl InspectionFallbacks for ShardKvServer {}

/// `fn serves(&self, shard: usize) -> bool`: whether the group serves this shard, according to the
/// entries that this server has applied.
pub(super) fn serves(server: &ShardKvServer, shard: usize) -> Option<bool> {
    server.serves(shard).into()
}

/// `fn has_settled(&self, num: ConfigNum) -> bool`: whether the server has reached configuration
/// `num` and no shard is in transit. An unassigned shard is not in transit, wherever its data is
/// kept.
pub(super) fn has_settled(server: &ShardKvServer, num: ConfigNum) -> Option<bool> {
    server.has_settled(num).into()
}

/// `fn describe(&self) -> Option<String>`: a one-line summary of the server's shards. It must not
/// block.
pub(super) fn describe(server: &ShardKvServer) -> Option<String> {
    server.describe()
}
