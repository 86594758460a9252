//! Enforces the size limit of a store at its leader, and so for every client.
//!
//! The leader admits a write if it fits together with the writes that are in the log but have not
//! been applied yet. A command that adds no data, such as a deletion, is always admitted.
//!
//! A write that does not fit cannot simply be answered with an error, because an earlier attempt at
//! the same request may take effect. So the leader logs a *refusal* in its place, which has the same
//! client ID and serial number and changes nothing. The session table then gives every attempt the
//! result of whichever entry comes first.

use std::{
    collections::BTreeMap,
    sync::{Mutex, MutexGuard, OnceLock, PoisonError},
};

use labgob::ENCODED_BYTES_MAX;
use raft::{Index, Persister, Raft, Term};

use super::replies::SHORT_REPLY_BYTES_MAX;
use crate::{
    kv::{Command, Kv},
    machine::StateMachine,
    real_server::Steps,
    rsm::{NotLeader, Rsm, Shared, StartedCommand},
    session::{ExactlyOnce, Request},
};

/// The most that data and sessions may take in a snapshot, which must fit into one message. The
/// rest is for configurations and for the long replies that even a full store keeps.
const SNAPSHOT_BYTES_MAX: usize = ENCODED_BYTES_MAX - (4 << 20);
/// Data is admitted only while data and sessions together stay below this size. Sessions also grow
/// in a full store, and the rest of a snapshot is left to them.
const ADMITTED_BYTES_MAX: usize = ENCODED_BYTES_MAX - (32 << 20);
/// How far arriving shards may exceed the limit. No client can use a shard until it has arrived.
const TRANSFER_ALLOWANCE_BYTES: usize = 64 << 20;
/// The most that a session takes in a snapshot, without the text of its reply.
const SESSION_OVERHEAD_BYTES: usize = 20;

/// The most bytes that a command can add to a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Growth {
    /// The growth from a client's command, which is 0 for a read or a deletion.
    Client(usize),
    /// The growth from data that another group hands over.
    Transfer(usize),
}

/// A state machine whose size limit can be [enforced](Rsm::enforce_store_limit). It must also
/// implement [`StateMachine::bytes`] and [`StateMachine::copy`].
pub trait LimitedStore: StateMachine {
    /// Returns how much a command can add to [`StateMachine::bytes`].
    fn growth(command: &Self::Command) -> Growth;

    /// Returns the command to log in place of one that does not fit. Returns `None` if the sender
    /// would not understand a refusal, in which case it retries until there is room.
    fn refusal(command: Self::Command) -> Option<Self::Command>;

    /// Returns an upper bound for the size of the sessions in a snapshot, without long replies.
    fn session_bytes(&self) -> usize;
}

impl LimitedStore for ExactlyOnce<Kv> {
    fn growth(request: &Request<Command>) -> Growth {
        Growth::Client(match &request.command {
            Command::Get { .. } => 0,
            Command::Put { key, value } | Command::Append { key, value } => {
                key.len() + value.len() + crate::values::PAIR_OVERHEAD_BYTES
            }
            Command::Steps(steps) => steps.stored_bytes_max(),
        })
    }

    /// The lab's clerk takes any reply to a Put or an Append for a success, so those have no refusal.
    fn refusal(request: Request<Command>) -> Option<Request<Command>> {
        let Command::Steps(steps) = &request.command else { return None };
        Some(Request { command: Command::Steps(Steps::refused(&steps.place)), ..request })
    }

    fn session_bytes(&self) -> usize {
        let replies = self.sessions.last.values().filter_map(|(_, reply)| reply.as_ref());
        let reply_bytes: usize = replies.map(|reply| reply.len().min(SHORT_REPLY_BYTES_MAX)).sum();
        self.sessions.len() * SESSION_OVERHEAD_BYTES + reply_bytes
    }
}

impl<S: LimitedStore> Rsm<S> {
    /// Makes this server, whenever it leads, refuse the commands that would exceed the limit of its
    /// storage, and admit all others. Does nothing unless the storage is on disk or replaceable.
    pub fn enforce_store_limit(&self) {
        let Some(durable) = &self.shared.durable else { return };
        durable.limit.methods.get_or_init(|| LimitedStoreMethods {
            growth: S::growth,
            refusal: S::refusal,
            session_bytes: S::session_bytes,
        });
        durable.persister.leave_limit_to_service();
    }
}

