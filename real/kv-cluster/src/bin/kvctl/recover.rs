//! Recovers the shards that were assigned to a group that is gone for good, or has lost them.

use bytes::Bytes;
use kv_cluster::group::{
    Directory, ServerEnd, Shard, ShardKvServiceClient, ShardPieceEnd, ShardPieceServiceClient,
    TransferEnd, TransferServiceClient, next_piece,
};
use kvraft::clerk::{Group, ROUND_PAUSE};
use shardctrler::{ConfigNum, Gid, N_SHARDS};
use shardkv::{SHARD, ShardKvError, TransferId};
use tarpc::{client::RpcError, context};

use crate::history::{ConfigCache, OwnershipPeriod};

/// Completes all transfers that are waiting for group `gone`, and returns one message per shard. If
/// a shard's previous owner still has its data, that data is used. Otherwise the shard starts
/// empty. Configuration `newest` must not contain the group.
pub(crate) async fn recover_shards(
    history: &mut ConfigCache,
    directory: &Directory,
    gone: Gid,
    newest: ConfigNum,
) -> Vec<String> {
    let mut report = Vec::new();
    for shard in 0..N_SHARDS {
        // Find the group that owned the shard after group `gone`, and the configuration that
        // assigned the shard to it.
        let (mut destination, mut ownership) =
            (None, history.last_owner_before(shard, newest + 1).await);
        while let Some(OwnershipPeriod { gid, since }) = ownership
            && gid != gone
        {
            destination = ownership;
            ownership = history.last_owner_before(shard, since).await;
        }
        let (Some(destination), Some(ownership)) = (destination, ownership) else { continue };
        let wanted = TransferId { shard, num: destination.since };
        let destinations = GroupClient::for_owner(history, directory, destination).await;
        if !destinations.is_waiting_for_shard(wanted).await {
            continue;
        }
        let previous = history.last_owner_before(shard, ownership.since).await;
        report.push(match previous {
            None => {
                destinations.send_shard_data(wanted, encoded_empty_shard()).await;
                format!("shard {shard} starts empty, because no group had it before group {gone}")
            }
            Some(previous) => {
                let sources = GroupClient::for_owner(history, directory, previous).await;
                let given = TransferId { shard, num: ownership.since };
                if destinations.move_shard_from(wanted, &sources, given).await {
                    format!("shard {shard} was recovered from group {}", previous.gid)
                } else {
                    destinations.send_shard_data(wanted, encoded_empty_shard()).await;
                    format!(
                        "shard {shard} is lost and starts empty, because only group {gone} had it"
                    )
                }
            }
        });
    }
    report
}

/// Returns whether the leaders of both groups confirm that `source` has deleted the shard of
/// transfer `id`, and that the destination is still waiting for it.
pub(crate) async fn is_lost(
    history: &mut ConfigCache,
    directory: &Directory,
    source: OwnershipPeriod,
    id: TransferId,
) -> bool {
    let contents = async |server: TransferServiceClient<TransferEnd>| {
        Ok(server.contents(context::current(), id).await?.ok())
    };
    let awaits = async |server: TransferServiceClient<TransferEnd>| {
        Ok(server.awaits(context::current(), id).await?.ok())
    };
    let mut source = GroupClient::for_owner(history, directory, source).await;
    let mut destination = GroupClient::for_destination(history, directory, id).await;
    // Ask the source first. In a normal transfer, the destination stops waiting before the
    // deletion.
    source.transfers.ask_all(&contents).await == Some(None)
        && destination.transfers.ask_all(&awaits).await == Some(true)
}

/// Completes transfer `id` with an empty shard.
pub(crate) async fn start_empty(history: &mut ConfigCache, directory: &Directory, id: TransferId) {
    let destination = GroupClient::for_destination(history, directory, id).await;
    destination.send_shard_data(id, encoded_empty_shard()).await;
}

/// Returns an encoded shard without any keys.
fn encoded_empty_shard() -> Bytes {
    SHARD.encode(&Shard::default()).expect("a shard can be encoded").into()
}

