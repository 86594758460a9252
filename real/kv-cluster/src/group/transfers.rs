//! The RPCs with which `kvctl` lists unfinished shard transfers, and completes those of a group
//! that is gone for good.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use labrpc::{ClientEnd, Service};
use serde::{Deserialize, Serialize};
use tarpc::{context::Context, server::Serve};
use tokio::time::Instant;

use shardctrler::Config;
use shardkv::{ShardKvError, TransferId};

use super::{ChunkedTransport, Command, Departure, GroupMachine, GroupServer, next_piece};

/// How often to check for new transfers. This is the precision of their reported age.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// An unfinished transfer of a shard to or from a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfer {
    /// The shard, and the configuration that moves it.
    pub id: TransferId,
    /// True if the group has the data and must hand it over, and false if it is waiting for the
    /// data.
    pub leaves: bool,
    /// How many seconds ago this server first saw the transfer. A restart resets this.
    pub seconds: u64,
}

/// The RPCs through which an operator inspects and completes a group's shard transfers.
#[tarpc::service]
pub trait TransferService {
    /// Returns the group's unfinished transfers.
    async fn transfers() -> Vec<Transfer>;
    /// Returns the group's current configuration, or `None` if this server is not the leader.
    async fn config() -> Option<Config>;
    /// Returns whether the group is still waiting for this transfer's data.
    async fn awaits(id: TransferId) -> Result<bool, ShardKvError>;
    /// Returns a departing shard, or its first chunk if it is large. Returns `None` if the data has
    /// been deleted because the destination committed it.
    async fn contents(id: TransferId) -> Result<Option<Bytes>, ShardKvError>;
    /// Installs an arriving shard, or its next chunk. The caller supplies the data in place of a
    /// source group that is permanently lost.
    async fn bring(id: TransferId, contents: Bytes) -> Result<(), ShardKvError>;
}

/// An endpoint for calling one server's [`TransferService`].
pub type TransferEnd = ClientEnd<TransferServiceRequest, TransferServiceResponse>;

/// The time at which each transfer was first seen. The `bool` is true for an outgoing transfer.
type TransferFirstSeenTimes = BTreeMap<(TransferId, bool), Instant>;

/// One server's implementation of [`TransferService`].
#[derive(Clone)]
pub struct Transfers {
    server: GroupServer,
    first_seen: Arc<Mutex<TransferFirstSeenTimes>>,
    /// A lock that is held while `bring` runs, so that its calls do not overlap.
    bring_lock: Arc<tokio::sync::Mutex<()>>,
}

impl Transfers {
    /// Starts tracking the transfers of `server`.
    pub fn of(server: GroupServer) -> Transfers {
        let transfers =
            Transfers { server, first_seen: Arc::default(), bring_lock: Arc::default() };
        let tracker = transfers.clone();
        tokio::spawn(async move {
            loop {
                tracker.refresh_unfinished_transfers();
                tokio::time::sleep(POLL_INTERVAL).await;
            }
        });
        transfers
    }

    /// Returns the RPC service.
    pub fn service(&self) -> Service {
        let transfers = self.clone();
        Service::new("TransferService", move |ctx, request| {
            transfers.clone().serve().serve(ctx, request)
        })
    }

    /// Returns the unfinished transfers, each with the time at which it was first seen.
    fn refresh_unfinished_transfers(&self) -> TransferFirstSeenTimes {
        let now = self.server.inspect(|group| {
            let arrivals = group.arrivals.iter().filter(|(_, arrival)| !arrival.installed);
            let is_here = |departure: &Departure| matches!(departure, Departure::Ready(_));
            let departures = group.departures.iter().filter(|(_, departure)| is_here(departure));
            let arrivals = arrivals.map(|(id, _)| (*id, false));
            arrivals.chain(departures.map(|(id, _)| (*id, true))).collect::<Vec<_>>()
        });
        let mut first_seen = self.first_seen.lock().unwrap_or_else(PoisonError::into_inner);
        let since =
            |transfer| (transfer, first_seen.get(&transfer).copied().unwrap_or_else(Instant::now));
        *first_seen = now.into_iter().map(since).collect();
        first_seen.clone()
    }
}

