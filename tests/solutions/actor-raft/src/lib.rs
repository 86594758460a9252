//! Raft as one actor task per server. [`Raft`] is the handle that sends requests to that task.
//!
//! `wire.rs` defines the messages, `log.rs` the log, and `actor.rs` the protocol.

#![warn(clippy::disallowed_methods)]

mod actor;
mod log;
mod wire;

use std::sync::{Arc, Mutex, MutexGuard};

use bytes::Bytes;
use labrpc::{ClientEnd, Service};
pub use raft_storage::{
    apply::{ApplyMsg, ApplyReceiver, ApplySender, apply_channel},
    persister::Persister,
    status::Status,
};
use tarpc::{context::Context, server::Serve};
use tokio::sync::{mpsc, oneshot, watch};

use actor::{Actor, Input};
use wire::{
    Entry, Envelope, Epoch, RaftService, RaftServiceClient, RaftServiceRequest,
    RaftServiceResponse, Request, Response, Slot,
};

/// The number of a term.
pub type Term = u64;
/// The position of an entry in the log. The first entry has index 1.
pub type Index = u64;
/// The position of a server in the list of peers.
pub type ServerId = usize;
/// An endpoint that leads to a Raft server.
pub type RaftEnd = ClientEnd<RaftServiceRequest, RaftServiceResponse>;
type Peer = RaftServiceClient<RaftEnd>;

/// The state that the actor shares with its handles, because `start` and `get_state` are
/// synchronous and cannot wait for its reply.
#[derive(Default)]
struct Leadership {
    term: Epoch,
    /// The last index that has been assigned to a command, or `None` if this server does not lead.
    last_assigned: Option<Slot>,
}

#[derive(Clone, Default)]
struct SharedLeadership(Arc<Mutex<Leadership>>);

impl SharedLeadership {
    fn lock(&self) -> MutexGuard<'_, Leadership> {
        self.0.lock().expect("no holder of this lock panics")
    }
}

/// A handle to a Raft server.
#[derive(Clone)]
pub struct Raft {
    inbox: mpsc::UnboundedSender<Input>,
    leadership: SharedLeadership,
    status: watch::Receiver<Option<Status>>,
    stop: watch::Sender<bool>,
}

impl Raft {
    /// Starts server `me` from the state in `persister`. Committed entries are sent to `apply`.
    pub fn make(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        apply: ApplySender,
    ) -> Raft {
        let (inbox, inputs) = mpsc::unbounded_channel();
        let (status_sender, status) = watch::channel(None);
        let leadership = SharedLeadership::default();
        let peers = peers.into_iter().map(Peer::from).collect();
        let actor = Actor::new(peers, me, persister, apply, leadership.clone(), status_sender);
        let (stop, stopped) = watch::channel(false);
        tokio::spawn(actor.run(inputs, stopped));
        Raft { inbox, leadership, status, stop }
    }

    /// Returns the current term, and whether this server believes that it is the leader.
    pub fn get_state(&self) -> (Term, bool) {
        let leadership = self.leadership.lock();
        (leadership.term.0, leadership.last_assigned.is_some() && !*self.stop.borrow())
    }

    /// Proposes a command. Returns its index, the current term, and whether this server leads.
    pub fn start(&self, command: impl Into<Bytes>) -> (Index, Term, bool) {
        let mut leadership = self.leadership.lock();
        let term = leadership.term;
        match &mut leadership.last_assigned {
            Some(index) if !*self.stop.borrow() => {
                *index = index.next();
                // The lock is still held, so the actor receives entries in the order of indices.
                self.inbox.send(Input::Propose(Entry { term, data: command.into() })).ok();
                (index.0, term.0, true)
            }
            _ => (0, term.0, false),
        }
    }

    /// Replaces the entries up to and including `index` with the service's snapshot.
    pub fn snapshot(&self, index: Index, snapshot: impl Into<Bytes>) {
        self.inbox.send(Input::Compact(Slot(index), snapshot.into())).ok();
    }

    /// Returns the state that the actor published last, for reports.
    pub fn status(&self) -> Option<Status> {
        self.status.borrow().clone()
    }

    /// Stops the actor, which then closes the apply channel.
    pub fn kill(&self) {
        self.stop.send_replace(true);
    }

    /// Returns the RPC service that the other servers call.
    pub fn service(&self) -> Service {
        let server = self.clone();
        Service::new("RaftService", move |context, call| {
            server.clone().serve().serve(context, call)
        })
    }
}

impl RaftService for Raft {
    async fn deliver(self, _: Context, message: Envelope<Request>) -> Option<Envelope<Response>> {
        let (reply, response) = oneshot::channel();
        self.inbox.send(Input::Rpc(message, reply)).ok()?;
        response.await.ok()
    }
}
