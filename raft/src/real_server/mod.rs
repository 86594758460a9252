//! Everything that Raft needs to run on real machines. The labs use none of it.
//!
//! * [`catch_up`] postpones compaction while a follower needs the log.
//! * [`durable`] is the backend for a server with a disk.
//! * [`peer`] adds the id of the sender's directory to Raft's requests.
//! * [`pieces`] sends large entries and snapshots in several RPCs.
//! * [`read_index`] answers reads without appending to the log.
//! * `rejoin` lets a server whose disk was replaced or restored rejoin its group safely.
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
//! service has provided, which the service's clerks may use too. Flow control (`flow.rs`) allows
//! one transfer per follower at a time, and repeats it only if it fails.

mod catch_up;
mod durable;
mod peer;
mod pieces;
mod read_index;
#[cfg(feature = "disk")]
mod rejoin;
#[cfg(test)]
mod tests;

use std::sync::atomic::AtomicU64;

pub(crate) use self::durable::DurableBackend;
#[cfg(feature = "faults")]
pub use self::rejoin::layouts;
#[cfg(feature = "disk")]
pub use self::rejoin::{GroupReport, Mismatch};
use crate::{Persister, RaftEnd, ServerId, node::Shared};

/// The state that a real server has in addition to that of the labs.
#[derive(Debug)]
pub(crate) struct RealServerState {
    /// The ends for everything but transfers, which have their own connections.
    peers: Vec<RaftEnd>,
    /// The ends for transfers.
    transfer_peers: Vec<RaftEnd>,
    reads: read_index::PendingReads,
    /// The last index of the newest snapshot that was passed to the disk, or waits for that.
    newest_snapshot: AtomicU64,
    last_answers: catch_up::LastAnswers,
    pieces: pieces::PieceTransferState,
    #[cfg(feature = "disk")]
    rejoining: Option<rejoin::RejoinState>,
}

impl RealServerState {
    #[cfg_attr(not(feature = "disk"), expect(unused_variables))]
    pub(crate) fn new(peers: &[RaftEnd], persister: &Persister, me: ServerId) -> RealServerState {
        let transfer_peers: Vec<_> = peers.iter().cloned().map(RaftEnd::attended).collect();
        let peers: Vec<_> =
            transfer_peers.iter().cloned().map(RaftEnd::with_own_connections).collect();
        RealServerState {
            reads: read_index::PendingReads::new(peers.len()),
            newest_snapshot: AtomicU64::new(0),
            last_answers: catch_up::LastAnswers::new(peers.len()),
            pieces: pieces::PieceTransferState::new(&transfer_peers),
            #[cfg(feature = "disk")]
            rejoining: rejoin::RejoinState::new(persister, &peers, me),
            peers,
            transfer_peers,
        }
    }

    /// Returns whether the server's storage may be replaced or restored from an old copy.
    pub(crate) fn may_lose_data(&self) -> bool {
        #[cfg(feature = "disk")]
        return self.rejoining.is_some();
        #[cfg(not(feature = "disk"))]
        false
    }
}

impl Shared {
    fn real_server_state(&self) -> &RealServerState {
        self.backend.real_server()
    }
}