impl Transfers {
    /// Performs a linearizable read of the group's state for transfer `id`. A stale answer could
    /// make `kvctl` give up a shard as lost.
    ///
    /// # Errors
    /// Returns an error if this server is not the leader, or has not reached the transfer's
    /// configuration.
    async fn read_state_for_transfer<T>(
        &self,
        id: TransferId,
        ask: impl FnOnce(&GroupMachine) -> T,
    ) -> Result<T, ShardKvError> {
        // Configuration 0 has no transfers, so this command is a no-op that goes through the log.
        let barrier = Command::Delete(TransferId { num: 0, ..id });
        self.submit(barrier).await?;
        let knows = |group: &GroupMachine| (group.lab.config.num >= id.num).then(|| ask(group));
        self.server.rsm().inspect(knows).ok_or(ShardKvError::NotReady)
    }

    async fn submit(&self, command: Command) -> Result<(), ShardKvError> {
        self.server.rsm().submit(command).await.map(drop).map_err(|_| ShardKvError::WrongLeader)
    }
}

impl TransferService for Transfers {
    async fn transfers(self, _: Context) -> Vec<Transfer> {
        let transfer = |((id, leaves), since): ((TransferId, bool), Instant)| Transfer {
            id,
            leaves,
            seconds: since.elapsed().as_secs(),
        };
        self.refresh_unfinished_transfers().into_iter().map(transfer).collect()
    }

    async fn config(self, _: Context) -> Option<Config> {
        let rsm = self.server.rsm();
        if let Some(config) = rsm.read(|group| group.lab.config.clone()).await {
            return Some(config);
        }
        let first = TransferId { shard: 0, num: 0 };
        self.read_state_for_transfer(first, |group| group.lab.config.clone()).await.ok()
    }

    async fn awaits(self, _: Context, id: TransferId) -> Result<bool, ShardKvError> {
        self.read_state_for_transfer(id, |group| group.awaits(id)).await
    }

    async fn contents(self, _: Context, id: TransferId) -> Result<Option<Bytes>, ShardKvError> {
        let contents = match self
            .read_state_for_transfer(id, |group| group.lab.departures.get(&id).cloned())
            .await?
        {
            // This group has not yet received the data from the shard's previous owner.
            Some(Departure::Expected) => return Err(ShardKvError::NotReady),
            Some(Departure::Ready(contents)) => contents,
            None => return Ok(None),
        };
        Ok(Some(ChunkedTransport::encode(id, &contents)))
    }

