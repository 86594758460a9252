//! Optional methods that expose the state of the shards. The extra tests use them to find out when
//! a configuration change is complete, and failure reports show them. The course does not require
//! them.

use shardctrler::ConfigNum;

use crate::{
    machine::{ShardKv, Status},
    server::ShardKvServer,
    transfer::Departure,
};

impl ShardKvServer {
    /// Returns whether this group serves the shard, according to the entries that this server has
    /// applied.
    pub fn serves(&self, shard: usize) -> bool {
        self.rsm().inspect(|group| matches!(group.shards[shard], Status::Serving(_)))
    }

    /// Returns whether this group is at configuration `num` and has no unfinished transfers.
    pub fn has_settled(&self, num: ConfigNum) -> bool {
        let settled = |group: &ShardKv| {
            group.config.num == num && group.arrivals.is_empty() && group.departures.is_empty()
        };
        self.rsm().inspect(settled)
    }

    /// Returns a one-line summary of the group's state, or `None` if the state is locked. It never
    /// blocks.
    pub fn describe(&self) -> Option<String> {
        self.rsm().try_inspect(describe)
    }
}

/// Lists the shards by state. The list includes shards that have arrived but whose transfer is not
/// complete, and shards that have no owner but whose data this group keeps.
fn describe(group: &ShardKv) -> String {
    let with = |wanted: fn(&Status) -> bool| -> Vec<usize> {
        let shards = group.shards.iter().enumerate();
        shards.filter(|(_, status)| wanted(status)).map(|(shard, _)| shard).collect()
    };
    let serving = with(|status| matches!(status, Status::Serving(_)));
    let arriving = with(|status| matches!(status, Status::Arriving));
    let parked = with(|status| matches!(status, Status::Parked(_)));
    let is_ready = |departure: &Departure| matches!(departure, Departure::Ready(_));
    let leaving = group.departures.iter().filter(|(_, departure)| is_ready(departure));
    let leaving: Vec<usize> = leaving.map(|(id, _)| id.shard).collect();
    let settling = group.arrivals.iter().filter(|(_, arrival)| arrival.installed);
    let settling: Vec<usize> = settling.map(|(id, _)| id.shard).collect();
    let num = group.config.num;
    format!(
        "configuration {num}; shards: serving {serving:?}, arriving {arriving:?}, arrived but transfer unfinished {settling:?}, leaving {leaving:?}, kept without an owner {parked:?}"
    )
}
