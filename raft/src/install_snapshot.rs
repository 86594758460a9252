//! The *InstallSnapshot RPC* of Figure 13. A snapshot is sent in one message, without chunks.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{Index, ServerId, Term, Time, ready::Request, state::Core, trace::trace};

/// Invoked by the leader to send its snapshot to a follower that needs entries which the leader has
/// already discarded (§7).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallSnapshotArgs {
    /// Leader's term.
    pub term: Term,
    /// The leader's ID, so that a follower can redirect clients.
    pub leader_id: ServerId,
    /// The snapshot replaces all entries up to and including this index.
    pub last_included_index: Index,
    /// Term of the entry at `last_included_index`.
    pub last_included_term: Term,
    /// The whole snapshot.
    pub data: Bytes,
}

impl InstallSnapshotArgs {
    /// Returns the parts of this request that are needed to interpret its reply.
    pub fn sent(&self, seq: u64) -> InstallSnapshotSent {
        InstallSnapshotSent { term: self.term, last_included_index: self.last_included_index, seq }
    }
}

/// The answer to [`InstallSnapshotArgs`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct InstallSnapshotReply {
    /// The receiver's term, for the leader to update itself.
    pub term: Term,
}

impl Core {
    // lab: 2D
    /// Discards the log up to and including `index`, because the service's `snapshot` covers those
    /// entries (§7). The snapshot and the trimmed log must be saved in one step. Does nothing if
    /// `index` is not beyond the previous snapshot, or has not been delivered to the service.
    pub fn snapshot(&mut self, index: Index, snapshot: Bytes) {
        if index <= self.log.last_included_index() || index > self.last_applied {
            return;
        }
        let term = self.log.term(index).expect("an applied entry after the snapshot is in the log");
        self.replace_snapshot(index, term, snapshot);
        trace!(self, "SNAP", index, "taken by the service");
    }

    // lab: 2D, helper
    /// Stores the snapshot and discards the entries that it covers.
    fn replace_snapshot(&mut self, index: Index, term: Term, snapshot: Bytes) {
        self.log.compact(index, term);
        self.snapshot = snapshot;
        self.unsaved.snapshot = true;
    }

    // lab: 2D
    /// Handles an InstallSnapshot request (Figure 13, receiver implementation, without chunks). If
    /// the snapshot goes beyond our commit index, it replaces the entries that it covers and is
    /// delivered to the service.
    pub fn install_snapshot(
        &mut self,
        args: InstallSnapshotArgs,
        now: Time,
    ) -> InstallSnapshotReply {
        self.observe_term(args.term, now);
        let reply = InstallSnapshotReply { term: self.current_term };
        // 1. Reject a leader from an older term.
        if args.term < self.current_term {
            return reply;
        }
        self.recognise_leader(now);
        // A late snapshot must not roll the service back. The service already has everything up to
        // our commit index, or is about to receive it.
        if args.last_included_index <= self.commit_index {
            return reply;
        }
        // Steps 2 to 4 deal with chunks and do not apply. Steps 5 to 7: store the snapshot, and
        // keep the entries after it if our log matches it.
        let InstallSnapshotArgs { last_included_index: index, last_included_term, data, .. } = args;
        self.replace_snapshot(index, last_included_term, data);
        self.commit_index = index;
        // 8. The service must be reset from the snapshot even if our log matched, because we had
        //    not committed all the entries that the snapshot covers.
        self.snapshot_to_apply = true;
        trace!(self, "SNAP", index, "installed from the leader");
        reply
    }

    // lab: 2D
    /// Queues an InstallSnapshot request that sends our snapshot to `peer` (Figure 13).
    pub(crate) fn queue_install_snapshot(&mut self, peer: ServerId) {
        let args = InstallSnapshotArgs {
            term: self.current_term,
            leader_id: self.me,
            last_included_index: self.log.last_included_index(),
            last_included_term: self.log.last_included_term(),
            data: self.snapshot.clone(),
        };
        self.queue_to_follower(peer, Request::InstallSnapshot(args));
    }

    // lab: 2D
    /// Handles the reply to an InstallSnapshot request. The follower now has everything up to the
    /// last index of the snapshot that was sent (§7).
    pub fn install_snapshot_reply(
        &mut self,
        from: ServerId,
        sent: InstallSnapshotSent,
        reply: InstallSnapshotReply,
        now: Time,
    ) {
        self.observe_term(reply.term, now);
        if sent.term != self.current_term {
            return;
        }
        self.record_answer(from, sent.seq);
        self.clear_in_flight_request(from, sent.seq);
        self.advance_match_index(from, sent.last_included_index);
    }
}

/// The parts of a request that the leader needs in order to interpret the reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct InstallSnapshotSent {
    /// Term of the request.
    pub term: Term,
    /// Last index in the snapshot.
    pub last_included_index: Index,
    /// Sequence number of the request.
    pub seq: u64,
}
