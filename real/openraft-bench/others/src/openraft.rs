//! A key/value store on openraft, with its log and map in memory. [`Work`] selects whether it
//! encodes its messages as our store does.

mod channel;

use std::{
    collections::{BTreeMap, HashMap},
    fmt::{self, Debug, Display},
    future::Future,
    io,
    ops::RangeBounds,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use openraft::{
    Config, EntryPayload, OptionalSend, Raft, RaftLogReader, RaftNetworkFactory, RaftNetworkV2,
    RaftSnapshotBuilder, RaftTypeConfig, SnapshotPolicy,
    alias::{EntryOf, LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf, VoteOf},
    entry::RaftEntry,
    errors::{RPCError, ReplicationClosed, StreamingError, Unreachable},
    impls,
    network::RPCOption,
    raft::{
        AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse,
    },
    storage::{EntryResponder, IOFlushed, LogState, RaftLogStorage, RaftStateMachine},
};

use serde::{Deserialize, Serialize};

use crate::{Store, Task};
use channel::{Call, Channel};

const SERVERS: u64 = 3;

type Server = Raft<Types, MapStateMachine>;
/// The running servers by ID, each with the channel that carries calls to it.
type Servers = Arc<Mutex<BTreeMap<u64, (Server, Channel)>>>;

/// How much work the store does for a put.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Work {
    /// Only the work that openraft itself requires. Nothing is encoded, and a retried put would be
    /// executed twice.
    Minimal,
    /// The work that a real service must do. Requests, replies and log entries are encoded, clients
    /// call over a channel, and each put is executed exactly once.
    Full,
}

/// Three servers and their clients.
pub struct Group {
    servers: Servers,
    clients: usize,
    /// The number of puts that each client has made.
    serial: u64,
    work: Work,
}

impl Group {
    /// Starts the servers, and waits until server 0 is the leader.
    pub fn start(clients: usize, work: Work) -> Task<'static, Group> {
        Box::pin(start(clients, work))
    }

    fn leader(&self) -> (Server, Channel) {
        lock(&self.servers)[&0].clone()
    }
}

async fn start(clients: usize, work: Work) -> Group {
    let config = Config {
        // Allow one request to carry the entries of all clients.
        max_payload_entries: 4096,
        snapshot_policy: SnapshotPolicy::Never,
        // Long timeouts, so that a busy machine does not cause an election.
        heartbeat_interval: 500,
        election_timeout_min: 5_000,
        election_timeout_max: 10_000,
        ..Config::default()
    };
    let config = Arc::new(config.validate().expect("a valid configuration"));
    let servers = Servers::default();
    for id in 0..SERVERS {
        let log = Log { work, stored: Arc::default() };
        let map = MapStateMachine { work, state: Arc::default() };
        let network = Network { work, servers: servers.clone() };
        let server =
            Raft::new(id, config.clone(), network, log, map).await.expect("a server starts");
        let channel = Channel::connect(server.clone());
        lock(&servers).insert(id, (server, channel));
    }
    let group = Group { servers, clients, serial: 0, work };
    let (leader, _) = group.leader();
    let members: BTreeMap<u64, ()> = (0..SERVERS).map(|id| (id, ())).collect();
    leader.initialize(members).await.expect("the cluster is new");
    let wait = leader.wait(Some(Duration::from_secs(10)));
    wait.current_leader(0, "the first to start").await.expect("server 0 is elected");
    group
}

impl Store for Group {
    fn put(&mut self, count: usize) -> Task<'_> {
        Box::pin(self.put_from_each_client(count as u64))
    }
}

impl Group {
    /// Makes every client put its own key `count` times, and waits until all clients have finished.
    async fn put_from_each_client(&mut self, count: u64) {
        let (work, serials) = (self.work, self.serial + 1..=self.serial + count);
        self.serial += count;
        let clients = (0..self.clients as u64).map(|client| {
            let ((leader, channel), serials) = (self.leader(), serials.clone());
            tokio::spawn(async move {
                let key = format!("key-{client}");
                for serial in serials {
                    let put =
                        Put { client, serial, key: key.clone(), value: "sixteen bytes ok".into() };
                    match work {
                        Work::Minimal => drop(
                            leader.client_write(put).await.expect("the leader does not change"),
                        ),
                        Work::Full => drop(channel.call::<Done>(&Call::Write(put)).await),
                    }
                }
            })
        });
        for client in clients.collect::<Vec<_>>() {
            client.await.expect("the client does not panic");
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A client's request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Put {
    client: u64,
    serial: u64,
    key: String,
    value: String,
}

impl Display for Put {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} = {}", self.key, self.value)
    }
}

/// The reply to a put, which carries no data.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Done;

/// The types with which openraft is configured.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Types;

impl RaftTypeConfig for Types {
    /// The type of a client's request, which openraft stores in the log.
    type D = Put;
    /// The type of the state machine's reply to a request.
    type R = Done;
    type NodeId = u64;
    type Node = ();
    type Term = u64;
    type LeaderId = impls::leader_id_std::LeaderId<u64, u64>;
    type Vote = impls::Vote<Self::LeaderId>;
    type Entry = openraft::alias::DefaultEntryOf<Self>;
    type Responder<T>
        = impls::OneshotResponder<Self, T>
    where
        T: OptionalSend + 'static;
    type Batch<T>
        = impls::InlineBatch<T>
    where
        T: OptionalSend + 'static;
    type AsyncRuntime = impls::TokioRuntime;
    type ErrorSource = openraft::AnyError;
}