/// The methods of [`LimitedStore`], for the backend, which also runs other state machines.
struct LimitedStoreMethods<S: StateMachine> {
    growth: fn(&S::Command) -> Growth,
    refusal: fn(S::Command) -> Option<S::Command>,
    session_bytes: fn(&S) -> usize,
}

/// Decides which commands one server admits to its log.
pub(super) struct StoreLimit<S: StateMachine> {
    persister: Persister,
    /// Unset if the limit is not enforced here.
    methods: OnceLock<LimitedStoreMethods<S>>,
    /// Lock this before Raft and the storage, and never before the state machine.
    usage: Mutex<UnreportedUsage>,
}

/// The space that the size which the state machine reports does not include.
#[derive(Default)]
struct UnreportedUsage {
    /// The size of the sessions when they were last measured.
    session_bytes: usize,
    /// The growth from all admitted commands that have not been applied.
    reserved_bytes: usize,
    /// The part of `reserved_bytes` that belongs to each log entry.
    reserved_by_entry: BTreeMap<Index, usize>,
    applied: Index,
    /// The term in which the entries were admitted.
    term: Term,
    /// The last entry that was in the log before those, and whose growth is therefore unknown.
    last_inherited: Index,
}

/// Whether a store has room for a command.
enum Room {
    Reserved,
    /// That depends on entries that have not been applied yet.
    Unknown,
    Full,
}

impl<S: StateMachine> StoreLimit<S> {
    pub(super) fn new(persister: Persister) -> Self {
        StoreLimit { persister, methods: OnceLock::new(), usage: Mutex::default() }
    }

    fn lock_usage(&self) -> MutexGuard<'_, UnreportedUsage> {
        self.usage.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Like [`Shared::start`], but appends a refusal if the command does not fit. If it cannot be
    /// refused, or may fit soon, returns the error that makes its sender try again.
    pub(super) fn start(
        &self,
        server: &Shared<S>,
        command: S::Command,
    ) -> Result<StartedCommand<S::Output>, NotLeader> {
        let (Some(methods), Some(limit)) = (self.methods.get(), self.persister.bytes_max()) else {
            return server.start(command);
        };
        let (bytes, limit) = match (methods.growth)(&command) {
            Growth::Client(0) => return server.start(command),
            Growth::Client(bytes) => (bytes, limit),
            Growth::Transfer(bytes) => (bytes, limit + TRANSFER_ALLOWANCE_BYTES),
        };
        match self.reserve(&server.raft, bytes, limit) {
            Room::Reserved => {
                let started = server.start(command);
                let index = started.as_ref().ok().map(|((index, _), _)| *index);
                self.lock_usage().assign_reservation(bytes, index);
                started
            }
            // A duplicate adds nothing, and its sender must learn that it was executed.
            _ if server.lock_replica().machine().stored_output(&command).is_some() => {
                server.start(command)
            }
            Room::Unknown => Err(NotLeader),
            Room::Full => server.start((methods.refusal)(command).ok_or(NotLeader)?),
        }
    }

    /// Reserves `bytes` if they fit within `limit`, whatever the unapplied entries do.
    fn reserve(&self, raft: &Raft, bytes: usize, limit: usize) -> Room {
        let mut usage = self.lock_usage();
        let (term, log) = raft.term_and_log_indices();
        if usage.term != term {
            usage.release_up_to(Index::MAX);
            (usage.term, usage.last_inherited) = (term, log.last().unwrap_or_default());
        }
        let is_behind = usage.applied < usage.last_inherited;
        // The size of the log serves as an estimate for what the inherited entries may add.
        let inherited_bytes = if is_behind { self.persister.raft_state_size() } else { 0 };
        let (needed, limit) = (self.persister.used_bytes() + bytes, usage.limit_for_data(limit));
        if needed + usage.reserved_bytes + inherited_bytes <= limit {
            usage.reserved_bytes += bytes;
            Room::Reserved
        } else if needed <= limit || is_behind {
            Room::Unknown
        } else {
            Room::Full
        }
    }

