//! Shards that are on their way: what is reported of them, and what an operator can do when a group is gone.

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

use crate::{
    Command, Departure, HandOver, Refusal, ShardKv, ShardKvServer,
    real_server::chunks::{Parts, next_piece},
    transport::Transport,
};

/// How exactly it is reported since when a shard waits.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// A shard that a group has to give or to get.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transfer {
    /// Which shard, and which configuration moves it.
    pub id: HandOver,
    /// Whether the contents are here and have to go; or else they have to come.
    pub leaves: bool,
    /// For how many seconds this server has known of it. One that was started again counts from there.
    pub seconds: u64,
}

/// What people ask a server of a group about shards on their way.
#[tarpc::service]
pub trait TransferService {
    /// Those that its group has to give or to get.
    async fn transfers() -> Vec<Transfer>;
    /// Whether its group has to get this shard, and has not.
    async fn awaits(id: HandOver) -> Result<bool, Refusal>;
    /// The contents of a shard that its group has to give, or their first piece; `None` if the group that was to get
    /// it has it for good.
    async fn contents(id: HandOver) -> Result<Option<Bytes>, Refusal>;
    /// Takes the contents of a shard that its group has to get, or one piece after the other, from somebody who
    /// speaks for a group that is gone.
    async fn bring(id: HandOver, contents: Bytes) -> Result<(), Refusal>;
}

/// A port to one server.
pub type TransferEnd = ClientEnd<TransferServiceRequest, TransferServiceResponse>;

type Seen = BTreeMap<(HandOver, bool), Instant>;

/// Answers for one server.
#[derive(Clone)]
pub struct Transfers {
    server: ShardKvServer,
    seen: Arc<Mutex<Seen>>,
    /// Held while contents are brought.
    turn: Arc<tokio::sync::Mutex<()>>,
}

impl Transfers {
    /// Looks at the shards of `server` from now on.
    pub fn of(server: ShardKvServer) -> Transfers {
        let transfers = Transfers { server, seen: Arc::default(), turn: Arc::default() };
        let looking = transfers.clone();
        tokio::spawn(async move {
            loop {
                looking.look();
                tokio::time::sleep(LOOK_INTERVAL).await;
            }
        });
        transfers
    }

    /// By which others can ask.
    pub fn service(&self) -> Service {
        let transfers = self.clone();
        Service::new("TransferService", move |ctx, request| {
            transfers.clone().serve().serve(ctx, request)
        })
    }

    /// What is on its way now, and since when it has been seen to be.
    fn look(&self) -> Seen {
        let now = self.server.rsm().inspect(|group| {
            let arrivals = group.arrivals().iter().filter(|(_, arrival)| !arrival.installed);
            let is_here = |departure: &Departure| matches!(departure, Departure::Ready(_));
            let departures = group.departures().iter().filter(|(_, departure)| is_here(departure));
            let arrivals = arrivals.map(|(id, _)| (*id, false));
            arrivals.chain(departures.map(|(id, _)| (*id, true))).collect::<Vec<_>>()
        });
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let since =
            |transfer| (transfer, seen.get(&transfer).copied().unwrap_or_else(Instant::now));
        *seen = now.into_iter().map(since).collect();
        seen.clone()
    }
}

impl Transfers {
    /// What the group says of one transfer, with all in it that was committed before: what is lost is decided by the
    /// answer.
    ///
    /// # Errors
    /// If this server does not lead, or has not got so far.
    async fn ask<T>(&self, id: HandOver, ask: impl FnOnce(&ShardKv) -> T) -> Result<T, Refusal> {
        // There is no transfer by configuration 0, so this changes nothing, but it goes through the log.
        let barrier = Command::Delete(HandOver { num: 0, ..id });
        self.submit(barrier).await?;
        let knows = |group: &ShardKv| (group.config().num >= id.num).then(|| ask(group));
        self.server.rsm().inspect(knows).ok_or(Refusal::NotReady)
    }

    async fn submit(&self, command: Command) -> Result<(), Refusal> {
        self.server.rsm().submit(command).await.map(drop).map_err(|_| Refusal::WrongLeader)
    }
}

impl TransferService for Transfers {
    async fn transfers(self, _: Context) -> Vec<Transfer> {
        let transfer = |((id, leaves), since): ((HandOver, bool), Instant)| Transfer {
            id,
            leaves,
            seconds: since.elapsed().as_secs(),
        };
        self.look().into_iter().map(transfer).collect()
    }

    async fn awaits(self, _: Context, id: HandOver) -> Result<bool, Refusal> {
        self.ask(id, |group| group.arrivals().get(&id).is_some_and(|arrival| !arrival.installed))
            .await
    }

    async fn contents(self, _: Context, id: HandOver) -> Result<Option<Bytes>, Refusal> {
        let contents = match self.ask(id, |group| group.departures().get(&id).cloned()).await? {
            // It has to come from a third group first.
            Some(Departure::Expected) => return Err(Refusal::NotReady),
            Some(Departure::Ready(contents)) => contents,
            None => return Ok(None),
        };
        Ok(Some(Parts::encode(id, &contents)))
    }