/// The log, which is never compacted.
#[derive(Clone, Debug)]
struct Log {
    work: Work,
    stored: Arc<Mutex<LogContents>>,
}

/// The contents of a server's log storage.
#[derive(Debug, Default)]
struct LogContents {
    /// The encoded entries that a real server would write to disk.
    records: Vec<Vec<u8>>,
    vote: Option<VoteOf<Types>>,
    entries: BTreeMap<u64, EntryOf<Types>>,
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + OptionalSend>(
        &mut self,
        range: R,
    ) -> io::Result<Vec<EntryOf<Types>>> {
        Ok(lock(&self.stored).entries.range(range).map(|(_, entry)| entry.clone()).collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(lock(&self.stored).vote)
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let last_log_id =
            lock(&self.stored).entries.last_key_value().map(|(_, entry)| entry.log_id());
        Ok(LogState { last_purged_log_id: None, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        lock(&self.stored).vote = Some(*vote);
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, saved: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>> + OptionalSend,
        I::IntoIter: OptionalSend,
    {
        let mut stored = lock(&self.stored);
        for entry in entries {
            if self.work == Work::Full {
                stored.records.push(labgob::encode(&entry).expect("an entry can be encoded"));
            }
            stored.entries.insert(entry.index(), entry);
        }
        drop(stored);
        saved.io_completed(Ok(()));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        lock(&self.stored).entries.split_off(&last.map_or(0, |id| id.index() + 1));
        Ok(())
    }

    async fn purge(&mut self, _: LogIdOf<Types>) -> io::Result<()> {
        unreachable!("there are no snapshots")
    }
}

/// The state machine.
#[derive(Clone, Debug)]
struct MapStateMachine {
    work: Work,
    state: Arc<Mutex<State>>,
}

/// The contents of the state machine: the keys and values, the client sessions, the last applied
/// log entry and the membership.
#[derive(Debug, Default)]
struct State {
    values: HashMap<String, String>,
    /// The latest put of each client.
    sessions: HashMap<u64, (u64, Done)>,
    applied: Option<LogIdOf<Types>>,
    membership: StoredMembershipOf<Types>,
}

impl State {
    fn put(&mut self, Put { client, serial, key, value }: Put, work: Work) {
        if work == Work::Full {
            if self.sessions.get(&client).is_some_and(|(last, _)| serial <= *last) {
                return;
            }
            self.sessions.insert(client, (serial, Done));
        }
        self.values.insert(key, value);
    }
}

impl RaftStateMachine<Types> for MapStateMachine {
    type SnapshotData = ();
    type SnapshotBuilder = Self;

    async fn applied_state(
        &mut self,
    ) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        let state = lock(&self.state);
        Ok((state.applied, state.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: futures::Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + OptionalSend,
    {
        while let Some((entry, answer_to)) = futures::TryStreamExt::try_next(&mut entries).await? {
            let mut state = lock(&self.state);
            state.applied = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(put) => state.put(put, self.work),
                EntryPayload::Membership(membership) => {
                    state.membership =
                        StoredMembershipOf::<Types>::new(Some(entry.log_id), membership);
                }
            }
            drop(state);
            if let Some(answer_to) = answer_to {
                answer_to.send(Done);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, _: &SnapshotMetaOf<Types>, (): ()) -> io::Result<()> {
        unreachable!("there are no snapshots")
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<SnapshotOf<Types, ()>>> {
        Ok(None)
    }
}

impl RaftSnapshotBuilder<Types> for MapStateMachine {
    type SnapshotData = ();

    async fn build_snapshot(&mut self) -> io::Result<SnapshotOf<Types, ()>> {
        unreachable!("there are no snapshots")
    }
}

/// Creates the connections between servers.
#[derive(Clone)]
struct Network {
    work: Work,
    servers: Servers,
}

/// A connection from one server to another, which carries Raft's RPCs.
struct Connection {
    work: Work,
    server: Server,
    channel: Channel,
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Connection;

    async fn new_client(&mut self, target: u64, (): &()) -> Connection {
        let (server, channel) = lock(&self.servers)[&target].clone();
        Connection { work: self.work, server, channel }
    }
}

impl RaftNetworkV2<Types> for Connection {
    type SnapshotData = ();

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> Result<AppendEntriesResponse<Types>, RPCError<Types>> {
        match self.work {
            Work::Minimal => self
                .server
                .append_entries(request)
                .await
                .map_err(|error| Unreachable::new(&error).into()),
            Work::Full => Ok(self.channel.call(&Call::Append(request)).await),
        }
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        _: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.server.vote(request).await.map_err(|error| Unreachable::new(&error).into())
    }

    async fn full_snapshot(
        &mut self,
        _: VoteOf<Types>,
        _: SnapshotOf<Types, ()>,
        _: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        unreachable!("there are no snapshots")
    }
}
