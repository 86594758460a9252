//! Finds the shards that are not being served, because a group is down or a transfer is running.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use kv_cluster::group::{Directory, Transfer, TransferServiceClient};
use labrpc::End;
use serde::Serialize;
use server_process::status;
use shardctrler::{Config, Gid, N_SHARDS, NO_GROUP};
use shardkv::TransferId;
use tarpc::context;

use crate::{history::ConfigCache, probe, recover};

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
    /// Whether the shard will never arrive, because its source has deleted it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    is_lost: bool,
}

impl UnservedShard {
    pub(crate) fn describe(&self) -> String {
        let UnservedShard { shard, cause, answers, seconds, .. } = self;
        if self.is_lost {
            return format!(
                "shard {shard} is lost, because a group has lost it after its previous owner \
                 deleted it. To start it empty, run `kvctl abandon-shard {shard}`"
            );
        }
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
        (self.is_lost || !self.answers && self.cause != NO_GROUP).then(|| self.describe())
    }
}

/// Returns all shards that are not being served. `leading` holds the groups that have a leader.
pub(crate) async fn find_unserved_shards(
    history: &mut ConfigCache,
    directory: &Directory,
    newest: &Config,
    leading: &BTreeSet<Gid>,
) -> Vec<UnservedShard> {
    let listed = list_transfers(directory, newest.groups.values().flatten()).await;
    let transfers = unfinished_transfer_ages(&listed);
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
        let is_lost = answers
            && find_lost_transfer(history, directory, listed.clone(), shard).await.is_some();
        waiting.push(UnservedShard {
            shard,
            owner,
            cause,
            answers,
            seconds: first.map(|(_, seconds)| *seconds),
            is_lost,
        });
    }
    waiting
}

/// Returns the transfer that holds up `shard` if its data no longer exists. That happens when a
/// group is restored from an old log. `transfers` are those of the current
/// groups.
pub(crate) async fn find_lost_transfer(
    history: &mut ConfigCache,
    directory: &Directory,
    mut transfers: Vec<Transfer>,
    shard: usize,
) -> Option<TransferId> {
    let first_without_data = |transfers: &[Transfer]| {
        let awaited = transfers.iter().filter(|one| one.id.shard == shard && !one.leaves);
        let first = awaited.map(|one| one.id).min();
        first.filter(|id| !transfers.iter().any(|one| one.id == *id && one.leaves))
    };
    loop {
        let id = first_without_data(&transfers)?;
        let source = history.last_owner_before(shard, id.num).await?;
        // The source may have left the cluster, and may itself be waiting for the shard.
        let servers = &history.fetch_config(source.since).await.groups[&source.gid];
        transfers.extend(list_transfers(directory, servers.iter()).await);
        if first_without_data(&transfers) == Some(id) {
            return recover::is_lost(history, directory, source, id).await.then_some(id);
        }
    }
}

/// Returns the unfinished transfers that the servers at these addresses report.
pub(crate) async fn list_transfers(
    directory: &Directory,
    addresses: impl Iterator<Item = &String>,
) -> Vec<Transfer> {
    let ask = async |address: &String| {
        let client = TransferServiceClient::from(directory.end(address).client());
        tokio::time::timeout(probe::TIMEOUT, client.transfers(context::current())).await.ok()?.ok()
    };
    join_all(addresses.map(ask)).await.into_iter().flatten().flatten().collect()
}

/// Returns the unfinished transfers, with their ages in seconds.
fn unfinished_transfer_ages(transfers: &[Transfer]) -> BTreeMap<TransferId, u64> {
    let mut longest = BTreeMap::new();
    for transfer in transfers {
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
    id: TransferId,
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
