//! The client of the sharded service (5A).

use kvsrv1::{Error, KvClerk, Version};

use crate::{MakeEnd, ShardCtrler, shardcfg::Gid};

/// A client that sends each request to the group that serves the key's shard. It waits for as long
/// as no group serves the shard.
pub struct Clerk {
    // Your fields here.
}

impl Clerk {
    /// Creates a client that reaches the groups through `make_end`. It may use `controller` only to
    /// query the configuration.
    pub fn new(make_end: MakeEnd, controller: ShardCtrler) -> Clerk {
        let _ = (make_end, controller);
        Clerk {}
    }

    /// Returns the index of the server that last answered as a group's leader, or `None` if this
    /// clerk has not contacted the group. A test relies on this.
    pub fn leader(&self, gid: Gid) -> Option<usize> {
        let _ = gid;
        todo!("Clerk::leader")
    }
}

impl KvClerk for Clerk {
    async fn get(&mut self, key: &str) -> Result<(String, Version), Error> {
        let _ = key;
        todo!("Clerk::get")
    }

    /// May return `Error::Version` only if the Put has certainly not taken effect. If that is
    /// unknown, a rejected Put returns `Error::Maybe`. Must not give up on a silent group.
    async fn put(&mut self, key: &str, value: &str, version: Version) -> Result<(), Error> {
        let _ = (key, value, version);
        todo!("Clerk::put")
    }
}
