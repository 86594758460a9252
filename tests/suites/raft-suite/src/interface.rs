//! The interface that the tests of Raft require: the course's, with Rust's names. The design is up
//! to the solution.
//!
//! The crate `raft` provides these methods on its type `Raft`. It also defines `Index` and `Term`
//! (`u64`), `ServerId` (`usize`), and `RaftEnd`, which is a `labrpc::ClientEnd<Request, Response>`
//! for its own `#[tarpc::service]` trait. The persister, the apply channel and `Status` are given.
//! `cluster::views` lists the optional methods.

#![deny(unconditional_recursion)]

use bytes::Bytes;
use labrpc::Service;
use raft::{ApplySender, Index, Persister, Raft, RaftEnd, ServerId, Term};

/// A Raft server. Clones are handles to the same one.
pub trait Server: Clone + Send + Sync + 'static {
    /// `Make`: starts a server from the state in `persister`, and returns immediately. `peers[i]`
    /// calls server `i`. The server sends every committed command to `apply`, in order and without
    /// gaps, except where a snapshot from the leader replaces them. These messages are the course's
    /// `ApplyMsg`.
    fn make(peers: Vec<RaftEnd>, me: ServerId, persister: Persister, apply: ApplySender) -> Self;
    /// `GetState`: returns the current term, and whether this server believes that it is the
    /// leader.
    fn get_state(&self) -> (Term, bool);
    /// `Start`: if this server is the leader, starts agreement on a command. Returns immediately
    /// with the index that the command will have if it is ever committed, the current term, and
    /// whether the command was accepted. The first index is 1.
    fn start(&self, command: Bytes) -> (Index, Term, bool);
    /// `Snapshot`: tells Raft that `snapshot` covers everything up to and including `index`, so the
    /// log can be discarded up to there.
    fn snapshot(&self, index: Index, snapshot: Bytes);
    /// `Kill`: stops the server. Its tasks should end, or they keep using CPU time.
    fn kill(&self);
    /// Returns the RPC service that the peers call, named after its trait.
    fn service(&self) -> Service;
}

impl Server for Raft {
    fn make(peers: Vec<RaftEnd>, me: ServerId, persister: Persister, apply: ApplySender) -> Self {
        Raft::make(peers, me, persister, apply)
    }

    fn get_state(&self) -> (Term, bool) {
        Raft::get_state(self)
    }

    fn start(&self, command: Bytes) -> (Index, Term, bool) {
        Raft::start(self, command)
    }

    fn snapshot(&self, index: Index, snapshot: Bytes) {
        Raft::snapshot(self, index, snapshot);
    }

    fn kill(&self) {
        Raft::kill(self);
    }

    fn service(&self) -> Service {
        Raft::service(self)
    }
}
