//! Shards that were given to a group that is gone.

use bytes::Bytes;
use kvraft::clerk::{Group, ROUND_PAUSE};
use shardctrler::{ConfigNum, Gid, N_SHARDS};
use shardkv::{
    HandOver, Refusal, SHARD, ServerEnd, Shard, ShardKvServiceClient,
    real_server::{
        Directory, ShardPieceEnd, ShardPieceServiceClient, TransferEnd, TransferServiceClient,
        next_piece,
    },
};
use tarpc::{client::RpcError, context};

use crate::history::{Held, History};

/// Brings back all shards that others wait to get from `gone`: as they were before it got them, if the group that had
/// them still has the contents. What only it had begins empty. Says so for each shard. Configuration `newest` has to
/// be one without that group.
pub(crate) async fn bring_back(
    history: &mut History,
    directory: &Directory,
    gone: Gid,
    newest: ConfigNum,
) -> Vec<String> {
    let mut report = Vec::new();
    for shard in 0..N_SHARDS {
        // Who got it from the group, and when.
        let (mut destination, mut held) = (None, history.before(shard, newest + 1).await);
        while let Some(Held { by, since }) = held
            && by != gone
        {
            destination = held;
            held = history.before(shard, since).await;
        }
        let (Some(destination), Some(held)) = (destination, held) else { continue };
        let wanted = HandOver { shard, num: destination.since };
        let destinations = Servers::of(history, directory, destination).await;
        if !destinations.wait_for(wanted).await {
            continue;
        }
        let had = history.before(shard, held.since).await;
        report.push(match had {
            None => {
                destinations.bring(wanted, empty()).await;
                format!("shard {shard} begins empty: group {gone} was the first to have it")
            }
            Some(had) => {
                let sources = Servers::of(history, directory, had).await;
                let given = HandOver { shard, num: held.since };
                if destinations.take_from(wanted, &sources, given).await {
                    format!("shard {shard} is as group {} gave it away", had.by)
                } else {
                    destinations.bring(wanted, empty()).await;
                    format!("shard {shard} is lost, and begins empty: only group {gone} had it")
                }
            }
        });
    }
    report
}

fn empty() -> Bytes {
    SHARD.encode(&Shard::default()).expect("a shard can be encoded").into()
}

/// The servers of a group, which are asked until one answers.
struct Servers {
    transfers: Group<TransferServiceClient<TransferEnd>>,
    pieces: Group<ShardPieceServiceClient<ShardPieceEnd>>,
    shards: Group<ShardKvServiceClient<ServerEnd>>,
}

impl Servers {
    async fn of(history: &mut History, directory: &Directory, held: Held) -> Servers {
        let config = history.at(held.since).await;
        let ends = config.groups[&held.by].iter().map(|address| directory.end(address));
        let ends: Vec<_> = ends.collect();
        Servers {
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

    /// Whether they have to get this shard, and have not.
    async fn wait_for(&self, id: HandOver) -> bool {
        let ask = async |server: TransferServiceClient<TransferEnd>| {
            server.awaits(context::current(), id).await
        };
        until(&self.transfers, ask).await
    }

    /// Brings them what others had to give, piece by piece, and has it deleted there. Returns whether those still had
    /// it.
    async fn take_from(&self, wanted: HandOver, sources: &Servers, given: HandOver) -> bool {
        let first = async |server: TransferServiceClient<TransferEnd>| {
            server.contents(context::current(), given).await
        };
        let Some(mut contents) = until(&sources.transfers, first).await else { return false };
        loop {
            let next = next_piece(&contents).expect("groups give shards");
            self.bring(wanted, contents).await;
            let Some(number) = next else { break };
            let piece = async |server: ShardPieceServiceClient<ShardPieceEnd>| {
                server.piece(context::current(), given, number).await
            };
            contents = until(&sources.pieces, piece).await;
        }
        sources.delete(given).await;
        true
    }

    async fn bring(&self, id: HandOver, contents: Bytes) {
        let ask = async |server: TransferServiceClient<TransferEnd>| {
            server.bring(context::current(), id, contents.clone()).await
        };
        until(&self.transfers, ask).await;
    }

    async fn delete(&self, id: HandOver) {
        let ask = async |server: ShardKvServiceClient<ServerEnd>| {
            server.delete(context::current(), id).await
        };
        until(&self.shards, ask).await;
    }
}

async fn until<E: Clone, T>(
    servers: &Group<E>,
    ask: impl AsyncFn(E) -> Result<Result<T, Refusal>, RpcError>,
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