    async fn bring(self, _: Context, id: HandOver, contents: Bytes) -> Result<(), Refusal> {
        // What is in the log is taken for a shard by all servers.
        let next = next_piece(&contents).map_err(|_| Refusal::NotReady)?;
        // Who has no answer sends it again, while the first one may still be on its way to the others.
        let _turn = self.turn.lock().await;
        // A group that does not know of the transfer yet would drop them.
        if self.ask(id, |group| group.lacks(id, &contents)).await? {
            self.submit(Command::Install { id, contents }).await?;
        }
        if next.is_none() {
            self.submit(Command::Settle(id)).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use std::collections::BTreeMap;

    use kvraft::NotLeader;
    use labrpc::{Latency, Network};
    use raft::Persister;
    use shardctrler::Config;
    use tarpc::context::current;

    use super::*;
    use crate::{Output, Place, SHARD, Shard};

    pub(in crate::real_server) const OWN: u64 = 100;
    pub(in crate::real_server) const OTHER: u64 = 101;

    /// The first server of a group of so many, of which no other can be reached, nor any controller.
    fn server(servers: usize) -> Transfers {
        let net = Network::new(1, Latency::None);
        let end = |name: usize| net.make_end(name.to_string());
        let peers = (0..servers).map(|name| end(name).client()).collect();
        let controller = vec![end(servers)];
        let make_end = Arc::new(move |name: &str| net.make_end(format!("to {name}")));
        Transfers::of(ShardKvServer::start(Place {
            peers,
            me: 0,
            persister: Persister::new(),
            raft_state_bytes_max: None,
            gid: OWN,
            controller,
            make_end,
        }))
    }

    /// The same, which leads a group of its own.
    pub(in crate::real_server) async fn leader() -> Transfers {
        let group = server(1);
        let mut state = group.server.rsm().raft().watch_state();
        state.wait_for(|(_, is_leader)| *is_leader).await.expect("it lives");
        group
    }

    impl Transfers {
        pub(in crate::real_server) fn server(&self) -> &ShardKvServer {
            &self.server
        }
    }

    /// Gives all shards to this group.
    pub(in crate::real_server) async fn reconfigure(
        group: &Transfers,
        num: u64,
        gid: u64,
    ) -> Result<Output, NotLeader> {
        let groups = BTreeMap::from([OWN, OTHER].map(|gid| (gid, vec![gid.to_string()])));
        let config = Config { num, shards: [gid; 10], groups };
        group.server.rsm().submit(Command::Reconfigure(config)).await
    }

    /// Goal: nobody decides by what a server knew before it was cut off. Method: one that has never heard of the
    /// others.
    #[tokio::test(start_paused = true)]
    async fn who_does_not_lead_says_nothing_of_transfers() {
        let id = HandOver { shard: 0, num: 0 };
        assert_eq!(server(3).awaits(current(), id).await, Err(Refusal::WrongLeader));
    }

    /// Goal: no shard is given up as lost, nor brought to a group that would drop it, because a group is behind.
    /// Method: one shard that goes from the other group to this one and back, before it has arrived.
    #[tokio::test(start_paused = true)]
    async fn what_is_still_to_come_is_not_lost() {
        let group = leader().await;
        let (arrival, departure) = (HandOver { shard: 0, num: 2 }, HandOver { shard: 0, num: 3 });
        let contents: Bytes = SHARD.encode(&Shard::default()).expect("a shard").into();
        reconfigure(&group, 1, OTHER).await.expect("it leads");
        let early = group.clone().bring(current(), arrival, contents.clone()).await;
        assert_eq!(early, Err(Refusal::NotReady), "it does not know yet that it gets the shard");
        reconfigure(&group, 2, OWN).await.expect("it leads");
        reconfigure(&group, 3, OTHER).await.expect("it leads");
        assert_eq!(group.clone().contents(current(), departure).await, Err(Refusal::NotReady));
        assert_eq!(group.clone().awaits(current(), arrival).await, Ok(true));
        tokio::time::sleep(Duration::from_secs(5)).await;
        let known = group.clone().transfers(current()).await;
        let is_right =
            |transfer: &Transfer| transfer.id.num == 2 && !transfer.leaves && transfer.seconds >= 4;
        assert!(
            known.len() == 10 && known.iter().all(is_right),
            "nothing is here that could leave: {known:?}"
        );
        let other = HandOver { shard: 1, num: 2 };
        let install = Command::Install { id: other, contents: contents.clone() };
        group.server.rsm().submit(install).await.expect("it leads");
        assert_eq!(
            group.clone().awaits(current(), other).await,
            Ok(false),
            "it is here, if not settled"
        );
        let known = group.clone().transfers(current()).await;
        assert!(!known.iter().any(|transfer| transfer.id == other), "it has come: {known:?}");
        let garbage = group.clone().bring(current(), arrival, "no shard".into()).await;
        assert_eq!(garbage, Err(Refusal::NotReady), "all servers would take it for a shard");
        group.clone().bring(current(), arrival, contents.clone()).await.expect("it waits for that");
        assert_eq!(group.clone().awaits(current(), arrival).await, Ok(false));
        let is_settled = |group: &ShardKv| !group.arrivals().contains_key(&arrival);
        assert!(
            group.server.rsm().inspect(is_settled),
            "the group that is gone would be asked for ever"
        );
        assert_eq!(group.clone().contents(current(), departure).await, Ok(Some(contents)));
        group.server.kill();
    }
}