    /// Records that the size which the state machine reports includes the entries up to `index`.
    pub(super) fn record_applied(&self, index: Index) {
        let mut usage = self.lock_usage();
        usage.applied = index;
        usage.release_up_to(index);
    }

    /// Measures the sessions of `machine`, and returns the limit that they leave for its data.
    pub(super) fn measure_sessions(&self, machine: &S) -> Option<usize> {
        let limit = self.persister.bytes_max()?;
        let Some(methods) = self.methods.get() else { return Some(limit) };
        let session_bytes = (methods.session_bytes)(machine);
        let mut usage = self.lock_usage();
        usage.session_bytes = session_bytes;
        Some(usage.limit_for_data(limit))
    }

    /// Returns whether `machine`, whose sessions have just been measured, is too large for a
    /// snapshot. Such a store keeps its log until enough keys have been deleted.
    pub(super) fn exceeds_snapshot(&self, machine: &S) -> bool {
        let bytes = machine.bytes().unwrap_or_default() + self.lock_usage().session_bytes;
        self.methods.get().is_some() && bytes > SNAPSHOT_BYTES_MAX
    }
}

impl UnreportedUsage {
    /// Returns `limit`, or less if that much data would not fit into a snapshot with the sessions.
    fn limit_for_data(&self, limit: usize) -> usize {
        limit.min(ADMITTED_BYTES_MAX.saturating_sub(self.session_bytes))
    }

    /// Keeps reserved bytes until the entry at `index` is applied. Releases them at once if that
    /// has happened already, or if the command has got no entry.
    fn assign_reservation(&mut self, bytes: usize, index: Option<Index>) {
        match index.filter(|index| *index > self.applied) {
            Some(index) => *self.reserved_by_entry.entry(index).or_default() += bytes,
            None => self.reserved_bytes -= bytes,
        }
    }

