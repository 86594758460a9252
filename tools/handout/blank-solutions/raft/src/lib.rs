//! Raft. This skeleton compiles but does nothing. The design and the code are up to you.
//!
//! The crate `raft-storage` provides the storage, the apply channel, and a type for status reports.
//! You may delete, move or rename everything here, as long as this crate provides the interface in
//! its `README.md`.

#![warn(clippy::disallowed_methods)]
// Doc comments are optional while you are still working out the design.
#![allow(missing_docs)]

use bytes::Bytes;
use labrpc::{ClientEnd, Service};
use serde::{Deserialize, Serialize};
use tarpc::{context::Context, server::Serve};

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
/// An RPC client for one peer, created with `Peer::from(end)`. Its methods are the RPCs, for
/// example `peer.request_vote(tarpc::context::current(), args).await`.
pub type Peer = RaftServiceClient<RaftEnd>;

/// The arguments of RequestVote. Your fields here. If you name the fields of all messages as in
/// Figures 2 and 13, a failed test can tell you which rule was broken.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RequestVoteArgs {}

/// The reply to RequestVote. Your fields here.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RequestVoteReply {}

/// The RPCs between servers. The one below is an example of the syntax.
#[tarpc::service]
pub trait RaftService {
    /// A candidate asks for a vote.
    async fn request_vote(args: RequestVoteArgs) -> RequestVoteReply;
}

/// A Raft server. Clones must be handles to the same server.
#[derive(Clone)]
pub struct Raft {
    // Your fields here: Figure 2 of the paper says what a server must keep.
}

impl Raft {
    /// Returns the current term, and whether this server believes that it is the leader.
    pub fn get_state(&self) -> (Term, bool) {
        (0, false)
    }

    /// Starts a server from the state in `persister`. It must return immediately, so do
    /// long-running work in tasks (`tokio::spawn`). `peers[me]` is this server's own endpoint. Send
    /// committed commands to `apply`.
    pub fn make(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: Persister,
        apply: ApplySender,
    ) -> Raft {
        let _ = (peers, me, persister, apply);
        Raft {}
    }

    /// If this server is the leader, starts agreement on a command. Returns immediately with
    /// the index that the command will have if it is ever committed, the current term, and whether
    /// this server is the leader.
    pub fn start(&self, command: impl Into<Bytes>) -> (Index, Term, bool) {
        let command: Bytes = command.into();
        let _ = command;
        (0, 0, false)
    }

    /// Tells Raft that `snapshot` covers everything up to and including `index`, so the log can be
    /// discarded up to there.
    pub fn snapshot(&self, index: Index, snapshot: impl Into<Bytes>) {
        let snapshot: Bytes = snapshot.into();
        let _ = (index, snapshot);
    }

    /// Optional. Returns this server's state for failure reports and traces. It must not
    /// wait for a lock, so use `try_lock` and return `None` if that fails.
    pub fn status(&self) -> Option<Status> {
        None
    }

    /// Stops the server. Close the apply channel (`ApplySender::close`), and let your tasks end.
    pub fn kill(&self) {}

    /// Returns the RPC service that the peers call, named after its trait.
    pub fn service(&self) -> Service {
        let server = self.clone();
        Service::new("RaftService", move |context, call| {
            server.clone().serve().serve(context, call)
        })
    }
}

impl RaftService for Raft {
    async fn request_vote(self, _: Context, _args: RequestVoteArgs) -> RequestVoteReply {
        RequestVoteReply {}
    }
}
