//! The connections of a clerk or controller to the groups.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use kvraft1::group::GroupClerk;
use labrpc::End;

use crate::{
    server::GroupState,
    shardcfg::{Gid, ShardConfig},
};

/// A function that returns the endpoint for the server with the given name.
pub type MakeEnd = Arc<dyn Fn(&str) -> End + Send + Sync>;

/// One client per group. The clients are kept because each remembers its group's leader.
pub(crate) struct GroupClerks {
    make_end: MakeEnd,
    /// The names of each group's servers, and the client that calls them.
    clerks: BTreeMap<Gid, (Vec<String>, GroupClerk<GroupState>)>,
}

impl GroupClerks {
    pub(crate) fn new(make_end: MakeEnd) -> GroupClerks {
        GroupClerks { make_end, clerks: BTreeMap::new() }
    }

    /// Returns the client of the group to which `config` assigns a shard, or `None` if it assigns
    /// the shard to no group.
    pub(crate) fn clerk_for_shard(
        &mut self,
        config: &ShardConfig,
        shard: usize,
    ) -> Option<&mut GroupClerk<GroupState>> {
        let gid = config.shards[shard];
        let names = config.groups.get(&gid)?;
        // A group may leave, and join again with other servers.
        if self.clerks.get(&gid).is_none_or(|(known, _)| known != names) {
            let ends: Vec<End> = names.iter().map(|name| (self.make_end)(name)).collect();
            self.clerks.insert(gid, (names.clone(), GroupClerk::new(&ends)));
        }
        self.clerks.get_mut(&gid).map(|(_, clerk)| clerk)
    }

    /// Returns the index of a group's last known leader, if this group has been contacted.
    pub(crate) fn leader(&self, gid: Gid) -> Option<usize> {
        self.clerks.get(&gid).map(|(_, clerk)| clerk.leader())
    }
}

/// Returns whether a shard stays with its gid from `old` to `new`, but that gid gets other servers.
pub(crate) fn changes_servers_of_owner(old: &ShardConfig, new: &ShardConfig, shard: usize) -> bool {
    let gid = old.shards[shard];
    let [before, after] = [old, new].map(|config| config.groups.get(&gid).map(BTreeSet::from_iter));
    new.shards[shard] == gid && before != after
}

/// Returns whether `config` assigns a shard to a group that has servers.
pub(crate) fn has_owner(config: &ShardConfig, shard: usize) -> bool {
    config.groups.get(&config.shards[shard]).is_some_and(|servers| !servers.is_empty())
}
