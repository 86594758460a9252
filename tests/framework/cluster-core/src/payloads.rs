//! Adds a group's log entries and snapshots to the trace. Runs without a trace do not use this.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use labgob::fields::Contents;
use labrpc::Listener;
use raft_storage::persister::Persister;
use referee::SentLogEntries;
use simulator::{Lock, Payload, Sim};

use crate::watched::RefereeHandle;

/// Adds the bytes of one group's log entries and snapshots to the trace. Clones share the same
/// state.
#[derive(Clone)]
pub(crate) struct PayloadRecorder {
    sim: Sim,
    referee: RefereeHandle,
    prefix: String,
    recorded: Arc<Lock<RecordedPayloads>>,
}

/// The payloads that the trace already contains. The collections are B-trees, because creating one
/// more hash map would change the random seeds of the hash maps in the code under test.
#[derive(Default)]
struct RecordedPayloads {
    /// The index and the term of every entry.
    entries: BTreeSet<(u64, u64)>,
    /// Maps each term to its leader's commit index, and to the index and term of the last entry
    /// that the leader has sent.
    logs: BTreeMap<u64, (u64, (u64, u64))>,
    /// What to add to the solution's indexes, so that the first entry has index 1.
    index_offset: i64,
    storages: BTreeMap<usize, ObservedStorage>,
}

/// A server's persister, and the snapshot that was last recorded from it.
struct ObservedStorage {
    persister: Persister,
    snapshot: Vec<u8>,
    /// Whether the snapshot was recorded without its last index, which is not known at a crash.
    lacks_index: bool,
}

impl PayloadRecorder {
    /// Creates the recorder for one group, or returns `None` if the run does not record payloads.
    /// Runs with simulated disks record none, because reading such a disk would change the run.
    pub(crate) fn new(sim: &Sim, referee: &RefereeHandle, prefix: &str) -> Option<Self> {
        (sim.records_payloads() && !crate::has_disks()).then(|| PayloadRecorder {
            sim: sim.clone(),
            referee: referee.clone(),
            prefix: prefix.to_owned(),
            recorded: Arc::default(),
        })
    }

    /// Wraps the listener for the requests of server `from` to server `to`, so that their log
    /// entries and the two servers' snapshots are recorded too.
    pub(crate) fn wrap_listener(
        &self,
        inner: Arc<dyn Listener>,
        from: usize,
        to: usize,
    ) -> Arc<dyn Listener> {
        Arc::new(PayloadRecordingListener { payloads: self.clone(), inner, from, to })
    }

    /// Registers the storage from which `server` will start next, and records its snapshot.
    pub(crate) fn set_storage(&self, server: usize, persister: Persister) {
        let snapshot = persister.read_snapshot().to_vec();
        let mut recorded = self.recorded.lock();
        let old = recorded.storages.remove(&server);
        let lacks_index = match old {
            Some(old) if old.snapshot == snapshot => old.lacks_index,
            None if snapshot.is_empty() => false,
            _ => {
                let server = &self.server_name(server);
                self.sim.record_payload(Payload::Snapshot { server, index: None }, &snapshot);
                true
            }
        };
        recorded.storages.insert(server, ObservedStorage { persister, snapshot, lacks_index });
    }

    fn server_name(&self, server: usize) -> String {
        format!("{}{server}", self.prefix)
    }

    /// Records the server's snapshot if it has changed.
    fn record_snapshot_if_changed(&self, server: usize) {
        let mut recorded = self.recorded.lock();
        let Some(storage) = recorded.storages.get_mut(&server) else { return };
        let snapshot = storage.persister.read_snapshot();
        if storage.snapshot[..] != snapshot[..] || storage.lacks_index {
            (storage.snapshot, storage.lacks_index) = (snapshot.to_vec(), false);
            let (index, server) = (self.referee.snapshot_index(server), &self.server_name(server));
            self.sim.record_payload(Payload::Snapshot { server, index }, &snapshot);
        }
    }

    /// Records the entries and the commit index in a leader's request, unless the trace already
    /// contains them.
    fn record_entries(&self, leader: usize, request: SentLogEntries) {
        let (server, mut recorded) = (&self.server_name(leader), self.recorded.lock());
        if request.prev.0 < 0 {
            recorded.index_offset = 1;
        }
        let offset = recorded.index_offset;
        let from_one = |index: i64| u64::try_from(index + offset).unwrap_or(0);
        let mut last = (from_one(request.prev.0), request.prev.1);
        for (term, command) in request.entries {
            let (index, prev_term) = (last.0 + 1, last.1);
            last = (index, term);
            if recorded.entries.insert(last) {
                let entry = Payload::Entry { server, index, term, prev_term };
                self.sim.record_payload(entry, &command);
            }
        }
        let term = request.term;
        let known = recorded.logs.get(&term).copied();
        let (commit, known_last) = known.unwrap_or_default();
        let (commit, last) = (commit.max(from_one(request.commit)), known_last.max(last));
        if known != Some((commit, last)) {
            recorded.logs.insert(term, (commit, last));
            self.sim.record_payload(Payload::Log { server, term, commit, last }, &[]);
        }
    }
}

/// Observes the requests from one server to another and their replies, to record log entries and
/// snapshots. Every notification is also passed to `inner`.
struct PayloadRecordingListener {
    payloads: PayloadRecorder,
    inner: Arc<dyn Listener>,
    from: usize,
    to: usize,
}

impl Listener for PayloadRecordingListener {
    /// Called when a request is sent. Records the log entries in it.
    fn asks(&self, call: u64, request: &dyn Contents) {
        self.inner.asks(call, request);
        if let Some(request) = SentLogEntries::from_request(request) {
            self.payloads.record_entries(self.from, request);
        }
    }

    /// Called when a request reaches its handler. Records the receiver's snapshot if it has
    /// changed.
    fn arrives(&self, call: u64) {
        self.inner.arrives(call);
        self.payloads.record_snapshot_if_changed(self.to);
    }

    /// Called when the handler returns. Records the receiver's snapshot if it has changed.
    fn answers(&self, call: u64, reply: &dyn Contents, is_heard: bool) {
        self.inner.answers(call, reply, is_heard);
        self.payloads.record_snapshot_if_changed(self.to);
    }

    /// Called when the reply reaches the caller. Records the caller's snapshot if it has changed.
    fn returns(&self, call: u64) {
        self.inner.returns(call);
        self.payloads.record_snapshot_if_changed(self.from);
    }

    /// Called when the network discards a reply.
    fn discards(&self, call: u64) {
        self.inner.discards(call);
    }
}
