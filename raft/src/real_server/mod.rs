//! What makes a Raft server a real one: disks and sockets that take their time, and reads without an entry in the
//! log. No lab needs any of it.
//!
//! # On a disk
//!
//! In the labs a save is over when the call returns. On a disk it takes time, and the lock is not held meanwhile:
//! saves queue up in the order of the events, and many become durable together. These three wait for the disk,
//! without the lock:
//!
//! * **Every reply to an RPC.** It says what the server knew: a vote, a term, entries. So it waits for all saves up
//!   to then, even if this request has changed nothing: it may repeat one whose save is still under way.
//! * **A request for votes.** It says that this server has voted for itself in its new term. After a crash it could
//!   vote again.
//! * **A leader, before it counts itself** for a majority (`Core::saved`).
//!
//! A leader's entries and snapshots do *not* wait: followers write at the same time as the leader (dissertation,
//! section 10.2.1). That is safe because these requests say nothing about the leader's disk. Its term and vote were
//! durable before anybody was asked to elect it, and an entry is committed when a majority has it on disk, whichever
//! servers these are. If the leader crashes before its own write is done, some followers have the entry and others do
//! not, as after any crash of a leader.
//!
//! Nothing waits for the service's snapshot either: the log is cut there when the snapshot is durable. Until then the
//! snapshot before it and the whole log say the same (`disk/sliced.rs`).

mod on_disk;
mod pieces;
mod read_index;
#[cfg(feature = "disk")]
mod rejoin;
#[cfg(test)]
mod tests;

#[cfg(feature = "disk")]
pub use self::rejoin::Mismatch;
use std::sync::{Arc, Mutex, atomic::Ordering};

use crate::{Persister, Raft, RaftEnd, ServerId, Status, node::Shared};

/// What only real servers keep.
#[derive(Debug)]
pub(crate) struct Server {
    reads: read_index::Reads,
    under_way: on_disk::UnderWay,
    #[cfg(feature = "disk")]
    rejoining: Option<rejoin::Rejoining>,
}

impl Server {
    #[cfg_attr(not(feature = "disk"), expect(unused_variables))]
    pub(crate) fn new(peers: &[RaftEnd], persister: &Persister, me: ServerId) -> Server {
        Server {
            reads: read_index::Reads::default(),
            under_way: on_disk::UnderWay::new(peers),
            #[cfg(feature = "disk")]
            rejoining: rejoin::Rejoining::new(persister, peers, me),
        }
    }

    /// Whether this server and its peers save to disks, real or simulated.
    pub(crate) fn has_disk(&self, persister: &Persister) -> bool {
        #[cfg(feature = "disk")]
        if self.rejoining.is_some() {
            return true;
        }
        persister.is_on_disk()
    }
}