    async fn bring(self, _: Context, id: TransferId, contents: Bytes) -> Result<(), ShardKvError> {
        // Validate the data here, because invalid data in the log would crash every server.
        let next = next_piece(&contents).map_err(|_| ShardKvError::NotReady)?;
        // Run one call at a time, because a caller that times out sends the data again while the
        // first attempt may still be replicating.
        let _guard = self.bring_lock.lock().await;
        // A group that has not reached this transfer's configuration would ignore the data.
        let needs =
            |group: &GroupMachine| group.awaits(id) && group.incomplete.expects(id, &contents);
        if self.read_state_for_transfer(id, needs).await? {
            self.submit(Command::Install { id, contents }).await?;
        }
        if next.is_none() {
            self.submit(Command::Settle(id)).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::collections::BTreeMap;

    use kvraft::NotLeader;
    use labrpc::{Latency, Network};
    use raft::Persister;
    use shardctrler::Config;
    use tarpc::context::current;

    use super::*;
    use crate::group::{Shard, ShardKv};
    use shardkv::{Output, Place, SHARD};

    pub(crate) const OWN: u64 = 100;
    pub(crate) const OTHER: u64 = 101;

    /// Starts the first server of a group of this size. It can reach neither its peers nor a
    /// controller.
    fn start_isolated_server(servers: usize) -> Transfers {
        let net = Network::new(1, Latency::None);
        let end = |name: usize| net.make_end(name.to_string());
        let peers = (0..servers).map(|name| end(name).client()).collect();
        let controller = vec![end(servers)];
        let make_end = Arc::new(move |name: &str| net.make_end(format!("to {name}")));
        Transfers::of(GroupServer::on_storage(Place {
            peers,
            me: 0,
            persister: Persister::new(),
            raft_state_bytes_max: None,
            gid: OWN,
            controller,
            make_end,
        }))
    }

    /// Starts a group of one server, and waits until that server is the leader.
    pub(crate) async fn leader() -> Transfers {
        let group = start_isolated_server(1);
        let mut state = group.server.raft().lab().watch_state();
        state.wait_for(|(_, is_leader)| *is_leader).await.expect("Raft is running");
        group
    }

    impl Transfers {
        pub(crate) fn server(&self) -> &GroupServer {
            &self.server
        }
    }

    /// Applies configuration `num`, which assigns all shards to group `gid`.
    pub(crate) async fn reconfigure(
        group: &Transfers,
        num: u64,
        gid: u64,
    ) -> Result<Output, NotLeader> {
        let groups = BTreeMap::from([OWN, OTHER].map(|gid| (gid, vec![gid.to_string()])));
        let config = Config { num, shards: [gid; 10], groups };
        group.server.rsm().submit(Command::Reconfigure(config)).await
    }

    /// A partitioned server's state may be stale, so it must not answer.
    #[tokio::test(start_paused = true)]
    async fn only_a_leader_reports_the_state_of_a_transfer() {
        let id = TransferId { shard: 0, num: 0 };
        assert_eq!(
            start_isolated_server(3).awaits(current(), id).await,
            Err(ShardKvError::WrongLeader)
        );
    }

    /// A group that is behind must not make `kvctl` give up a shard as lost, and must not accept
    /// data that it would then ignore. In this test, a shard is assigned to this group and then
    /// back to the other group before its data has arrived.
    #[tokio::test(start_paused = true)]
    async fn a_shard_that_has_not_arrived_is_not_reported_as_lost() {
        let group = leader().await;
        let (arrival, departure) =
            (TransferId { shard: 0, num: 2 }, TransferId { shard: 0, num: 3 });
        let contents: Bytes = SHARD.encode(&Shard::default()).expect("a shard").into();
        reconfigure(&group, 1, OTHER).await.expect("the server is the leader");
        let early = group.clone().bring(current(), arrival, contents.clone()).await;
        assert_eq!(early, Err(ShardKvError::NotReady), "the group has not reached configuration 2");
        reconfigure(&group, 2, OWN).await.expect("the server is the leader");
        reconfigure(&group, 3, OTHER).await.expect("the server is the leader");
        assert_eq!(group.clone().contents(current(), departure).await, Err(ShardKvError::NotReady));
        assert_eq!(group.clone().awaits(current(), arrival).await, Ok(true));
        tokio::time::sleep(Duration::from_secs(5)).await;
        let known = group.clone().transfers(current()).await;
        let is_right =
            |transfer: &Transfer| transfer.id.num == 2 && !transfer.leaves && transfer.seconds >= 4;
        assert!(
            known.len() == 10 && known.iter().all(is_right),
            "only arrivals should be listed: {known:?}"
        );
        let other = TransferId { shard: 1, num: 2 };
        let install = Command::Install { id: other, contents: contents.clone() };
        group.server.rsm().submit(install).await.expect("the server is the leader");
        assert_eq!(
            group.clone().awaits(current(), other).await,
            Ok(false),
            "the group must not wait for an installed shard, even if the transfer is unfinished"
        );
        let known = group.clone().transfers(current()).await;
        assert!(
            !known.iter().any(|transfer| transfer.id == other),
            "an installed shard is still listed: {known:?}"
        );
        let garbage = group.clone().bring(current(), arrival, "no shard".into()).await;
        assert_eq!(garbage, Err(ShardKvError::NotReady), "invalid data must not reach the log");
        group
            .clone()
            .bring(current(), arrival, contents.clone())
            .await
            .expect("the group is waiting for this shard");
        assert_eq!(group.clone().awaits(current(), arrival).await, Ok(false));
        let is_settled = |group: &ShardKv| !group.arrivals.contains_key(&arrival);
        assert!(
            group.server.inspect(is_settled),
            "the transfer must be complete, or the group would keep calling the lost source group"
        );
        assert_eq!(group.clone().contents(current(), departure).await, Ok(Some(contents)));
        group.server.kill();
    }
}