    fn release_up_to(&mut self, last: Index) {
        while let Some(entry) = self.reserved_by_entry.first_entry()
            && *entry.key() <= last
        {
            self.reserved_bytes -= entry.remove();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::future::join_all;
    use labgob::{DecodeError, Decoder};
    use labrpc::{Latency, Network};
    use tempfile::TempDir;
    use tokio::time::sleep;

    use super::*;

    const LIMIT: usize = 10_000;

    fn open(folder: &TempDir, limit: usize) -> Persister {
        Persister::open(folder.path(), "me").expect("the folder is free").limited(limit)
    }

    /// Starts a group of one server that enforces its limit, and waits until it leads.
    async fn start_leader<S: LimitedStore>(
        persister: &Persister,
        log_bytes_max: Option<usize>,
        machine: S,
    ) -> Rsm<S> {
        let end = Network::new(1, Latency::None).make_end("me").client();
        let server = Rsm::make(vec![end], 0, persister.clone(), log_bytes_max, machine);
        server.enforce_store_limit();
        let mut state = server.raft().watch_state();
        state.wait_for(|(_, is_leader)| *is_leader).await.expect("Raft is running");
        server
    }

    fn set(client: u64, bytes: usize) -> Request<Command> {
        let command = Command::Steps(Steps::put(client.to_string(), "v".repeat(bytes)));
        Request { client, serial: 1, command }
    }

    /// Submits a request like a clerk, and returns the message with which it is refused, if any.
    async fn refusal_of(
        server: &Rsm<ExactlyOnce<Kv>>,
        request: Request<Command>,
    ) -> Option<String> {
        loop {
            if let Ok(Some(output)) = server.submit(request.clone()).await {
                return Steps::refusal(&output);
            }
            sleep(Duration::from_millis(20)).await;
        }
    }

    #[tokio::test]
    async fn concurrent_writes_fill_the_store_but_do_not_exceed_its_limit() {
        let folder = tempfile::tempdir().expect("a folder");
        let persister = open(&folder, LIMIT);
        let server = start_leader(&persister, None, ExactlyOnce::new(Kv::default())).await;
        let results = join_all((0..30).map(|client| refusal_of(&server, set(client, 1000)))).await;
        let refusals: Vec<_> = results.into_iter().flatten().collect();
        assert!(refusals.iter().all(|message| message.starts_with("OOM ")), "{refusals:?}");
        let keys = server.inspect(|kv| kv.machine().values.len());
        assert_eq!((keys, refusals.len()), (9, 21));
    }

    #[tokio::test]
    async fn every_attempt_at_a_request_has_the_same_outcome() {
        let folder = tempfile::tempdir().expect("a folder");
        let persister = open(&folder, LIMIT);
        let server = start_leader(&persister, None, ExactlyOnce::new(Kv::default())).await;
        let put = |client, value| Request {
            client,
            serial: 1,
            command: Command::Put { key: "k".into(), value },
        };
        for _ in 0..2 {
            assert_eq!(refusal_of(&server, set(1, 4000)).await, None);
            assert!(server.submit(put(2, "v".repeat(4000))).await.is_ok());
            assert!(refusal_of(&server, set(3, 4000)).await.is_some());
            assert_eq!(server.submit(put(4, "v".repeat(4000))).await, Err(NotLeader));
        }
        assert!(server.submit(put(5, String::new())).await.is_ok());
        assert!(refusal_of(&server, set(3, 4000)).await.is_some(), "it was refused before");
        assert!(server.submit(put(4, "v".repeat(4000))).await.is_ok(), "there is room now");
    }

    /// The restarted server leads before it has replayed its log, so its store looks empty.
    #[tokio::test]
    async fn a_new_leader_counts_the_entries_that_it_has_not_applied() {
        let folder = tempfile::tempdir().expect("a folder");
        let persister = open(&folder, LIMIT);
        let server = start_leader(&persister, None, ExactlyOnce::new(Kv::default())).await;
        assert_eq!(refusal_of(&server, set(1, 4000)).await, None);
        server.kill();
        persister.close().await;
        let server =
            start_leader(&open(&folder, LIMIT), None, ExactlyOnce::new(Kv::default())).await;
        assert!(refusal_of(&server, set(2, 7000)).await.is_some());
    }

    /// A store that consists only of its sizes. A command adds to the size of the data, and a
    /// snapshot panics where that of a real store would.
    #[derive(Clone)]
    struct Sizes {
        data: usize,
        sessions: usize,
    }

    impl StateMachine for Sizes {
        const HAS_FROZEN_FORMAT: bool = true;
        type Command = i64;
        type Output = usize;

        fn apply(&mut self, bytes: i64) -> usize {
            self.data = self.data.saturating_add_signed(bytes as isize);
            self.data
        }

        fn snapshot(&self, out: &mut Vec<u8>) {
            assert!(self.data + self.sessions <= ENCODED_BYTES_MAX, "the snapshot is too large");
            out.push(0);
        }

        fn restore(&mut self, _: &mut Decoder<'_>) -> Result<(), DecodeError> {
            unreachable!("the server is never restarted")
        }

        fn copy(&self) -> Option<Self> {
            Some(self.clone())
        }

        fn bytes(&self) -> Option<usize> {
            Some(self.data)
        }
    }

    impl LimitedStore for Sizes {
        fn growth(bytes: &i64) -> Growth {
            Growth::Client((*bytes).try_into().unwrap_or(0))
        }

        fn refusal(_: i64) -> Option<i64> {
            Some(0)
        }

        fn session_bytes(&self) -> usize {
            self.sessions
        }
    }

    #[tokio::test]
    async fn a_store_that_exceeds_a_snapshot_accepts_only_deletions_and_recovers() {
        let (limit, half) = (ENCODED_BYTES_MAX - (64 << 20), ENCODED_BYTES_MAX / 2);
        for (data, sessions) in [(ENCODED_BYTES_MAX + LIMIT, 0), (half + LIMIT, half)] {
            let folder = tempfile::tempdir().expect("a folder");
            let persister = open(&folder, limit);
            let server = start_leader(&persister, Some(1000), Sizes { data, sessions }).await;
            for deleted in 1..=100 {
                assert_eq!(server.submit(-1).await, Ok(data - deleted));
            }
            assert_eq!(server.submit(1).await, Ok(data - 100), "the write must be refused");
            assert_eq!(persister.snapshot_size(), 0);
            assert_eq!(server.submit(-(data as i64)).await, Ok(0));
            let mut added = 0;
            while persister.snapshot_size() == 0 {
                added += 1;
                assert_eq!(server.submit(1).await, Ok(added));
            }
        }
    }
}
