//! Deletes the copies of shards that no group will ever fetch.
//!
//! A group that has been restored from an old log may have forgotten that it handed a
//! shard over. The destination has finished that transfer, so it never asks for the deletion again.

use std::time::Duration;

use kvraft::clerk::Group;
use labrpc::End;
use server_process::status;
use shardctrler::Config;
use shardkv::TransferId;
use tarpc::context;

use super::{
    Command, Departure, Directory, GroupServer, ShardKv, TransferEnd, TransferServiceClient,
};

/// How long a shard waits to be fetched before its owner is asked whether it has the shard already.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);
/// How long to wait for the servers of a shard's owner to identify themselves.
const STATUS_TIMEOUT: Duration = Duration::from_secs(4);
/// How often to try the owner's servers in one check. In the last round, even the timeout for a
/// group of one server has grown to its limit.
const ROUNDS_MAX: usize = 7;

/// While `server` leads its group, deletes each departing shard that its current owner has already
/// received. Never returns.
///
/// # Cancel safety
/// If the future is dropped, a deletion that it has submitted may still be applied, which is safe.
pub async fn delete_leftover_shards(server: GroupServer, directory: Directory) {
    loop {
        let earlier = server.inspect(ready_departures);
        tokio::time::sleep(CHECK_INTERVAL).await;
        let (now, config) = server.inspect(|group| (ready_departures(group), group.config.clone()));
        for id in now {
            if earlier.contains(&id)
                && server.raft().get_state().1
                && has_reached_owner(id, &config, &directory).await
                && server.rsm().submit(Command::Delete(id)).await.is_ok()
            {
                tracing::info!("deleted a copy of shard {}, which has already moved", id.shard);
            }
        }
    }
}

/// Returns the outgoing transfers whose data the group holds.
fn ready_departures(group: &ShardKv) -> Vec<TransferId> {
    let ready = group.departures.iter().filter(|(_, shard)| matches!(shard, Departure::Ready(_)));
    ready.map(|(id, _)| *id).collect()
}

/// Returns whether the shard of transfer `id` has reached its owner in `config`, by this transfer
/// or a later one. The transfers of a shard happen in order, so no earlier copy is needed then.
async fn has_reached_owner(id: TransferId, config: &Config, directory: &Directory) -> bool {
    let Some(addresses) = config.servers_of(id.shard) else { return false };
    let ends: Vec<End> = addresses.iter().map(|address| directory.end(address)).collect();
    // Another group may have taken over these addresses, and it does not await the shard either.
    let prefix = format!("group-{}-", config.shards[id.shard]);
    let statuses = status::ask_within(&ends, STATUS_TIMEOUT).await;
    let members = statuses.into_iter().zip(&ends).filter_map(|(status, end)| {
        status?.name.starts_with(&prefix).then(|| TransferServiceClient::from(end.client()))
    });
    let mut owner = Group::new(members.collect());
    for num in id.num..=config.num {
        let awaits = |server: TransferServiceClient<TransferEnd>| async move {
            Ok(server.awaits(context::current(), TransferId { num, ..id }).await?.ok())
        };
        let mut answer = None;
        for _ in 0..ROUNDS_MAX {
            answer = owner.ask_all(awaits).await;
            if answer.is_some() {
                break;
            }
        }
        if answer != Some(false) {
            return false;
        }
    }
    true
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use labrpc::{Server, Service};
    use labrpc_tcp::local_end;
    use server_process::status::{ServerStatus, StatusServiceRequest, StatusServiceResponse};

    use super::*;
    use crate::group::{
        Shard,
        transfers::tests::{OTHER, OWN, leader, reconfigure},
    };
    use shardkv::SHARD;

    /// The shard leaves its source in configuration 1, and passes through another group.
    #[tokio::test(start_paused = true)]
    async fn a_copy_is_needed_until_the_owner_itself_confirms_the_arrival() {
        let owner = leader().await;
        for (num, gid) in [(1, OTHER), (2, OWN), (3, OWN)] {
            reconfigure(&owner, num, gid).await.expect("the server is the leader");
        }
        let config = owner.server().inspect(|group| group.config.clone());
        let is_confirmed_by = async |gid| {
            let status =
                Service::new("StatusService", move |_, _: StatusServiceRequest| async move {
                    let name = format!("group-{gid}-0");
                    Ok(StatusServiceResponse::Status(ServerStatus {
                        name,
                        ..ServerStatus::default()
                    }))
                });
            let end = local_end(Arc::new(Server::new().with(owner.service()).with(status)));
            let directory = Directory::with(Arc::new(move |_| end.clone()));
            has_reached_owner(TransferId { shard: 0, num: 1 }, &config, &directory).await
        };
        assert!(!is_confirmed_by(OWN).await, "the shard is still on its way");
        let contents = SHARD.encode(&Shard::default()).expect("a shard").into();
        let install = Command::Install { id: TransferId { shard: 0, num: 2 }, contents };
        owner.server().rsm().submit(install).await.expect("the server is the leader");
        assert!(is_confirmed_by(OWN).await);
        assert!(!is_confirmed_by(OTHER).await, "another group answers at the owner's address");
        owner.server().kill();
    }
}
