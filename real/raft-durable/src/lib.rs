//! Runs the Raft of Lab 2 on real machines. A [`DurableRaft`] wraps the lab's [`Raft`], and adds
//! the following modules to it:
//!
//! * `catch_up` postpones compaction while a follower needs the log.
//! * `durable` sends requests and replies once the disk allows it, and saves snapshots.
//! * `peer` adds the id of the sender's directory to Raft's requests.
//! * `pieces` sends large entries and snapshots in several RPCs.
//! * `read_index` answers reads without appending to the log.
//! * `rejoin` lets a server whose disk was replaced rejoin its group safely, and has [`restore()`].
//! * `serving` has [`DurableRaft::open`], which starts a server on a directory and a port.
//!
//! # What waits for the disk
//!
//! In the labs, a save is complete when the call returns. On a disk it takes time, so the server
//! queues the save and releases its lock. Saves are written in order, and one sync can make many of
//! them durable. Three things wait for the disk, without holding the lock:
//!
//! * **Every reply to an RPC**, because it reports a vote, a term or entries. It waits for all
//!   earlier saves even if its request changed nothing, because the request may be a duplicate of
//!   one whose save is still in progress.
//! * **Every vote request**, because it implies that the candidate has voted for itself. If that
//!   vote were lost in a crash, the server could vote again in the same term.
//! * **A leader, before it counts its own log** towards a majority (`Core::saved`).
//!
//! A leader does *not* wait before it sends entries or snapshots, so the followers write in
//! parallel with it (Ongaro's dissertation, section 10.2.1). This is safe because those requests
//! promise nothing about the leader's disk. Its term and vote were durable before it asked for
//! votes, and an entry is committed once any majority has it on disk. If the leader crashes before
//! its own write completes, some followers have the entry and others do not, as after any other
//! crash of a leader.
//!
//! Nothing waits for the service's snapshot either. The log is compacted only once that snapshot is
//! durable. Until then, the previous snapshot and the log describe the same state.
//!
//! # What waits for a slow link
//!
//! A follower starts an election if heartbeats wait too long behind other data on their connection.
//! So Raft opens its own connection to each peer, for heartbeats, votes and requests that are small
//! enough to be repeated. Any larger request is a *transfer*. It goes through the end that the
//! service has provided, which the service's clerks may use too. The lab's flow control allows
//! one transfer per follower at a time, and repeats it only if it fails.

#![warn(clippy::disallowed_methods)]

mod catch_up;
mod durable;
mod peer;
mod pieces;
mod read_index;
mod rejoin;
mod serving;
#[cfg(test)]
mod tests;

use std::{
    ops::RangeInclusive,
    sync::{Arc, atomic::AtomicU64},
};

use bytes::Bytes;
use labgob_layout::layout;
use labrpc::Server;
use labrpc_tcp::end_with_own_connections;
use raft::{ApplySender, Index, Raft, RaftEnd, ServerId, Status, Term, state::Core};
use raft_disk::Storage;

pub use self::{
    rejoin::{GroupReport, Mismatch, RestoreError, RestoreReport, is_unrecovered_copy, restore},
    serving::{Failure, OpenError, PreparedServer, RunningServer, ServerConfig, warn},
};

/// A Raft server whose storage may be a disk. Clones are handles to the same server.
#[derive(Clone, Debug)]
pub struct DurableRaft {
    lab: Raft,
    state: Arc<ServerState>,
}

/// The state that a real server has in addition to that of the lab.
#[derive(Debug)]
struct ServerState {
    me: ServerId,
    persister: Storage,
    /// The ends for everything but transfers, which have their own connections.
    peers: Vec<RaftEnd>,
    /// The ends for transfers.
    transfer_peers: Vec<RaftEnd>,
    reads: read_index::PendingReads,
    /// The last index of the newest snapshot that was passed to the disk, or waits for that.
    newest_snapshot: AtomicU64,
    last_answers: catch_up::LastAnswers,
    pieces: pieces::PieceTransferState,
    /// `None` if the storage never loses data.
    rejoining: Option<rejoin::RejoinState>,
}

