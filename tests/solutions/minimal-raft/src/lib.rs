//! A Raft with only the required methods, and exactly the signatures of `interface.rs`.
//!
//! It shows that the documented interface is enough for every command: `make test-2 RAFT=minimal`.
//! It also differs from the other solutions where Figure 2 leaves a choice. One ticker drives all
//! timers, every command is sent at once in a request of its own, and a follower sets its vote to
//! the leader that it follows.

#![warn(clippy::disallowed_methods)]

mod messages;
mod peer;

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use labrpc::{ClientEnd, Service};
use tarpc::{
    context::{self, Context},
    server::Serve,
};
use tokio::sync::Notify;

use messages::{AppendArgs, AppendReply, Request, SnapshotArgs, VoteArgs, VoteReply};
use peer::Peer;
pub use raft_storage::{
    apply::{ApplyMsg, ApplyReceiver, ApplySender, apply_channel},
    persister::Persister,
    status::Status,
};

/// A term number. It is 0 before the first election.
pub type Term = u64;
/// The index of a log entry, starting at 1.
pub type Index = u64;
/// A server's position in the list of peers, starting at 0.
pub type ServerId = usize;
/// An endpoint for calling one peer.
pub type RaftEnd = ClientEnd<RaftServiceRequest, RaftServiceResponse>;

/// How often the timers are checked.
const TICK: Duration = Duration::from_millis(10);

/// The RPCs between Raft servers.
#[tarpc::service]
pub trait RaftService {
    /// The RequestVote RPC (§5.2).
    async fn request_vote(args: VoteArgs) -> VoteReply;
    /// The AppendEntries RPC (§5.3).
    async fn append_entries(args: AppendArgs) -> AppendReply;
    /// The InstallSnapshot RPC (§7).
    async fn install_snapshot(args: SnapshotArgs) -> AppendReply;
}

/// A Raft server. Clones are handles to the same server.
#[derive(Clone)]
pub struct Raft {
    shared: Arc<Shared>,
}

/// The data that the tasks and the RPC handlers of one server share.
struct Shared {
    peer: Mutex<Peer>,
    clients: Vec<RaftServiceClient<RaftEnd>>,
    apply: ApplySender,
    /// Wakes the task that sends committed entries to the apply channel.
    changed: Notify,
}

impl Raft {
    /// Starts a server from the state in `persister`.
    pub fn make(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        apply: ApplySender,
    ) -> Self {
        let peer = Mutex::new(Peer::restore(me, peers.len(), persister));
        let clients = peers.into_iter().map(RaftServiceClient::from).collect();
        let raft =
            Raft { shared: Arc::new(Shared { peer, clients, apply, changed: Notify::new() }) };
        tokio::spawn(raft.clone().tick());
        tokio::spawn(raft.clone().deliver());
        raft
    }

    /// Returns the current term, and whether this server believes that it is the leader.
    pub fn get_state(&self) -> (Term, bool) {
        self.read(Peer::state)
    }

    /// Appends a command if this server is the leader. Returns its index, the term, and whether the
    /// command was accepted.
    pub fn start(&self, command: Bytes) -> (Index, Term, bool) {
        self.step(|peer| peer.start(command))
    }

    /// Replaces the log up to `index` by the service's snapshot.
    pub fn snapshot(&self, index: Index, snapshot: Bytes) {
        self.step(|peer| peer.compact(index, snapshot));
    }

    /// Stops the server.
    pub fn kill(&self) {
        self.step(Peer::kill);
        self.shared.apply.close();
    }

    /// Returns the RPC handlers.
    pub fn service(&self) -> Service {
        let raft = self.clone();
        Service::new("RaftService", move |context, request| {
            raft.clone().serve().serve(context, request)
        })
    }

    /// Calls `read` on the server's state while holding the lock.
    fn read<T>(&self, read: impl FnOnce(&Peer) -> T) -> T {
        read(&self.shared.peer.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Changes the state under the lock, saves it, and then sends the requests that were queued.
    fn step<T>(&self, change: impl FnOnce(&mut Peer) -> T) -> T {
        let mut peer = self.shared.peer.lock().unwrap_or_else(PoisonError::into_inner);
        let result = change(&mut peer);
        for (to, request) in peer.flush() {
            tokio::spawn(self.clone().call(to, request));
        }
        if peer.has_work_for_applier() {
            self.shared.changed.notify_one();
        }
        result
    }

    /// Sends one RPC to the server `to`, and handles its reply.
    async fn call(self, to: ServerId, request: Request) {
        let (client, context, term) =
            (&self.shared.clients[to], context::current(), request.term());
        let reply = match request {
            Request::Vote(args) => {
                if let Ok(reply) = client.request_vote(context, args).await {
                    self.step(|peer| peer.on_vote_reply(term, &reply));
                }
                return;
            }
            Request::Append(args) => client.append_entries(context, args).await,
            Request::Snapshot(args) => client.install_snapshot(context, args).await,
        };
        if let Ok(reply) = reply {
            self.step(|peer| peer.on_append_reply(to, term, &reply));
        }
    }

    /// The task that checks the election and heartbeat timers until the server is killed.
    async fn tick(self) {
        while !self.read(Peer::is_killed) {
            tokio::time::sleep(TICK).await;
            self.step(Peer::tick);
        }
    }

    /// The task that sends snapshots and committed entries to the apply channel.
    async fn deliver(self) {
        while !self.read(Peer::is_killed) {
            match self.step(Peer::next_to_apply) {
                Some(message) => {
                    if self.shared.apply.send(message).await.is_err() {
                        return;
                    }
                }
                None => self.shared.changed.notified().await,
            }
        }
    }
}

impl RaftService for Raft {
    async fn request_vote(self, _: Context, args: VoteArgs) -> VoteReply {
        self.step(|peer| peer.on_request_vote(&args))
    }

    async fn append_entries(self, _: Context, args: AppendArgs) -> AppendReply {
        self.step(|peer| peer.on_append_entries(args))
    }

    async fn install_snapshot(self, _: Context, args: SnapshotArgs) -> AppendReply {
        self.step(|peer| peer.on_install_snapshot(args))
    }
}