/// RPC clients for one group. Each call is retried until a server answers.
struct GroupClient {
    transfers: Group<TransferServiceClient<TransferEnd>>,
    pieces: Group<ShardPieceServiceClient<ShardPieceEnd>>,
    shards: Group<ShardKvServiceClient<ServerEnd>>,
}

impl GroupClient {
    /// Creates the clients for the group that `ownership` describes.
    async fn for_owner(
        history: &mut ConfigCache,
        directory: &Directory,
        ownership: OwnershipPeriod,
    ) -> GroupClient {
        let config = history.fetch_config(ownership.since).await;
        let ends = config.groups[&ownership.gid].iter().map(|address| directory.end(address));
        let ends: Vec<_> = ends.collect();
        GroupClient {
            transfers: Group::new(
                ends.iter().map(|end| TransferServiceClient::from(end.client())).collect(),
            ),
            pieces: Group::new(
                ends.iter().map(|end| ShardPieceServiceClient::from(end.client())).collect(),
            ),
            shards: Group::new(
                ends.iter().map(|end| ShardKvServiceClient::from(end.client())).collect(),
            ),
        }
    }

    /// Creates the clients for the group that receives transfer `id`.
    async fn for_destination(
        history: &mut ConfigCache,
        directory: &Directory,
        id: TransferId,
    ) -> GroupClient {
        let gid = history.fetch_config(id.num).await.shards[id.shard];
        GroupClient::for_owner(history, directory, OwnershipPeriod { gid, since: id.num }).await
    }

    /// Returns whether this group is still waiting for the transfer's data.
    async fn is_waiting_for_shard(&self, id: TransferId) -> bool {
        let ask = async |server: TransferServiceClient<TransferEnd>| {
            server.awaits(context::current(), id).await
        };
        retry_until_accepted(&self.transfers, ask).await
    }

    /// Copies a departing shard from `sources` to this group, chunk by chunk, and then deletes it
    /// from `sources`. The transfer's ID is `wanted` in this group and `given` in `sources`.
    /// Returns false if `sources` no longer has the shard.
    async fn move_shard_from(
        &self,
        wanted: TransferId,
        sources: &GroupClient,
        given: TransferId,
    ) -> bool {
        let first = async |server: TransferServiceClient<TransferEnd>| {
            server.contents(context::current(), given).await
        };
        let Some(mut contents) = retry_until_accepted(&sources.transfers, first).await else {
            return false;
        };
        loop {
            let next = next_piece(&contents).expect("the source group sent a valid chunk");
            self.send_shard_data(wanted, contents).await;
            let Some(number) = next else { break };
            let piece = async |server: ShardPieceServiceClient<ShardPieceEnd>| {
                server.piece(context::current(), given, number).await
            };
            contents = retry_until_accepted(&sources.pieces, piece).await;
        }
        sources.delete_transferred_shard(given).await;
        true
    }

    /// Sends this group the data of an arriving shard, or one chunk of that data.
    async fn send_shard_data(&self, id: TransferId, contents: Bytes) {
        let ask = async |server: TransferServiceClient<TransferEnd>| {
            server.bring(context::current(), id, contents.clone()).await
        };
        retry_until_accepted(&self.transfers, ask).await;
    }

    /// Makes the group delete its copy of the shard of transfer `id`.
    async fn delete_transferred_shard(&self, id: TransferId) {
        let ask = async |server: ShardKvServiceClient<ServerEnd>| {
            server.delete(context::current(), id).await
        };
        retry_until_accepted(&self.shards, ask).await;
    }
}

/// Calls `ask` on the servers until one of them answers without a refusal, and returns that answer.
async fn retry_until_accepted<E: Clone, T>(
    servers: &Group<E>,
    ask: impl AsyncFn(E) -> Result<Result<T, ShardKvError>, RpcError>,
) -> T {
    let (mut servers, ask) = (servers.clone(), &ask);
    loop {
        if let Some(answer) = servers.ask_all(|server| async { Ok(ask(server).await?.ok()) }).await
        {
            return answer;
        }
        tokio::time::sleep(ROUND_PAUSE).await;
    }
}