impl DurableRaft {
    /// Starts a server like [`Raft::make`], but on any storage. Every peer must be a `DurableRaft`
    /// too, and must be reachable through [`DurableRaft::add_services`]. Use
    /// [`DurableRaft::open`] for a real disk.
    ///
    /// # Panics
    /// If the saved state cannot be decoded, or belongs to a group of another size.
    pub fn on_storage(
        peers: Vec<RaftEnd>,
        me: ServerId,
        persister: impl Into<Storage>,
        apply: ApplySender,
    ) -> DurableRaft {
        let persister = persister.into();
        let transfer_peers: Vec<_> = peers.iter().cloned().map(RaftEnd::attended).collect();
        let own_ends = peers.iter().map(|end| end_with_own_connections(end.untyped()));
        let own_ends: Vec<RaftEnd> = own_ends.map(|end| end.client().attended()).collect();
        let state = Arc::new(ServerState {
            me,
            persister: persister.clone(),
            reads: read_index::PendingReads::new(peers.len()),
            newest_snapshot: AtomicU64::new(0),
            last_answers: catch_up::LastAnswers::new(peers.len()),
            pieces: pieces::PieceTransferState::new(&transfer_peers),
            rejoining: rejoin::RejoinState::new(&persister, &own_ends, me),
            peers: own_ends,
            transfer_peers,
        });
        let backend = Box::new(durable::DurableBackend(state.clone()));
        let lab = Raft::with_backend(peers, me, persister.into(), apply, backend);
        let raft = DurableRaft { lab, state };
        raft.start_polling_peers();
        raft
    }

    /// Adds the RPC services that the peers call to `server`: those for Raft's requests, for the
    /// pieces of large requests, and for rejoining.
    #[must_use]
    pub fn add_services(&self, server: Server) -> Server {
        server.with(self.raft_service()).with(self.piece_service()).with(self.rejoin_service())
    }

    /// Returns the lab's handle to this server. Its [`Raft::service`] panics, and its
    /// [`Raft::start`] ignores the storage's limit. Its [`Raft::snapshot`] is safe, but delays
    /// later saves until the snapshot is written.
    pub fn lab(&self) -> &Raft {
        &self.lab
    }

    /// Returns the server's storage.
    pub fn persister(&self) -> &Storage {
        &self.state.persister
    }

    /// Returns this server's position in the list of peers.
    pub fn server_id(&self) -> ServerId {
        self.state.me
    }

    /// Like [`Raft::start`]. Also refuses a command that exceeds the [limit](Storage::limited) of
    /// the storage.
    pub fn start(&self, command: impl Into<Bytes>) -> (Index, Term, bool) {
        let command = command.into();
        if !self.has_room(command.len()) {
            return (0, self.get_state().0, false);
        }
        self.lab.start(command)
    }

    /// Returns whether the storage's limit allows a command of this size. A new leader's first
    /// command always fits, because older entries cannot be committed without it (§5.4.2).
    pub fn has_room(&self, command_bytes: usize) -> bool {
        self.persister().takes(command_bytes) || self.lab.needs_entry_of_own()
    }

    /// Returns the current term, and whether this server believes that it is the leader.
    pub fn get_state(&self) -> (Term, bool) {
        self.lab.get_state()
    }

    /// Like [`Raft::status`], but the role of a server that is not a full member of its group is
    /// `waiting`, `learner` or `lost`.
    pub fn status(&self) -> Option<Status> {
        let status = self.lab.status()?;
        let role = self.state.rejoining.as_ref().and_then(rejoin::RejoinState::non_member_role);
        Some(Status { role: role.unwrap_or(status.role), ..status })
    }

    /// Returns the current term, and the indices of the entries that follow the snapshot.
    pub fn term_and_log_indices(&self) -> (Term, RangeInclusive<Index>) {
        let Status { term, first_index, last_index, .. } = self.lab.inspect(Core::status);
        (term, first_index..=last_index)
    }

    /// Stops the server, like [`Raft::kill`].
    pub fn kill(&self) {
        self.lab.kill();
    }

    /// Waits until the server has been killed, or has stopped after a panic.
    ///
    /// # Cancel safety
    /// The future only waits, so it can be dropped at any time.
    pub async fn stopped(&self) {
        self.lab.stopped().await;
    }
}

/// Returns the [`layout`] of the note that a server stores for rejoining, and that of the messages
/// of its service, so that a test can notice a change of the data format or the protocol.
pub fn rejoin_layouts() -> [String; 2] {
    [
        layout::<rejoin::Note>(),
        layout::<rejoin::RejoinServiceRequest>() + &layout::<rejoin::RejoinServiceResponse>(),
    ]
}
