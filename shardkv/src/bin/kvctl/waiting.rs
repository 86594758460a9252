//! Shards that nobody serves, because a group does not answer or is about to fetch them.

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

use crate::{history::History, reach};

/// A shard that waits.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub(crate) struct Waiting {
    shard: usize,
    /// Whose it is.
    #[serde(skip)]
    pub(crate) owner: Gid,
    /// Who keeps it waiting.
    #[serde(rename = "for")]
    cause: Gid,
    /// Whether that group has a leader.
    answers: bool,
    /// For how long, as far as the servers know that have it or want it.
    seconds: Option<u64>,
}

impl Waiting {
    pub(crate) fn worded(&self) -> String {
        let Waiting { shard, cause, answers, seconds, .. } = self;
        if *cause == NO_GROUP {
            return format!("shard {shard} is served by nobody: all groups have left");
        }
        let time = seconds.map_or("waits".into(), |seconds| format!("has waited {seconds} s"));
        let why = if *answers { "is on its way there or from there" } else { "does not answer" };
        format!("shard {shard} {time} for group {cause}, which {why}")
    }

    /// What is wrong: not if it is on its way, or meant to be nobody's.
    pub(crate) fn problem(&self) -> Option<String> {
        (!self.answers && self.cause != NO_GROUP).then(|| self.worded())
    }
}

/// All of them, by what the groups of the newest configuration say. `leading` are those that have a leader.
pub(crate) async fn find(
    history: &mut History,
    directory: &Directory,
    newest: &Config,
    leading: &BTreeSet<Gid>,
) -> Vec<Waiting> {
    let servers: Vec<End> =
        newest.groups.values().flatten().map(|address| directory.end(address)).collect();
    let transfers = transfers(&servers).await;
    let mut waiting = Vec::new();
    for shard in 0..N_SHARDS {
        let owner = newest.shards[shard];
        // Each transfer of a shard waits for the one before.
        let first = transfers.iter().find(|(id, _)| id.shard == shard);
        let (cause, answers) = match first {
            Some((id, _)) => cause(history, directory, leading, *id).await,
            // Before the first group has joined, there is nothing to serve.
            None if newest.num == 0 || leading.contains(&owner) => continue,
            None => (owner, false),
        };
        waiting.push(Waiting {
            shard,
            owner,
            cause,
            answers,
            seconds: first.map(|(_, seconds)| *seconds),
        });
    }
    waiting
}

/// Transfers that are not over, and since how many seconds.
async fn transfers(servers: &[End]) -> BTreeMap<HandOver, u64> {
    let ask = async |server: &End| {
        let client = TransferServiceClient::from(server.client());
        tokio::time::timeout(reach::ANSWER_MAX, client.transfers(context::current()))
            .await
            .ok()?
            .ok()
    };
    let mut longest = BTreeMap::new();
    for transfer in join_all(servers.iter().map(ask)).await.into_iter().flatten().flatten() {
        let seconds: &mut u64 = longest.entry(transfer.id).or_default();
        *seconds = transfer.seconds.max(*seconds);
    }
    longest
}

/// Which of the two groups does not do its part: the one that does not answer, or else the one that fetches.
async fn cause(
    history: &mut History,
    directory: &Directory,
    leading: &BTreeSet<Gid>,
    id: HandOver,
) -> (Gid, bool) {
    let destination = history.at(id.num).await.shards[id.shard];
    let source = history.before(id.shard, id.num).await;
    for (gid, num) in [Some((destination, id.num)), source.map(|held| (held.by, held.since))]
        .into_iter()
        .flatten()
    {
        if leading.contains(&gid) {
            continue;
        }
        let config = history.at(num).await;
        let ends: Vec<End> = config
            .groups
            .get(&gid)
            .into_iter()
            .flatten()
            .map(|address| directory.end(address))
            .collect();
        if status::leader(status::ask_within(&ends, reach::ANSWER_MAX).await.iter().flatten())
            .is_none()
        {
            return (gid, false);
        }
    }
    (destination, true)
}
