//! Finds the shards that are not being served, because a group is down or a transfer is running.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use kvraft::real_server::status;
use labrpc::End;
use serde::Serialize;
use shardctrler::{Config, Gid, N_SHARDS, NO_GROUP};
use shardkv::{
    HandOver,
    real_server::{Directory, TransferServiceClient},
};
use tarpc::context;

use crate::{history::ConfigCache, probe};

/// A shard that is not being served.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub(crate) struct UnservedShard {
    shard: usize,
    /// The shard's owner in the newest configuration.
    #[serde(skip)]
    pub(crate) owner: Gid,
    /// The group that the shard is waiting for.
    #[serde(rename = "for")]
    cause: Gid,
    /// Whether the group that the shard is waiting for has a leader.
    answers: bool,
    /// How long the transfer has been waiting, according to its source and destination.
    seconds: Option<u64>,
}

impl UnservedShard {
    pub(crate) fn describe(&self) -> String {
        let UnservedShard { shard, cause, answers, seconds, .. } = self;
        if *cause == NO_GROUP {
            return format!("shard {shard} has no owner, because all groups have left");
        }
        let time = seconds.map_or("waits".into(), |seconds| format!("has waited {seconds} s"));
        let why = if *answers { "is transferring it" } else { "does not answer" };
        format!("shard {shard} {time} for group {cause}, which {why}")
    }

    /// Returns a description of the problem, or `None` if the shard is merely moving or has no
    /// owner because all groups have left.
    pub(crate) fn problem(&self) -> Option<String> {
        (!self.answers && self.cause != NO_GROUP).then(|| self.describe())
    }
}

/// Returns all shards that are not being served. `leading` holds the groups that have a leader.
pub(crate) async fn find_unserved_shards(
    history: &mut ConfigCache,
    directory: &Directory,
    newest: &Config,
    leading: &BTreeSet<Gid>,
) -> Vec<UnservedShard> {
    let servers: Vec<End> =
        newest.groups.values().flatten().map(|address| directory.end(address)).collect();
    let transfers = unfinished_transfer_ages(&servers).await;
    let mut waiting = Vec::new();
    for shard in 0..N_SHARDS {
        let owner = newest.shards[shard];
        // The transfers of a shard happen in order, so the oldest transfer is the one that the
        // shard is waiting for.
        let first = transfers.iter().find(|(id, _)| id.shard == shard);
        let (cause, answers) = match first {
            Some((id, _)) => group_blocking_transfer(history, directory, leading, *id).await,
            // Before the first group has joined, there is nothing to serve.
            None if newest.num == 0 || leading.contains(&owner) => continue,
            None => (owner, false),
        };
        waiting.push(UnservedShard {
            shard,
            owner,
            cause,
            answers,
            seconds: first.map(|(_, seconds)| *seconds),
        });
    }
    waiting
}

/// Returns the unfinished transfers, with their ages in seconds.
async fn unfinished_transfer_ages(servers: &[End]) -> BTreeMap<HandOver, u64> {
    let ask = async |server: &End| {
        let client = TransferServiceClient::from(server.client());
        tokio::time::timeout(probe::TIMEOUT, client.transfers(context::current())).await.ok()?.ok()
    };
    let mut longest = BTreeMap::new();
    for transfer in join_all(servers.iter().map(ask)).await.into_iter().flatten().flatten() {
        let seconds: &mut u64 = longest.entry(transfer.id).or_default();
        *seconds = transfer.seconds.max(*seconds);
    }
    longest
}

/// Returns the group that a transfer is waiting for, and whether that group has a leader. The group
/// is the source if only the source has no leader, and the destination otherwise.
async fn group_blocking_transfer(
    history: &mut ConfigCache,
    directory: &Directory,
    leading: &BTreeSet<Gid>,
    id: HandOver,
) -> (Gid, bool) {
    let destination = history.fetch_config(id.num).await.shards[id.shard];
    let source = history.last_owner_before(id.shard, id.num).await;
    for (gid, num) in
        [Some((destination, id.num)), source.map(|ownership| (ownership.gid, ownership.since))]
            .into_iter()
            .flatten()
    {
        if leading.contains(&gid) {
            continue;
        }
        let config = history.fetch_config(num).await;
        let ends: Vec<End> = config
            .groups
            .get(&gid)
            .into_iter()
            .flatten()
            .map(|address| directory.end(address))
            .collect();
        if status::leader(status::ask_within(&ends, probe::TIMEOUT).await.iter().flatten())
            .is_none()
        {
            return (gid, false);
        }
    }
    (destination, true)
}
